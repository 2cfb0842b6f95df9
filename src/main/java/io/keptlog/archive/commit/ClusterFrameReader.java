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
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Fetches frames from the brokers that own their partitions, with read-ahead. It backs off from partitions that fail, so that they don't delay the others.
 * For one thread.
 */
final class ClusterFrameReader {
    private static final Duration READ_WAIT = Duration.ofMillis(Limits.LEDGER_READ_MAX_MILLIS);

    /**
     * The time limit of each further read in a commit, once its failed reads have taken {@link #READ_WAIT} in total.
     */
    private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

    /** The backoff of a partition is this multiple of the time that its failed read took. */
    private static final int PAUSE_FACTOR = 4;

    private final ArchivedCluster cluster;
    private final Map<PartitionRef, Failure> failures = new HashMap<>();
    private final LongSupplier nanoClock;
    private long failedNanos;

    /**
     * The number of the current round of retries, in which each failed partition is tried once. A round spans several
     * commits if many partitions hang.
     */
    private long round;

    private boolean roundGoesOn;

    private @Nullable Ahead ahead;

    private record Range(PartitionSpec spec, long fromOffset, long endOffset) {}

    private record Ahead(Range range, Future<List<Frame>> frames) {}

    private record Failure(long incarnation, long offset, long retryNanos, long round, String what) {}

    ClusterFrameReader(ArchivedCluster cluster, LongSupplier nanoClock) {
        this.cluster = cluster;
        this.nanoClock = nanoClock;
    }

    void beginMoment(Set<PartitionRef> partitions) {
        ahead = null;
        failedNanos = 0;
        round += roundGoesOn ? 0 : 1;
        roundGoesOn = false;
        failures.keySet().retainAll(partitions);
    }

    /** Begins the next {@link #read} on another thread, so that the owner works while the caller compresses and uploads. */
    void readAhead(PartitionSpec spec, long fromOffset, long endOffset) {
        var reading = new FutureTask<>(() -> cluster.frames(spec, fromOffset, endOffset, Deadline.in(READ_WAIT)));
        Thread.ofVirtual().name("archive-read").start(reading);
        ahead = new Ahead(new Range(spec, fromOffset, endOffset), reading);
    }

    private List<Frame> fetch(Range range, Deadline deadline) {
        Ahead begun = ahead;
        ahead = null;
        if (begun == null || !begun.range.equals(range)) {
            return cluster.frames(range.spec, range.fromOffset, range.endOffset, deadline);
        }
        try {
            return deadline.get(begun.frames);
        } catch (TimeoutException e) {
            throw KeptlogException.causedBy(e, ErrorCode.PARTITION_READ_TIMEOUT, "Its owner did not answer in time.");
        } catch (ExecutionException e) {
            throw e.getCause() instanceof KeptlogException refusal
                    ? refusal
                    : new IllegalStateException("frames for the archive cannot be read", e);
        }
    }

    /** Returns one or more frames from the start of this range. See {@link ArchivedCluster#frames}. */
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
                    fetch(new Range(spec, fromOffset, endOffset), Deadline.in(patient ? READ_WAIT : SHORT_WAIT));
            if (frames.isEmpty()) {
                throw new Source.SourceChangedException(
                        "Messages of partition " + spec.ref() + " were deleted during the upload.");
            }
            return frames;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.PARTITION_NOT_FOUND) {
                throw new Source.SourceChangedException("Partition " + spec.ref() + " was deleted.");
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
