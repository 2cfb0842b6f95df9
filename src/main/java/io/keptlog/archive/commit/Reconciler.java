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
    /** The manifest lists at most this many holes, and drops the oldest first. */
    private static final int HOLES_MAX = 100;

    private static final int STEPS_TO_EXPIRY_MIN = 10;
    private static final Duration LONG_STEP_MIN = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(Reconciler.class);

    private final PendingCommit pending;
    private final Duration keep;
    private final List<Manifest.Hole> holes;
    private final Map<Long, Long> skippedEnds;

    /** The time at which the ages of the holes were last updated. */
    private long agedMillis;

    /** @param skippedEnds a map that this class updates. See {@link Committer.Confirmed} */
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
     * Brings the pending commit in line with the captured state.
     *
     * @param head the archive's newest state. It is null before the first commit, and deleted messages then do not
     *     count as holes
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

    /**
     * Drops the holes that are older than {@code keep}. A large step of the clock may be a jump, so only a part of it
     * counts towards their age. A step backwards does not change their age.
     */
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

    /**
     * Drops the messages before {@code start} from an archived log, and records a hole if retention deleted some that
     * no commit has.
     *
     * @param committed the newest commit's manifest, or null if no hole is to be recorded. Messages that were uploaded
     *     but not committed belong to the hole
     */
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
