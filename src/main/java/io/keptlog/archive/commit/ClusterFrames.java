// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ArchivedCluster.Frame;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/** Reads frames from the owners of their partitions, so that partitions which cannot be read take little time from the others. For one thread. */
final class ClusterFrames {
    private static final Duration READ_WAIT = Duration.ofMillis(Limits.LEDGER_READ_MAX_MILLIS);

    /** Applies once failed reads have cost a moment as much as one full wait. */
    private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

    /** A partition is left alone for so many times as long as its failed read took. */
    private static final int PAUSE_FACTOR = 4;

    private final ArchivedCluster cluster;
    private final Map<PartitionRef, Failure> failures = new HashMap<>();
    private final LongSupplier nanoClock;
    private long failedNanos;

    /** A round tries each partition that has failed once more. It takes several moments if many hang. */
    private long round;

    private boolean roundGoesOn;

    private record Failure(long incarnation, long offset, long retryNanos, long round, String what) {}

    ClusterFrames(ArchivedCluster cluster, LongSupplier nanoClock) {
        this.cluster = cluster;
        this.nanoClock = nanoClock;
    }

    void beginMoment(Set<PartitionRef> partitions) {
        failedNanos = 0;
        round += roundGoesOn ? 0 : 1;
        roundGoesOn = false;
        failures.keySet().retainAll(partitions);
    }

    /** At least one frame; see {@link ArchivedCluster#frames}. */
    List<Frame> read(PartitionSpec spec, long fromOffset, long endOffset) throws IOException {
        Failure last = failures.get(spec.ref());
        long start = nanoClock.getAsLong();
        boolean patient = failedNanos < READ_WAIT.toNanos();
        if (last != null && last.incarnation == spec.incarnation() && last.offset == fromOffset) {
            boolean due = last.round < round && start - last.retryNanos >= 0;
            roundGoesOn |= due && !patient;
            if (!due || !patient) {
                throw new Source.UnreadableException(fromOffset, last.what, null);
            }
        }
        try {
            List<Frame> frames =
                    cluster.frames(spec, fromOffset, endOffset, Deadline.in(patient ? READ_WAIT : SHORT_WAIT));
            if (frames.isEmpty()) {
                throw new Source.MomentPassedException(
                        "Messages of partition " + spec.ref() + " were deleted during the upload.");
            }
            return frames;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_NOT_FOUND) {
                throw new Source.MomentPassedException("Partition " + spec.ref() + " was deleted.");
            }
            long end = nanoClock.getAsLong();
            long nanos = end - start;
            failedNanos += nanos;
            String what =
                    "offset " + fromOffset + " cannot be read (" + e.reason().replaceFirst("\\.$", "") + ")";
            failures.put(
                    spec.ref(), new Failure(spec.incarnation(), fromOffset, end + PAUSE_FACTOR * nanos, round, what));
            throw new Source.UnreadableException(fromOffset, what, e);
        }
    }
}
