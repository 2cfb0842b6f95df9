// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.LogFiles;
import io.keptlog.storage.log.format.RemovalFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives the draft the partitions and first offsets of a moment, and makes sure that each local log continues what the archive has of it. For one thread. */
final class Reconciler {
    /** The newest are kept. */
    private static final int HOLES_MAX = 100;

    private static final int STEPS_TO_EXPIRY_MIN = 10;
    private static final Duration LONG_STEP_MIN = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(Reconciler.class);

    private final Source source;
    private final Draft draft;
    private final Duration keep;
    private final List<Manifest.Hole> holes;
    private final Map<Long, Long> skippedEnds;

    /** The moment that the times of the holes were last compared with. */
    private long agedMillis;

    /** @param skippedEnds is kept up to date; see {@link Committer.Confirmed} */
    Reconciler(Source source, Draft draft, Manifest.Summary committed, Map<Long, Long> skippedEnds, Duration keep) {
        this.skippedEnds = skippedEnds;
        this.source = source;
        this.draft = draft;
        this.keep = keep;
        this.holes = new ArrayList<>(committed.holes());
        this.agedMillis = committed.momentMillis();
    }

    List<Manifest.Hole> holes() {
        return holes;
    }

    /**
     * @param head null before the first commit, when messages that are gone were never meant to be archived
     * @param problems gets a sentence for each damaged log
     * @return the logs whose new frames can be uploaded
     * @throws RefusedException a log has less than the archive, for no known reason
     */
    List<LogFiles> reconcile(Source.Moment moment, Commits.@Nullable State head, List<String> problems)
            throws IOException {
        draft.retain(moment.logs().stream().map(files -> files.spec().ref()).collect(Collectors.toSet()));
        skippedEnds
                .keySet()
                .retainAll(draft.logs().stream().map(ArchivedLog::copy).collect(Collectors.toSet()));
        ageHoles(moment.millis());
        List<LogFiles> usable = new ArrayList<>();
        for (LogFiles files : moment.logs()) {
            PartitionSpec spec = files.spec();
            ArchivedLog log = draft.find(spec.ref());
            boolean again = false;
            if (log == null || log.incarnation() != spec.incarnation()) {
                log = begin(spec);
            }
            if (files.damaged() && (files.segments().isEmpty() || !matches(log, files))) {
                problems.add("Partition " + spec.ref()
                        + " is damaged. The archive keeps its earlier copy, which has the messages below offset "
                        + log.endOffset() + ".");
                continue;
            }
            if (!matches(log, files)) {
                if (!source.wasRewritten(spec)) {
                    throw new RefusedException(
                            "Partition " + spec.ref()
                                    + " lacks messages that the archive has, and no repair explains that: this is an older copy of the data directory.");
                }
                LOG.info("Partition {} was repaired, and is uploaded again", spec.ref());
                log = begin(spec);
                again = true;
            }
            if (files.damaged()) {
                problems.add("Partition " + spec.ref() + " is damaged, and is archived only below offset "
                        + files.end().endOffset() + ".");
            }
            draft.markMatching(log);
            if (files.firstOffset() > log.firstOffset()) {
                dropDeleted(log, files, head == null || again ? null : head.manifest(), moment.millis());
            }
            usable.add(files);
        }
        return usable;
    }

    /** A long step between two moments may be a jump of the clock, so it counts only in part, and a step back not at all. The holes move with the rest. */
    private void ageHoles(long nowMillis) {
        long step = nowMillis - agedMillis;
        long uncounted =
                step - Math.clamp(step, 0, Math.max(LONG_STEP_MIN.toMillis(), keep.toMillis() / STEPS_TO_EXPIRY_MIN));
        agedMillis = nowMillis;
        holes.replaceAll(hole ->
                new Manifest.Hole(hole.ref(), hole.fromOffset(), hole.toOffset(), hole.foundMillis() + uncounted));
        holes.removeIf(hole -> hole.foundMillis() < nowMillis - keep.toMillis());
    }

    private ArchivedLog begin(PartitionSpec spec) {
        ArchivedLog log = ArchivedLog.empty(spec);
        draft.put(log);
        draft.markMatching(log);
        return log;
    }

    /** Each header has the checksum of the one before it, so the last archived frame stands for all. */
    private boolean matches(ArchivedLog log, LogFiles files) throws IOException {
        if (draft.matches(log)) {
            return true;
        }
        if (files.end().endOffset() < log.endOffset() || files.firstOffset() < log.firstOffset()) {
            return false;
        }
        if (log.segments().isEmpty() || files.firstOffset() >= log.endOffset()) {
            return true;
        }
        long segment = log.segments().getLast().baseOffset();
        if (files.segments().stream().noneMatch(local -> local.baseOffset() == segment)) {
            return false;
        }
        MemorySegment header = MemorySegment.ofArray(new byte[FrameHeader.HEADER_BYTES]);
        try (StoreFile file = source.files().open(files.paths().log(segment), FileLayer.Mode.READ)) {
            int unused = file.read(header, log.lastFramePosition());
        } catch (NoSuchFileException e) {
            throw new Source.MomentPassedException("A segment of partition " + log.ref() + " is gone.");
        }
        boolean same = FrameHeader.storedCrc(header, 0) == log.end().lastHeaderCrc();
        if (!same && !source.stillHas(log.ref(), log.incarnation(), segment)) {
            throw new Source.MomentPassedException("Partition " + log.ref() + " was purged.");
        }
        return same;
    }

    /** @param committed null when nothing counts as a hole. What the draft has beyond it gets into no commit, and is a part of the hole */
    private void dropDeleted(ArchivedLog log, LogFiles files, @Nullable Manifest committed, long nowMillis)
            throws IOException {
        long first = files.firstOffset();
        boolean onRequest =
                RemovalFile.read(source.files(), files.paths().removal(), log.incarnation()) == Gap.Reason.DELETION;
        ArchivedLog archived = committed == null ? null : committed.log(files.spec());
        long from = Math.max(log.firstOffset(), archived == null ? 0 : archived.endOffset());
        if (first > from) {
            skippedEnds.put(log.copy(), first);
        }
        if (first > from && committed != null && !onRequest) {
            var hole = new Manifest.Hole(log.ref(), from, first, nowMillis);
            LOG.error("The archive has a hole. {}", hole.text());
            holes.add(hole);
            holes.subList(0, Math.max(0, holes.size() - HOLES_MAX)).clear();
        }
        draft.put(log.from(first == files.end().endOffset() ? files.end() : new FrameChain(first, 0, 0, 0), onRequest));
    }
}
