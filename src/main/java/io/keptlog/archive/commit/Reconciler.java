// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.frame.FrameChain;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The first step of a commit: adds new partitions to the {@link PendingCommit}, drops deleted partitions and messages, and checks that each log still
 * continues its archived copy. For one thread.
 */
final class Reconciler {
    /** The newest are kept. */
    private static final int HOLES_MAX = 100;

    private static final int STEPS_TO_EXPIRY_MIN = 10;
    private static final Duration LONG_STEP_MIN = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(Reconciler.class);

    private final PendingCommit pending;
    private final Duration keep;
    private final List<Manifest.Hole> holes;
    private final Map<Long, Long> skippedEnds;

    /** The moment that the times of the holes were last compared with. */
    private long agedMillis;

    /** @param skippedEnds is kept up to date; see {@link Committer.Confirmed} */
    Reconciler(PendingCommit pending, Manifest.Summary committed, Map<Long, Long> skippedEnds, Duration keep) {
        this.skippedEnds = skippedEnds;

        this.pending = pending;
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
    List<SourceLog> reconcile(Source.Moment moment, Commits.@Nullable State head, List<String> problems)
            throws IOException {
        pending.retain(moment.logs().stream().map(log -> log.spec().ref()).collect(Collectors.toSet()));
        skippedEnds
                .keySet()
                .retainAll(pending.logs().stream().map(ArchivedLog::copy).collect(Collectors.toSet()));
        ageHoles(moment.millis());
        List<SourceLog> usable = new ArrayList<>();
        for (SourceLog local : moment.logs()) {
            ArchivedLog log = pending.find(local.spec().ref());
            if (log == null || log.incarnation() != local.spec().incarnation()) {
                log = begin(local.spec());
            }
            try {
                if (reconcile(local, log, head == null ? null : head.manifest(), moment.millis(), problems)) {
                    usable.add(local);
                }
            } catch (Source.UnreadableException e) {
                problems.add(keepsCopy(log, "cannot be compared with the archive: " + e.getMessage()));
            }
        }
        return usable;
    }

    private boolean reconcile(
            SourceLog local, ArchivedLog archived, @Nullable Manifest committed, long nowMillis, List<String> problems)
            throws IOException {
        String damage = local.damage();
        boolean continues = local.isReadable() && local.continues(archived, pending.matches(archived));
        if (damage != null && !continues) {
            problems.add(keepsCopy(archived, damage));
            return false;
        }
        ArchivedLog log = archived;
        if (!continues) {
            local.explainDifference(archived);
            LOG.info("Partition {} no longer has the frames that were archived, and is uploaded again", log.ref());
            log = begin(local.spec());
        }
        if (damage != null) {
            problems.add("Partition " + log.ref() + " " + damage + ", and is archived only below offset "
                    + local.endOffset() + ".");
        }
        pending.markMatching(log);
        if (pending.wantsRenewal(log)) {
            LOG.info("Partition {} is uploaded again, so that its older objects can expire", log.ref());
            log = pending.renew(log, local.spec());
        }
        FrameChain start = local.start(log);
        if (start.endOffset() > log.firstOffset()) {
            dropDeleted(log, start, local.deletedOnRequest(), continues ? committed : null, nowMillis);
        }
        return true;
    }

    private static String keepsCopy(ArchivedLog log, String why) {
        return "Partition " + log.ref() + " " + why
                + ". The archive keeps its earlier copy, which has the messages below offset " + log.endOffset() + ".";
    }

    /** Forgets expired holes. A long step of the clock may be a jump, so it adds only in part to a hole's age, and a step back adds nothing. */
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
        pending.put(log);
        pending.markMatching(log);
        return log;
    }

    /** @param committed null when nothing counts as a hole. What the pending commit has beyond it gets into no commit, and is a part of the hole */
    private void dropDeleted(
            ArchivedLog log, FrameChain start, boolean onRequest, @Nullable Manifest committed, long nowMillis) {
        long first = start.endOffset();
        ArchivedLog archived = committed == null ? null : committed.logs().get(log.ref());
        long from = Math.max(
                log.firstOffset(),
                archived == null || archived.incarnation() != log.incarnation() ? 0 : archived.endOffset());
        if (first > from) {
            skippedEnds.put(log.copy(), first);
        }
        if (first > from && committed != null && !onRequest) {
            var hole = new Manifest.Hole(log.ref(), from, first, nowMillis);
            LOG.error("The archive has a hole. {}", hole.text());
            holes.add(hole);
            holes.subList(0, Math.max(0, holes.size() - HOLES_MAX)).clear();
        }
        pending.put(log.from(start, onRequest));
    }
}
