// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileCatalog.CatalogReplay;
import io.keptlog.storage.journal.FileRecoveryReports.ReportRecord;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import io.keptlog.storage.journal.OffsetRecord;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.tools.Verifier.Finding.Severity;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Verifies a data directory: every record of its journals, and every partition that is in the catalog or has files. Writes nothing, so a
 * server may be running. Damage is a finding, not an exception; throws
 * {@link io.keptlog.storage.file.DataDirectory.DataDirectoryException} when this is not a data directory and IOException when its
 * directories cannot be listed.
 */
public final class Verifier {
    private static final Comparator<PartitionRef> BY_NUMBER = Comparator.comparingInt(PartitionRef::streamId)
            .thenComparingInt(PartitionRef::topicId)
            .thenComparingInt(PartitionRef::partitionId);

    private final FileLayer files;
    private final DataDirectorySnapshot data;
    private final ProgressListener progress;

    final List<Finding> findings = new ArrayList<>();
    int segments;
    long frames;
    long messages;
    private long journalRecords;
    private long bytes;

    private Verifier(FileLayer files, DataDirectorySnapshot data, ProgressListener progress) {
        this.files = files;
        this.data = data;
        this.progress = progress;
    }

    public static Report run(FileLayer files, Path directory, ProgressListener progress) throws IOException {
        return new Verifier(files, DataDirectorySnapshot.at(files, directory), progress).run();
    }

    private Report run() throws IOException {
        long started = System.nanoTime();
        if (data.epoch().isEmpty()) {
            damage(
                    "data directory",
                    Found.DAMAGED_CHECKPOINT,
                    data.root().resolve("epoch"),
                    "The epoch file, which counts the starts, is missing or damaged.");
        }
        if (CleanShutdownFile.isDamaged(files, data.root())) {
            damage(
                    "data directory",
                    Found.DAMAGED_CHECKPOINT,
                    CleanShutdownFile.path(data.root()),
                    "The record of the last graceful stop is damaged. The next start checks the logs as after a crash.");
        }
        signingKey();
        CatalogState catalog = catalog();
        decode("offset journal", "offsets", OffsetRecord::decode);
        decode("report journal", "reports", ReportRecord::read);
        Map<PartitionRef, Path> found = partitionDirectories();
        progress.begins(segmentBytes(found.values()));
        CleanShutdownFile marker = CleanShutdownFile.read(files, data.root());
        Collection<PartitionSpec> specs = specs(catalog, found);
        for (PartitionSpec spec : specs) {
            var partition = new PartitionVerifier(files, data, spec, this);
            try {
                partition.run(marker.end(spec.ref(), spec.incarnation()));
            } catch (IOException e) {
                damage(
                        "partition " + spec.ref(),
                        Found.READ_ERROR,
                        PartitionPaths.inPlace(data.root(), spec.ref()).directory(),
                        "A file cannot be read: " + e.getMessage());
            }
        }
        return new Report(
                data.root().toString(),
                data.inUse(),
                data.epoch().orElse(0),
                specs.size(),
                segments,
                frames,
                messages,
                journalRecords,
                bytes,
                (System.nanoTime() - started) / 1_000_000,
                findings);
    }

    /** A missing key is no damage: the next start creates one. */
    private void signingKey() throws IOException {
        Path file = data.root().resolve("secret").resolve("jwt.key");
        if (files.exists(file)) {
            MemorySegment key = ChecksummedFile.read(files, file, Limits.SIGNING_KEY_BYTES, Limits.SIGNING_KEY_BYTES);
            if (key == null || key.mismatch(ChecksummedFile.allocate(Limits.SIGNING_KEY_BYTES)) < 0) {
                damage(
                        "signing key",
                        Found.READ_ERROR,
                        file,
                        "The server will not start with this key. Delete the file; this ends all sessions.");
            }
        }
    }

    /** @return the catalog, or null when it may be incomplete */
    private @Nullable CatalogState catalog() {
        try (var recovery = new JournalRecovery(files, FileCatalog.directories(data.root()))) {
            LoadedJournal loaded = load("catalog journal", "catalog", recovery);
            var replay = new CatalogReplay(loaded, Instant.now().getEpochSecond());
            if (replay.problem() != null) {
                damage("catalog journal", Found.JOURNAL_DAMAGE, data.root().resolve("catalog"), replay.problem() + ".");
            }
            boolean whole = replay.problem() == null
                    && loaded.condition() != Condition.DAMAGED
                    && loaded.condition() != Condition.EMPTY;
            return whole ? replay.state() : null;
        } catch (IOException e) {
            unreadableJournal("catalog journal", "catalog", e);
            return null;
        }
    }

    /** Checks that this version can read each record of a journal. */
    private void decode(String component, String part, Function<byte[], ?> decoder) {
        Path directory = data.root().resolve(part);
        try (var recovery = new JournalRecovery(files, List.of(directory))) {
            LoadedJournal loaded = load(component, part, recovery);
            loaded.earlier().plus(loaded.frames()).plus(loaded.beyond()).read(frame -> {
                try {
                    if (frame.kind() != Frame.Kind.SNAPSHOT_END) {
                        Object _ = decoder.apply(frame.payload());
                    }
                } catch (RuntimeException e) {
                    damage(
                            component,
                            Found.JOURNAL_DAMAGE,
                            directory,
                            "Record " + frame.index() + " is intact, but this version cannot read it: "
                                    + e.getMessage());
                }
            });
        } catch (IOException e) {
            unreadableJournal(component, part, e);
        }
    }

    private void unreadableJournal(String component, String part, IOException cause) {
        damage(
                component,
                Found.READ_ERROR,
                data.root().resolve(part),
                "The journal cannot be read: " + cause.getMessage());
    }

    /** Checks every frame of every copy. */
    private LoadedJournal load(String component, String part, JournalRecovery recovery) throws IOException {
        Path directory = data.root().resolve(part);
        LoadedJournal loaded = recovery.load();
        journalRecords += loaded.frames().size() + loaded.beyond().size();
        boolean torn = loaded.condition() == Condition.TORN;
        if (loaded.condition() == Condition.EMPTY) {
            if (data.made().test(part)) {
                damage(component, Found.JOURNAL_DAMAGE, directory, "The journal is missing.");
            }
        } else if (loaded.condition() != Condition.CLEAN
                // The first start may have been killed between the two copies.
                && (loaded.condition() != Condition.ONE_COPY_BAD || data.made().test(part))) {
            add(
                    !torn ? Severity.DAMAGE : data.inUse() ? Severity.NOTE : Severity.CRASH,
                    component,
                    torn ? Found.JOURNAL_TAIL : Found.JOURNAL_DAMAGE,
                    directory,
                    -1,
                    -1,
                    loaded.fromPosition(),
                    loaded.toPosition(),
                    loaded.detail()
                            + (loaded.condition() == Condition.ONE_COPY_BAD ? " (the other copy is complete)" : ""));
        }
        return loaded;
    }

    /** The partitions of the catalog. When the catalog is damaged, those that the segment headers name. */
    private Collection<PartitionSpec> specs(@Nullable CatalogState catalog, Map<PartitionRef, Path> found)
            throws IOException {
        Map<PartitionRef, PartitionSpec> specs = new TreeMap<>(BY_NUMBER);
        if (catalog != null) {
            catalog.streams().values().stream()
                    .flatMap(stream -> stream.topics().values().stream())
                    .flatMap(topic -> topic.storedSpecs().stream())
                    .forEach(spec -> specs.put(spec.ref(), spec));
        }
        for (Map.Entry<PartitionRef, Path> one : found.entrySet()) {
            PartitionRef ref = one.getKey();
            if (catalog == null) {
                PartitionSpec spec = specFromHeaders(ref, one.getValue());
                if (spec == null) {
                    damage(
                            "partition " + ref,
                            Found.MISSING_SEGMENT,
                            one.getValue(),
                            "The partition has no segment with a valid header.");
                } else {
                    specs.put(ref, spec);
                }
            } else if (!specs.containsKey(ref)) {
                add(
                        Severity.NOTE,
                        "partition " + ref,
                        Found.UNKNOWN_DIRECTORY,
                        one.getValue(),
                        -1,
                        -1,
                        -1,
                        -1,
                        "The catalog has no such partition: it was deleted and will be removed, or the next start"
                                + " moves it to quarantine.");
            }
        }
        return specs.values();
    }

    private @Nullable PartitionSpec specFromHeaders(PartitionRef ref, Path directory) throws IOException {
        for (Path segment : segmentFiles(directory)) {
            MemorySegment block = ChecksummedFile.allocate(SegmentHeader.BYTES);
            try (StoreFile file = files.open(segment, FileLayer.Mode.READ)) {
                SegmentHeader header = SegmentHeader.read(block.asSlice(0, file.read(block, 0)));
                if (header != null && header.ref().equals(ref)) {
                    return new PartitionSpec(ref, header.incarnation(), LogOptions.defaults(Durability.REPLICATED));
                }
            } catch (IOException e) {
                // Another segment may have a readable header.
            }
        }
        return null;
    }

    private List<Path> segmentFiles(Path directory) throws IOException {
        return files.list(directory).stream()
                .filter(file -> PartitionPaths.logBase(file).isPresent())
                .toList();
    }

    private long segmentBytes(Collection<Path> directories) throws IOException {
        long total = 0;
        for (Path directory : directories) {
            for (Path segment : segmentFiles(directory)) {
                try (StoreFile file = files.open(segment, FileLayer.Mode.READ)) {
                    total += file.size();
                } catch (IOException e) {
                    // Deleted meanwhile, or verifying the partition reports it.
                }
            }
        }
        return total;
    }

    /** Finds the partition directories by the numbers in their paths. */
    private Map<PartitionRef, Path> partitionDirectories() throws IOException {
        Map<PartitionRef, Path> found = new TreeMap<>(BY_NUMBER);
        for (Path stream : numbered(data.root().resolve("streams"))) {
            for (Path topic : numbered(stream.resolve("topics"))) {
                for (Path partition : numbered(topic.resolve("partitions"))) {
                    found.put(new PartitionRef(number(stream), number(topic), number(partition)), partition);
                }
            }
        }
        return found;
    }

    private List<Path> numbered(Path parent) throws IOException {
        return files.isDirectory(parent)
                ? files.list(parent).stream()
                        .filter(path -> String.valueOf(path.getFileName()).matches("0|[1-9][0-9]{0,8}"))
                        .filter(files::isDirectory)
                        .toList()
                : List.of();
    }

    private static int number(Path path) {
        return Integer.parseInt(String.valueOf(path.getFileName()));
    }

    void damage(String component, Found found, Path file, String detail) {
        add(Severity.DAMAGE, component, found, file, -1, -1, -1, -1, detail);
    }

    void add(
            Severity severity,
            String component,
            Found found,
            Path file,
            long fromOffset,
            long toOffset,
            long fromPosition,
            long toPosition,
            String detail) {
        String name = data.root().relativize(file).toString().replace('\\', '/');
        findings.add(
                new Finding(severity, component, found, name, fromOffset, toOffset, fromPosition, toPosition, detail));
    }

    void read(long more) {
        bytes += more;
        progress.advanced(more);
    }

    /**
     * The result of a verification.
     *
     * @param inUse a server was using the directory, so what it was writing at the end of a log was not checked
     * @param bytes read from segment files
     */
    public record Report(
            String dataDir,
            boolean inUse,
            long epoch,
            int partitions,
            int segments,
            long frames,
            long messages,
            long journalRecords,
            long bytes,
            long millis,
            List<Finding> findings) {
        public Report {
            findings = List.copyOf(findings);
        }

        public boolean damaged() {
            return findings.stream().anyMatch(f -> f.severity() == Finding.Severity.DAMAGE);
        }
    }

    /**
     * One thing that a verification found. Ranges are exclusive at their end; −1 where a range does not apply.
     *
     * @param component for example {@code partition 0/1/2}, {@code catalog journal}
     * @param file relative to the data directory
     * @param detail one sentence for people
     */
    public record Finding(
            Severity severity,
            String component,
            Found found,
            String file,
            long fromOffset,
            long toOffset,
            long fromPosition,
            long toPosition,
            String detail) {
        /** How bad it is. */
        public enum Severity {
            /** Data that was complete once is damaged or missing. */
            DAMAGE,
            /** Left behind by a crash; the next start repairs it. */
            CRASH,
            /** Worth knowing. */
            NOTE
        }
    }

    /** Receives the progress of a verification, on the verifying thread. */
    public interface ProgressListener {
        /** Once, before the first byte. */
        void begins(long totalBytes);

        /** More bytes were read. */
        void advanced(long bytes);

        ProgressListener NONE = new ProgressListener() {
            @Override
            public void begins(long totalBytes) {}

            @Override
            public void advanced(long bytes) {}
        };
    }
}
