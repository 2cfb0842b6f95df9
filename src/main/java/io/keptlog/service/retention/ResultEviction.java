// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.service.Micros;
import io.keptlog.service.retention.ResultLogs.Results;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the oldest results before their expiry, first in the topics that exceed their size limit, but only if that ends a shortage of the disk, or if acknowledgements
 * need the space. Each group records its loss. In a cluster, every broker weighs the results of all brokers, and deletes
 * its own part. For one thread.
 */
public final class ResultEviction {
    private static final Logger LOG = LoggerFactory.getLogger(ResultEviction.class);

    /**
     * A log keeps about this much of its newest results for {@link #RECENT_MICROS}. Deleting them would free little,
     * and their senders may still be waiting for them.
     */
    private static final long RECENT_BYTES = 1 << 20;

    private static final long RECENT_MICROS = TimeUnit.HOURS.toMicros(1);

    /**
     * A segment of this size is kept only for {@link #LARGE_RECENT_MICROS}, even if it has the newest results. A full disk
     * takes no newer ones, and workers need the space to finish their jobs.
     */
    private static final long LARGE_BYTES = 4 * RECENT_BYTES;

    private static final long LARGE_RECENT_MICROS = TimeUnit.MINUTES.toMicros(1);

    /** Bookies and carry logs give space back late. No further results go for this time, or they would go in vain. */
    private static final long FREEING_MICROS = TimeUnit.MINUTES.toMicros(15);

    private static final long FREEING_WHILE_FULL_MICROS = TimeUnit.MINUTES.toMicros(2);

    /** A broker must ask the others for their segments, so it weighs the results only this often. */
    private static final long BROKER_PAUSE_MICROS = TimeUnit.SECONDS.toMicros(15);

    private static final Duration WRITE_WAIT = Duration.ofSeconds(5);

    private final ResultLogs logs;
    private final AwaitedResults awaited;
    private final DeletionGuard guard;
    private final WaitingJobs carried;
    private final ClaimRouter router;
    private final DiskSpace disk;
    private final InstantSource clock;

    private long weighedAtMicros;

    /** The time of the last deletion whose space does not come back at once. */
    private long freeingSinceMicros;

    public ResultEviction(
            ResultLogs logs,
            AwaitedResults awaited,
            DeletionGuard guard,
            WaitingJobs carried,
            ClaimRouter router,
            DiskSpace disk,
            InstantSource clock) {
        this.logs = logs;
        this.awaited = awaited;
        this.guard = guard;
        this.carried = carried;
        this.router = router;
        this.disk = disk;
        this.clock = clock;
    }

    /**
     * @param bytes what the deletion frees on one disk, including the messages that stay only for these results
     * @param isSpare whether the segment may go now
     */
    private record Weighed(Results results, AgedSegment segment, long bytes, boolean isSpare) {}

    public void makeRoom() {
        List<Results> all = logs.all();
        long needed = neededByAcknowledgements(all);
        boolean isFull = needed > 0;
        long missing = isFull || all.isEmpty() ? needed : disk.missingBytes();
        long nowMicros = Micros.now(clock);
        if (missing == 0
                || Math.abs(nowMicros - freeingSinceMicros) < (isFull ? FREEING_WHILE_FULL_MICROS : FREEING_MICROS)
                || (!disk.freesAtOnce() && Math.abs(nowMicros - weighedAtMicros) < BROKER_PAUSE_MICROS)) {
            return;
        }
        weighedAtMicros = nowMicros;
        Set<Results> aboveLimit = logs.inTopicsAboveTheirLimit(all);
        List<Weighed> segments = weigh(all, aboveLimit);
        List<Weighed> spare = segments.stream().filter(Weighed::isSpare).toList();
        long ownBytes = bytes(
                spare.stream().filter(one -> aboveLimit.contains(one.results)).toList());
        // The large segments of the topics above their limit can go within a minute, so no other topic pays for them.
        List<Weighed> coming = segments.stream()
                .filter(one -> !isFull && ownBytes < missing && aboveLimit.contains(one.results))
                .filter(one -> !one.isSpare && one.bytes >= LARGE_BYTES)
                .toList();
        boolean suffice = bytes(spare) + bytes(coming) >= missing;
        if (isFull || suffice) {
            deleteOldest(spare, Math.max(Math.min(missing, ownBytes), missing - bytes(coming)));
        }
        // The next segment needs a little space, so sealing comes after the deletions.
        if (suffice) {
            sealActive(coming);
        } else if (isFull || bytes(segments) >= missing) {
            sealActive(segments);
        }
    }

    private void sealActive(List<Weighed> segments) {
        segments.stream()
                .filter(one -> one.segment.active() && one.bytes >= RECENT_BYTES)
                .forEach(one -> logs.ifOwned(
                        one.results, log -> disk.withReserve(() -> log.sealActive(Deadline.in(WRITE_WAIT)))));
    }

    /** The number of copies is an option of the stream, so one partition stands for all of its stream. */
    private long neededByAcknowledgements(List<Results> all) {
        var byStream = new HashMap<Integer, PartitionRef>();
        all.forEach(results -> byStream.put(
                results.partition().ref().streamId(), results.partition().ref()));
        return byStream.values().stream()
                .mapToLong(disk::missingBytesForAcknowledgements)
                .max()
                .orElse(0);
    }

    private static long bytes(List<Weighed> segments) {
        return segments.stream().mapToLong(Weighed::bytes).sum();
    }

    /** Returns the segments of all result logs in the order in which they go. */
    private List<Weighed> weigh(List<Results> all, Set<Results> aboveLimit) {
        var found = new LinkedHashMap<Results, List<AgedSegment>>();
        var deletableEnds = new HashMap<Results, Long>();
        var resultBytes = new HashMap<PartitionSpec, Long>();
        for (Results results : all) {
            logs.ifOpen(results, log -> {
                List<AgedSegment> segments = logs.segments(log);
                deletableEnds.put(results, logs.deletableEnd(log));
                found.put(results, segments);
                segments.forEach(segment -> resultBytes.merge(results.partition(), segment.sizeBytes(), Long::sum));
            });
        }
        var weighed = new ArrayList<Weighed>();
        found.forEach((results, segments) -> weighed.addAll(weigh(
                results, segments, factor(results.partition(), resultBytes), deletableEnds.getOrDefault(results, 0L))));
        weighed.sort(Comparator.<Weighed, Boolean>comparing(one -> !aboveLimit.contains(one.results))
                .thenComparingLong(one -> -one.segment.ageMicros()));
        return weighed;
    }

    /** Returns how many bytes of one disk each byte of the partition's results takes, on average. */
    private double factor(PartitionSpec partition, Map<PartitionSpec, Long> resultBytes) {
        double forMessages = (double) carried.bytesForResults(partition) / resultBytes.getOrDefault(partition, 1L);
        return (1 + forMessages) * disk.shareOf(partition.ref());
    }

    private static List<Weighed> weigh(Results results, List<AgedSegment> segments, double factor, long deletableEnd) {
        var weighed = new ArrayList<Weighed>();
        long newerBytes = 0;
        boolean isSpare = false;
        // A log loses its segments in order, so those before a spare one are spare too.
        for (AgedSegment segment : segments.reversed()) {
            long bytes = (long) (factor * segment.sizeBytes());
            long keptMicros = bytes < LARGE_BYTES ? RECENT_MICROS : LARGE_RECENT_MICROS;
            isSpare |= !segment.active()
                    && segment.endOffset() <= deletableEnd
                    && (newerBytes >= RECENT_BYTES || segment.ageMicros() > keptMicros);
            weighed.add(new Weighed(results, segment, bytes, isSpare));
            newerBytes += bytes;
        }
        return weighed.reversed();
    }

    private void deleteOldest(List<Weighed> spare, long missingBytes) {
        var newestToGo = new LinkedHashMap<Results, AgedSegment>();
        long freed = 0;
        for (int i = 0; i < spare.size() && freed < missingBytes; i++) {
            newestToGo.put(spare.get(i).results, spare.get(i).segment);
            freed += spare.get(i).bytes;
        }
        newestToGo.forEach((results, segment) -> {
            logs.ifOwned(results, log -> delete(results, log, segment));
            if (!disk.freesAtOnce() || carried.bytesForResults(results.partition()) >= RECENT_BYTES) {
                freeingSinceMicros = Micros.now(clock);
            }
        });
    }

    private void delete(Results results, PartitionLog log, AgedSegment newest) {
        guard.requireNoDoubt(log.spec());
        boolean isEarly = newest.ageMicros() <= results.expiryMicros() || mayBeAwaited(results, newest);
        boolean mustNote = isEarly && !noteLoss(results);
        long bytes = logs.delete(results, log, newest.endOffset());
        if (isEarly && bytes > 0) {
            // On a full disk, only the deletion may have made room for the note.
            boolean isNoted = !mustNote || noteLoss(results);
            LOG.warn(
                    "The disk is short, so the oldest results of a group were deleted before their expiry: partition={} group={} bytes={} has_finding={}",
                    log.spec().ref(),
                    results.group().id(),
                    bytes,
                    isNoted);
        }
    }

    /** Returns whether the last job of a batch may still need results up to the end of this segment. */
    private boolean mayBeAwaited(Results results, AgedSegment newest) {
        try {
            return awaited.unneededEnd(results, newest.endOffset(), false) < newest.endOffset();
        } catch (KeptlogException e) {
            LOG.debug(
                    "A group cannot say which results it needs: partition={}: {}",
                    results.spec().ref(),
                    e.reason());
            return true;
        }
    }

    /** Returns whether the group has recorded the loss. */
    private boolean noteLoss(Results results) {
        try {
            return router.call(
                    results.partition(),
                    results.group().id(),
                    new ClaimCall.NoteResultLoss(ResultLoss.Cause.DISK_SPACE),
                    Deadline.in(WRITE_WAIT));
        } catch (KeptlogException e) {
            LOG.debug(
                    "A loss of results is not recorded: partition={}: {}",
                    results.spec().ref(),
                    e.reason());
            return false;
        }
    }
}
