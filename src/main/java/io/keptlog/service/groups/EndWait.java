// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.service.LiveReader;
import io.keptlog.service.WaitingClients;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * One request's wait until one or all of some jobs have ended or are dead letters. It reads no message. For one thread.
 *
 * <p>Each look at the open jobs takes time in proportion to their number, and so does a caller's next request for them.
 * The wait therefore pauses in proportion to that number before it looks again. Otherwise thousands of jobs that end one
 * after the other would cost quadratic work.
 */
final class EndWait {
    /** A wait asks again after this time, and so notices a reset, a new owner or a stop of the server. */
    private static final int STEP_MILLIS = 500;

    private static final int JOBS_PER_MILLI_OF_PAUSE = 100;

    /** The memory of this many jobs is about that of a waiting client. */
    private static final int JOBS_PER_PLACE = 250;

    private final JobLookup lookup;
    private final GroupEntry group;
    private final long waiter = ThreadLocalRandom.current().nextLong();
    private final Map<PartitionSpec, long[]> open = new LinkedHashMap<>();
    private boolean hasEnds;

    EndWait(JobLookup lookup, GroupEntry group) {
        this.lookup = lookup;
        this.group = group;
    }

    /** @param offsets ascending */
    void add(PartitionSpec partition, long[] offsets) {
        if (offsets.length > 0) {
            open.put(partition, offsets);
        }
    }

    /** Returns false if the job was not added, has ended, or has met an error that further waiting cannot cure. */
    boolean isOpen(PartitionSpec partition, long offset) {
        long[] offsets = open.get(partition);
        return offsets != null && Arrays.binarySearch(offsets, offset) >= 0;
    }

    /** Returns early if the server stops. */
    void run(JobLookup.Wait wait, Deadline deadline, WaitingClients clients) {
        collect();
        if (open.isEmpty() || deadline.passed() || (isSatisfied(wait) && pauseMillis() == 0)) {
            return;
        }
        Consumer<Runnable> whileWaiting = wait.whileWaiting();
        try (LiveReader admitted = clients.admitSender(wait.userId(), Math.ceilDiv(openJobs(), JOBS_PER_PLACE))) {
            do {
                whileWaiting.accept(() -> {
                    within(deadline, pauseMillis()).parkUntil(() -> false);
                    if (isSatisfied(wait)) {
                        collect();
                    } else {
                        awaitAnEnd(within(deadline, STEP_MILLIS));
                    }
                });
            } while (!isSatisfied(wait) && !deadline.passed() && !admitted.isStopping());
        }
    }

    private boolean isSatisfied(JobLookup.Wait wait) {
        return open.isEmpty() || (hasEnds && !wait.forAll());
    }

    private int openJobs() {
        return open.values().stream().mapToInt(offsets -> offsets.length).sum();
    }

    private long pauseMillis() {
        return openJobs() / JOBS_PER_MILLI_OF_PAUSE;
    }

    private static Deadline within(Deadline deadline, long millis) {
        return Deadline.inNanos(Math.min(deadline.remainingNanos(), TimeUnit.MILLISECONDS.toNanos(millis)));
    }

    private void awaitAnEnd(Deadline step) {
        if (open.size() == 1) {
            askEach(step);
            return;
        }
        var returned = new CountDownLatch(1);
        open.forEach((partition, offsets) -> Thread.ofVirtual().name("job-wait").start(() -> {
            try {
                long[] _ = ask(partition, offsets, step);
            } finally {
                returned.countDown();
            }
        }));
        boolean _ = step.await(returned);
        // These calls also end the waits in the other partitions.
        collect();
    }

    private void collect() {
        askEach(Deadline.inMillis(0));
    }

    private void askEach(Deadline step) {
        try (PartitionQuestions questions = lookup.questionsFor(open.keySet())) {
            open.forEach((partition, offsets) -> questions.add(
                    partition, 0, () -> ask(partition, offsets, step), ended -> remove(partition, offsets, ended)));
            questions.handleAll();
        }
    }

    private void remove(PartitionSpec partition, long[] offsets, Supplier<long[]> answer) {
        long[] ended;
        try {
            ended = answer.get();
        } catch (KeptlogException silence) {
            // The jobs stay open, and the next look asks their partition again.
            return;
        }
        hasEnds |= ended.length > 0;
        open.remove(partition);
        add(
                partition,
                Arrays.stream(offsets)
                        .filter(offset -> Arrays.binarySearch(ended, offset) < 0)
                        .toArray());
    }

    /** Returns the offsets for which the wait is over. Thread-safe. */
    private long[] ask(PartitionSpec partition, long[] offsets, Deadline step) {
        long waitMillis = Math.ceilDiv(step.remainingNanos(), TimeUnit.MILLISECONDS.toNanos(1));
        try {
            return lookup.call(partition, group, new ClaimCall.AwaitEnds(offsets, waitMillis, waiter));
        } catch (KeptlogException e) {
            // After a temporary error, such as a change of the partition's owner, pause and keep waiting. After any
            // other error, stop, so that the final lookup reports it.
            if (e.retryAfterSeconds() == 0) {
                return offsets;
            }
            step.parkUntil(() -> false);
            return new long[0];
        }
    }
}
