// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.MapMaker;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Asks partitions short questions for one search or lookup, and handles the answers in the order in which they arrive, so that a
 * silent partition delays no other. In a cluster, each question runs on a thread of its own. On a single node, the
 * caller runs one after another. The handlers always run on the caller's thread. For one thread.
 */
final class PartitionQuestions implements AutoCloseable {
    /** The calls to a silent partition outlive their searches, so all searches together may have only this many. */
    static final int OPEN_PER_PARTITION_MAX = 16;

    static final int AT_ONCE_MAX = 32;

    /** When no answer has come for this long, further questions are asked without waiting for the open ones. */
    private static final int SLOW_MILLIS = 100;

    /** When no answer has come for this long, the open questions fail. */
    private static final int SILENT_MILLIS = 2_000;

    private static final Comparator<Question<?>> BY_RANK =
            Comparator.<Question<?>>comparingInt(one -> one.rank).thenComparingLong(one -> one.number);

    /** The open calls to each partition. All searches of a server share one instance. Thread-safe. */
    static final class OpenCalls {
        private final Map<Long, Semaphore> byIncarnation =
                new MapMaker().weakValues().makeMap();

        private Semaphore of(PartitionSpec partition) {
            return byIncarnation.computeIfAbsent(
                    partition.incarnation(), _ -> new Semaphore(OPEN_PER_PARTITION_MAX, true));
        }
    }

    private final class Question<T> {
        final PartitionSpec partition;
        final int rank;
        final long number = asked++;
        final Supplier<T> call;
        final Consumer<Supplier<T>> handler;

        /** The question's thread sets this, before it adds the question to {@link #answered}. */
        Supplier<T> answer = this::noAnswer;

        Question(PartitionSpec partition, int rank, Supplier<T> call, Consumer<Supplier<T>> handler) {
            this.partition = partition;
            this.rank = rank;
            this.call = call;
            this.handler = handler;
        }

        void callInBackground() {
            Semaphore permits = openCalls.of(partition);
            while (!Deadline.inMillis(SLOW_MILLIS).tryAcquire(permits)) {
                if (closed) {
                    return;
                }
            }
            try {
                if (!closed) {
                    T value = call.get();
                    answer = () -> value;
                }
            } catch (RuntimeException e) {
                answer = () -> {
                    throw e;
                };
            } finally {
                permits.release();
                answered.add(this);
                arrivals.release();
            }
        }

        void handleAnswer() {
            handler.accept(answer);
        }

        void handleSilence() {
            handler.accept(this::noAnswer);
        }

        private T noAnswer() {
            throw KeptlogException.retryable(
                    ErrorCode.PARTITION_READ_TIMEOUT, "The partition did not answer in time.", 1);
        }

        void callAndHandle() {
            handler.accept(call);
        }
    }

    private final OpenCalls openCalls;
    private final boolean remote;
    private final int atOnce;
    private final Queue<Question<?>> unasked = new PriorityQueue<>(BY_RANK);
    private final Set<Question<?>> open = new LinkedHashSet<>();

    /** The open questions that are not slow. They keep those of a later rank waiting. */
    private final List<Question<?>> prompt = new ArrayList<>();

    private final Queue<Question<?>> answered = new ConcurrentLinkedQueue<>();
    private final Semaphore arrivals = new Semaphore(0);
    private long asked;
    private long waitedNanos;
    private volatile boolean closed;

    /** @param remote whether the partitions may be on other machines */
    PartitionQuestions(OpenCalls openCalls, boolean remote) {
        this(openCalls, remote, AT_ONCE_MAX);
    }

    /** @param atOnce how many questions may be open, not counting the slow ones */
    PartitionQuestions(OpenCalls openCalls, boolean remote, int atOnce) {
        this.atOnce = atOnce;
        this.openCalls = openCalls;
        this.remote = remote;
    }

    /**
     * Queues a question. A handler may call this too.
     *
     * @param rank questions of a lower rank are asked first
     * @param call must not compute for long, because it has no place of a {@link LongComputation}
     * @param handler gets a supplier that returns the answer, or throws the call's failure
     */
    <T> void add(PartitionSpec partition, int rank, Supplier<T> call, Consumer<Supplier<T>> handler) {
        unasked.add(new Question<>(partition, rank, call, handler));
    }

    /** Returns how many answers can be under way at once, not counting those of slow partitions. */
    int atOnce() {
        return remote ? atOnce : 1;
    }

    /** Handles all answers, including those to the questions that the handlers add. */
    void handleAll() {
        boolean more = true;
        while (more) {
            more = handleNext();
        }
    }

    /** Handles the next answer, or fails the open questions if they stay silent. Returns false if no question is left. */
    boolean handleNext() {
        if (unasked.isEmpty() && open.isEmpty()) {
            return false;
        }
        if (!remote) {
            unasked.remove().callAndHandle();
        } else if (awaitAnswer()) {
            Question<?> question = answered.remove();
            prompt.remove(question);
            if (open.remove(question)) {
                question.handleAnswer();
            }
        } else {
            List<Question<?>> silent = List.copyOf(open);
            open.clear();
            silent.forEach(Question::handleSilence);
        }
        return true;
    }

    private boolean awaitAnswer() {
        long beganNanos = System.nanoTime();
        var silence = Deadline.inMillis(SILENT_MILLIS);
        boolean arrived;
        do {
            if (askMore()) {
                silence = Deadline.inMillis(SILENT_MILLIS);
            }
            LongComputation.leavePlace();
            arrived = Deadline.inMillis(SLOW_MILLIS).tryAcquire(arrivals);
            if (!arrived) {
                prompt.clear();
            }
        } while (!arrived && !silence.passed());
        waitedNanos += System.nanoTime() - beganNanos;
        return arrived;
    }

    private boolean askMore() {
        int before = open.size();
        while (!unasked.isEmpty()
                && prompt.size() < atOnce
                && prompt.stream().allMatch(one -> one.rank >= unasked.element().rank)) {
            Question<?> question = unasked.remove();
            open.add(question);
            prompt.add(question);
            Thread.ofVirtual().name("job-search").start(question::callInBackground);
        }
        return open.size() > before;
    }

    /** Returns the time spent waiting for answers. */
    long waitedNanos() {
        return waitedNanos;
    }

    /** The calls that have begun go on until their own deadlines. The others are never made. */
    @Override
    public void close() {
        closed = true;
    }
}
