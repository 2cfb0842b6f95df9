// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.RemovalFile;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.tools.RepairPlan.KeptRun;
import io.keptlog.storage.tools.RepairPlan.Lost;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Carries out a repair plan: writes the partition anew in another directory and syncs it, moves the old directory unchanged to
 * {@code quarantine/}, and moves the new one into its place. The caller holds the data directory's lock. Not thread-safe.
 *
 * <p>A crash before the exchange leaves the old partition. A crash during it leaves a complete new one, and {@link #finish} completes the
 * exchange. An IOException leaves the old partition in its place.
 */
public final class Repairer {
    private static final String DIRECTORY = "repair";
    private static final String READY = ".ready";

    private final FileLayer files;
    private final Path root;
    private final RecoveryReports reports;
    private final InstantSource clock;

    public Repairer(FileLayer files, Path root, RecoveryReports reports, InstantSource clock) {
        this.files = files;
        this.root = root;
        this.reports = reports;
        this.clock = clock;
    }

    /**
     * @return the directory that now holds the old files, relative to the data directory
     */
    public String apply(RepairPlan plan) throws IOException {
        PartitionSpec spec = plan.spec();
        Path fresh = aside(spec);
        DurableFiles.deleteTree(files, fresh);
        DurableFiles.deleteTree(files, ready(spec)); // Left by a repair that was killed before the exchange.
        Path place = PartitionPaths.inPlace(root, spec.ref()).directory();
        DurableFiles.createDirectories(files, fresh);
        try {
            long nowMicros = ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant());
            try (var writer =
                    new RepairWriter(files, plan, new PartitionPaths(place), new PartitionPaths(fresh), nowMicros)) {
                writer.write();
            }
        } catch (IOException e) {
            DurableFiles.deleteTree(files, fresh);
            throw e;
        }
        forgetCleanEnd(spec.ref());
        Path backup = backup(spec);
        String kept = root.relativize(backup).toString().replace('\\', '/');
        report(plan, kept);
        files.rename(fresh, ready(spec));
        files.syncDirectory(parent(fresh));
        files.rename(place, backup);
        files.syncDirectory(parent(backup));
        files.syncDirectory(parent(place));
        putInPlace(spec, place);
        resolveEarlier(spec);
        return kept;
    }

    /**
     * Completes an exchange that a crash interrupted.
     *
     * @return whether there was one
     */
    public boolean finish(PartitionSpec spec) throws IOException {
        Path place = PartitionPaths.inPlace(root, spec.ref()).directory();
        if (files.exists(place) || !files.exists(ready(spec))) {
            return false;
        }
        putInPlace(spec, place);
        resolveEarlier(spec);
        return true;
    }

    private void putInPlace(PartitionSpec spec, Path place) throws IOException {
        files.rename(ready(spec), place);
        files.syncDirectory(parent(place));
        files.syncDirectory(root.resolve(DIRECTORY));
    }

    /** The clean file still says where the damaged log ended at the last graceful stop. */
    private void forgetCleanEnd(PartitionRef ref) throws IOException {
        CleanShutdownFile marker = CleanShutdownFile.read(files, root);
        if (marker.partitions().containsKey(ref)) {
            Map<PartitionRef, Checkpoint> others = new HashMap<>(marker.partitions());
            others.remove(ref);
            new CleanShutdownFile(others).write(files, root);
        }
    }

    private void report(RepairPlan plan, String backup) {
        List<Lost> lost = plan.lost();
        String what = lost.isEmpty() ? "No messages are lost." : "Lost: " + plan.lostText() + ".";
        reports.add(new RecoveryReport(
                clock.instant(),
                plan.spec().ref(),
                plan.spec().incarnation(),
                Found.INTERIOR_DAMAGE,
                Action.REPAIRED,
                lost.isEmpty() ? plan.endOffset() : lost.getFirst().fromOffset(),
                lost.isEmpty() ? plan.endOffset() : lost.getLast().toOffset(),
                -1,
                -1,
                !lost.isEmpty(),
                backup,
                "Repaired with keptlog repair ("
                        + (plan.mode() == RepairPlan.Mode.CUT
                                ? "log cut at the damage"
                                : "messages beyond the damage kept")
                        + "). "
                        + what + " The next message gets offset " + plan.endOffset() + "."));
    }

    private void resolveEarlier(PartitionSpec spec) {
        for (KeptReport kept : reports.kept()) {
            boolean ofThisLife = spec.ref().equals(kept.report().partition())
                    && kept.report().incarnation() == spec.incarnation();
            if (ofThisLife && kept.isOpen() && kept.report().needsRepair()) {
                var _ = reports.resolve(kept.id(), clock.instant());
            }
        }
    }

    private Path aside(PartitionSpec spec) {
        return root.resolve(DIRECTORY).resolve(PartitionPaths.incarnationName(spec.ref(), spec.incarnation()));
    }

    private Path ready(PartitionSpec spec) {
        return aside(spec).resolveSibling(aside(spec).getFileName() + READY);
    }

    private Path backup(PartitionSpec spec) throws IOException {
        Path quarantine = PartitionPaths.quarantine(root);
        DurableFiles.createDirectories(files, quarantine);
        String name = PartitionPaths.incarnationName(spec.ref(), spec.incarnation()) + "-repaired-";
        int number = 1;
        while (files.exists(quarantine.resolve(name + number))) {
            number++;
        }
        return quarantine.resolve(name + number);
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.getParent(), "a path inside the data directory");
    }

    /**
     * Writes the files of a repaired partition: the kept frames, each chained to the one before it and marked when it follows a gap, and
     * what the next start needs to know about them.
     */
    private static final class RepairWriter implements Closeable {
        private static final int TAIL_BYTES = 32 << 10;

        private final FileLayer files;
        private final RepairPlan plan;
        private final long incarnation;
        private final PartitionPaths from;
        private final PartitionPaths to;
        private final long createdMicros;
        private StoreFile out;
        private long base;
        private long position;
        private long firstTimeMicros;
        private long savedBytes;
        private OffsetIndex index;
        private FrameChain chain;
        private EpochHistory epochs = EpochHistory.EMPTY;
        private boolean producers;

        RepairWriter(FileLayer files, RepairPlan plan, PartitionPaths from, PartitionPaths to, long createdMicros)
                throws IOException {
            this.files = files;
            this.plan = plan;
            this.incarnation = plan.spec().incarnation();
            this.from = from;
            this.to = to;
            this.createdMicros = createdMicros;
            // The first frame keeps its link to the frame before it, which retention may have deleted long ago.
            int previous = plan.kept().isEmpty()
                    ? 0
                    : plan.kept().getFirst().run().before().lastHeaderCrc();
            this.chain = plan.firstOffset() == 0
                    ? FrameChain.beginning(incarnation)
                    : new FrameChain(plan.firstOffset(), previous, 0, 0);
            this.base = plan.firstOffset();
            this.index = new OffsetIndex(base);
            this.out = begin();
        }

        void write() throws IOException {
            long source = plan.kept().isEmpty() ? -1 : plan.kept().getFirst().segmentBase();
            for (KeptRun run : plan.kept()) {
                if (run.segmentBase() != source) {
                    roll();
                    source = run.segmentBase();
                }
                copy(run);
            }
            out.allocate(position, TAIL_BYTES);
            out.syncData();
            Checkpoint before = plan.evidence();
            long sequence = before == null ? 1 : before.sequence() + 1;
            CheckpointFile.create(
                    files,
                    to.checkpoint(),
                    new Checkpoint(
                            sequence,
                            incarnation,
                            plan.firstOffset(),
                            base,
                            base,
                            position,
                            chain,
                            producers,
                            savedBytes));
            if (!epochs.entries().isEmpty()) {
                EpochFile.write(files, to.epochs(), incarnation, epochs);
            }
            Gap.Reason removal = RemovalFile.read(files, from.removal(), incarnation);
            if (removal != Gap.Reason.RETENTION) {
                RemovalFile.write(files, to.removal(), incarnation, removal);
            }
            files.syncDirectory(to.directory());
        }

        private StoreFile begin() throws IOException {
            StoreFile file = files.open(to.log(base), FileLayer.Mode.CREATE_NEW);
            file.write(new SegmentHeader(plan.spec().ref(), incarnation, base, createdMicros).toBlock(), 0);
            position = SegmentHeader.FIRST_FRAME_POSITION;
            return file;
        }

        /** Completes a segment and begins the next one. */
        private void roll() throws IOException {
            out.syncData();
            out.close();
            var summary = new SegmentSummary(base, position, firstTimeMicros, chain, savedBytes);
            IndexFile.write(files, to.index(base), incarnation, summary, index);
            base = chain.endOffset();
            index = new OffsetIndex(base);
            firstTimeMicros = 0;
            savedBytes = 0;
            out = begin();
        }

        private void copy(KeptRun kept) throws IOException {
            try (FileFrameBytes bytes = FileFrameBytes.open(files, from.log(kept.segmentBase()))) {
                var scanner = new FrameScanner(bytes, incarnation);
                ScanEnd end = scanner.scan(kept.run().position(), kept.run().before(), (header, crc, at, frame) -> {
                    if (at < kept.run().endPosition()) {
                        append(header, frame);
                    }
                });
                if (end.position() < kept.run().endPosition()) {
                    throw new IOException(
                            "the segment at offset " + kept.segmentBase() + " changed while it was read", end.error());
                }
            } catch (UncheckedIOException e) {
                throw e.getCause();
            }
        }

        private void append(FrameHeader old, MemorySegment frame) {
            FrameHeader header = old.behind(chain);
            MemorySegment copy = ChecksummedFile.allocate(old.frameLength());
            MemorySegment.copy(frame, 0, copy, 0, copy.byteSize());
            int crc = header.write(copy, 0, position);
            try {
                out.write(copy, position);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            index.note(header.baseOffset(), position, header.appendTimeMicros());
            firstTimeMicros = firstTimeMicros == 0 ? header.appendTimeMicros() : firstTimeMicros;
            epochs = epochs.with(header.epoch(), header.baseOffset());
            producers |= header.isRepeatable();
            chain = chain.after(header, crc);
            position += copy.byteSize();
            savedBytes += BlockTable.savedBytes(header, copy);
        }

        @Override
        public void close() throws IOException {
            out.close();
        }
    }
}
