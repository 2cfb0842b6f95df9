// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.JournalCopy;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.JournalChanges;
import io.keptlog.storage.journal.JournalImages;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.recovery.Diagnosis;
import io.keptlog.storage.log.recovery.TailCheck;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;

/** The {@link Source} for {@code keptlog backup}: reads a data directory from another process, as the next start would find it. Its server may be running. */
public final class DirectorySource implements FileSource {
    private final FileLayer files;
    private final DataDirectorySnapshot data;
    private final InstantSource clock;

    public DirectorySource(FileLayer files, DataDirectorySnapshot data, InstantSource clock) {
        this.files = files;
        this.data = data;
        this.clock = clock;
    }

    @Override
    public FileLayer files() {
        return files;
    }

    @Override
    public Path dataDir() {
        return data.root();
    }

    @Override
    public Moment capture() throws IOException {
        long millis = clock.millis();
        JournalChanges catalog = journal(JournalImages::readCatalog);
        JournalChanges offsets = journal(JournalImages::readOffsets);
        List<PartitionSpec> partitions = Source.partitions(JournalImages.catalog(catalog));
        List<LogFiles> logs = new ArrayList<>();
        for (PartitionSpec spec : partitions) {
            logs.add(log(spec));
        }
        if (!partitions.equals(Source.partitions(JournalImages.catalog(journal(JournalImages::readCatalog))))) {
            throw new SourceChangedException("Partitions were created or deleted while the directory was read.");
        }
        long epoch = logs.stream()
                .mapToLong(log -> log.end().epoch())
                .reduce(data.epoch().orElse(0), Math::max);
        return new Moment(
                millis,
                epoch,
                JournalCopy.of(catalog),
                JournalCopy.of(offsets),
                FileSourceLog.of(this, logs),
                List.of());
    }

    private interface JournalReader {
        JournalChanges read(FileLayer files, Path dataDir) throws IOException;
    }

    /**
     * Reads a journal. While the server runs, a failure only causes a new attempt, because a journal that is being
     * written or compacted can look damaged.
     */
    private JournalChanges journal(JournalReader reader) throws IOException {
        try {
            return reader.read(files, data.root());
        } catch (IOException e) {
            throw data.inUse() ? new SourceChangedException(String.valueOf(e.getMessage())) : e;
        }
    }

    /**
     * Finds where a log ends. While the server appends, the end can look damaged, so the log is then scanned again. It
     * counts as damaged only if the second scan also finds damage, and gets no further.
     */
    private LogFiles log(PartitionSpec spec) throws IOException {
        Diagnosis found = TailCheck.preview(files, data.root(), spec, null);
        boolean damaged = found.damage() != null;
        if (damaged && data.inUse()) {
            long firstEnd = found.end().endOffset();
            found = TailCheck.preview(files, data.root(), spec, null);
            damaged = found.damage() != null && found.end().endOffset() <= firstEnd;
        }
        List<LogFiles.Segment> segments = found.segments().stream()
                .map(one -> new LogFiles.Segment(one.baseOffset(), one.endPosition()))
                .toList();
        return new LogFiles(spec, PartitionPaths.inPlace(data.root(), spec.ref()), segments, found.end(), damaged);
    }

    @Override
    public boolean stillHas(PartitionRef ref, long incarnation, long segment) throws IOException {
        if (!data.inUse()) {
            return true;
        }
        Checkpoint now = CheckpointFile.read(
                        files, PartitionPaths.inPlace(data.root(), ref).checkpoint(), incarnation)
                .newest();
        return now != null && now.firstOffset() <= segment;
    }

    /**
     * Always returns true. An earlier backup may have copied frames that were not synced yet, and a power failure may
     * have removed them since.
     */
    @Override
    public boolean wasRewritten(PartitionSpec partition) {
        return true;
    }
}
