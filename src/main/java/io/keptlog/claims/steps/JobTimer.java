// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import com.google.common.cache.CacheBuilder;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.Now;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.HandleResults;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.claims.Settled;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures how long jobs take, from the call that hands a job out to the call that finishes it. It runs on the owner of
 * the partition, which sees both calls whichever brokers they arrive at. A job that runs across a restart or a change
 * of owner is not measured. Thread-safe.
 */
public final class JobTimer {
    /**
     * The most claims and receives that are timed at once, which take about 2 MiB. Beyond that, the oldest is
     * forgotten, and this is also how those with an expired lease are removed.
     */
    private static final int GRANTS_MAX = 15_000;

    /** Is told a job's duration once for each acknowledgement, and once for each message that an SQS client deletes. */
    public interface Listener {
        Listener NONE = (partition, groupId, millis) -> {};

        void done(PartitionRef partition, int groupId, long millis);
    }

    /** @param mark the lowest 32 bits of the grant's token, which SQS receipt handles contain too */
    private record Key(long incarnation, int groupId, int mark) {}

    private record Begun(Now time, AtomicInteger openJobs) {}

    /**
     * The start times of the running claims and receives. This is Guava's cache, because Caffeine would keep abandoned
     * entries in preference to new ones.
     */
    private final Map<Key, Begun> grants = CacheBuilder.newBuilder()
            .maximumSize(GRANTS_MAX)
            .<Key, Begun>build()
            .asMap();

    private final Supplier<Now> clock;
    private final Listener listener;

    public JobTimer(Supplier<Now> clock, Listener listener) {
        this.clock = clock;
        this.listener = listener;
    }

    /** Starts or stops the timing of jobs according to a call and its reply. Call it after every successful call. */
    public <R> void saw(PartitionSpec partition, int groupId, ClaimCall<R> call, R reply) {
        Grant grant = Grant.in(reply);
        if (grant != null) {
            grants.put(
                    new Key(partition.incarnation(), groupId, (int) grant.token()),
                    new Begun(clock.get(), new AtomicInteger(grant.offsets().length)));
        }
        if (reply instanceof Reported reported) {
            for (Reported.Effect one : reported.effects()) {
                int jobs = one.done() + one.released().size();
                end(partition, groupId, (int) one.token(), jobs, one.done() > 0 ? listener : Listener.NONE);
            }
        } else if (call instanceof ClaimCall.Acknowledge ack && reply instanceof Settled settled) {
            end(partition, groupId, (int) ack.token(), settled.messages(), listener);
        } else if (call instanceof ClaimCall.Release release && reply instanceof Settled settled) {
            end(partition, groupId, (int) release.token(), settled.messages(), Listener.NONE);
        } else if (call instanceof ClaimCall.Delete delete && reply instanceof HandleResults results) {
            for (int i = 0; i < results.outcomes().size(); i++) {
                if (results.outcomes().get(i) == HandleResults.Outcome.DONE) {
                    end(partition, groupId, delete.handles().get(i).mark(), 1, listener);
                }
            }
        }
    }

    /** Returns the Unix time of the claim or receive with this mark, or null if it is not being timed. */
    @Nullable
    Long startedMillis(PartitionSpec partition, int groupId, Mark mark) {
        Now time = started(partition, groupId, mark);
        return time == null ? null : Long.valueOf(time.wallMillis());
    }

    /** Like {@link #startedMillis}, but on both clocks. */
    @Nullable
    Now started(PartitionSpec partition, int groupId, Mark mark) {
        Begun begun = grants.get(new Key(partition.incarnation(), groupId, mark.stored()));
        return begun == null ? null : begun.time;
    }

    private void end(PartitionSpec partition, int groupId, int mark, int jobs, Listener told) {
        var key = new Key(partition.incarnation(), groupId, mark);
        Begun begun = grants.get(key);
        if (begun != null) {
            if (begun.openJobs.addAndGet(-jobs) <= 0) {
                grants.remove(key);
            }
            told.done(partition.ref(), groupId, clock.get().millis() - begun.time.millis());
        }
    }
}
