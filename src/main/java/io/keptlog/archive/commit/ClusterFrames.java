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

/** Reads frames from the owners of their partitions, so that partitions which cannot be read take little time from the others. For one thread. */
final class ClusterFrames {
    private static final Duration READ_WAIT = Duration.ofMillis(Limits.LEDGER_READ_MAX_MILLIS);

    /** Applies once failed reads have cost a moment as much as one full wait. */
    private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

    /** A partition is left alone for so many times as long as its failed read took. */
    private static final int PAUSE_FACTOR = 4;

    private final ArchivedCluster cluster;
    private final Map<PartitionRef, Failure> failures = new HashMap<>();
    private long failedNanos;

    private record Failure(long incarnation, long offset, Deadline retry, String what) {}

    ClusterFrames(ArchivedCluster cluster) {
        this.cluster = cluster;
    }

    void beginMoment(Set<PartitionRef> partitions) {
        failedNanos = 0;
        failures.keySet().retainAll(partitions);
    }

    /** At least one frame; see {@link ArchivedCluster#frames}. */
    List<Frame> read(PartitionSpec spec, long fromOffset, long endOffset) throws IOException {
        Failure last = failures.get(spec.ref());
        if (last != null
                && last.incarnation == spec.incarnation()
                && last.offset == fromOffset
                && !last.retry.passed()) {
            throw new Source.UnreadableException(fromOffset, last.what, null);
        }
        long start = System.nanoTime();
        try {
            List<Frame> frames = cluster.frames(
                    spec,
                    fromOffset,
                    endOffset,
                    Deadline.in(failedNanos < READ_WAIT.toNanos() ? READ_WAIT : SHORT_WAIT));
            if (frames.isEmpty()) {
                throw new Source.MomentPassedException(
                        "Messages of partition " + spec.ref() + " were deleted during the upload.");
            }
            return frames;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_NOT_FOUND) {
                throw new Source.MomentPassedException("Partition " + spec.ref() + " was deleted.");
            }
            long nanos = System.nanoTime() - start;
            failedNanos += nanos;
            String what =
                    "offset " + fromOffset + " cannot be read (" + e.reason().replaceFirst("\\.$", "") + ")";
            failures.put(
                    spec.ref(),
                    new Failure(spec.incarnation(), fromOffset, Deadline.inNanos(PAUSE_FACTOR * nanos), what));
            throw new Source.UnreadableException(fromOffset, what, e);
        }
    }
}
