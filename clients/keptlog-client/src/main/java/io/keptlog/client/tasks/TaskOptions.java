// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** How a worker runs the jobs of one task. Each method changes and returns this object. */
public final class TaskOptions<T extends @Nullable Object> {
    /** Causes can form a cycle. */
    private static final int CAUSES_MAX = 100;

    int maxDeliveries;

    @Nullable
    Duration backoff;

    Duration timeLimit = Duration.ofHours(1);

    @Nullable
    Predicate<Throwable> retries;

    @Nullable
    TaskAction<T> onDead;

    boolean afterFailures;
    List<String> ignores = List.of();

    TaskOptions() {}

    /** How often the handler is tried. The default is the queue's limit, which is 10 unless somebody has named one. */
    public TaskOptions<T> maxDeliveries(int tries) {
        require(tries >= 1, "A task's maxDeliveries must be at least 1, not " + tries + ".");
        maxDeliveries = tries;
        return this;
    }

    /** The pause after the first failure, which doubles up to the queue's {@code backoff_max}. The default is the queue's. */
    public TaskOptions<T> backoff(Duration first) {
        require(first.toMillis() >= 1, "A task's backoff must be at least 1 ms, not " + first + ".");
        backoff = first;
        return this;
    }

    /** How long one try may take. Then the handler is interrupted, and the try has failed. The default is 1 h. */
    public TaskOptions<T> timeLimit(Duration limit) {
        require(limit.toMillis() >= 1, "A task's timeLimit must be at least 1 ms, not " + limit + ".");
        timeLimit = limit;
        return this;
    }

    /**
     * Retries only after these exceptions, their subclasses, and those that have one of them among their causes. Any other makes
     * the job a dead letter at once. A {@code RetryException}, a time limit and a crash always allow another try.
     */
    @SafeVarargs
    public final TaskOptions<T> retryOn(Class<? extends Throwable>... types) {
        require(
                types.length > 0,
                "retryOn needs at least one class. For a task without retries, use maxDeliveries(1).");
        List<Class<?>> classes = new ArrayList<>();
        for (Class<?> type : types) {
            classes.add(Objects.requireNonNull(type));
        }
        return retryIf(failure -> Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .limit(CAUSES_MAX)
                .anyMatch(cause -> classes.stream().anyMatch(type -> type.isInstance(cause))));
    }

    /** Works like {@link #retryOn} for the exceptions that the predicate accepts. With several calls, any of them may accept. */
    public TaskOptions<T> retryIf(Predicate<Throwable> isWorthRetrying) {
        retries = retries == null ? Objects.requireNonNull(isWorthRetrying) : retries.or(isWorthRetrying);
        return this;
    }

    /**
     * Runs when a job has failed for good, also after a crash, and before the job becomes a dead letter. {@link RunningJob#reason}
     * says why. The hook may run twice, and its own failure is only logged.
     */
    public TaskOptions<T> onDead(TaskAction<T> hook) {
        onDead = Objects.requireNonNull(hook);
        return this;
    }

    /** Whether the task also runs as the last job of a batch that has failed. By default, that job becomes a dead letter. */
    public TaskOptions<T> afterFailures(boolean enabled) {
        afterFailures = enabled;
        return this;
    }

    /** Names the members that older jobs may have although the task has lost them, such as {@code dpi} or {@code lines.*.gift}. */
    public TaskOptions<T> ignores(String... paths) {
        require(Stream.of(paths).noneMatch(String::isBlank), "A path in ignores must not be empty.");
        ignores = Stream.concat(ignores.stream(), Stream.of(paths)).toList();
        return this;
    }

    /** Returns the same options for another type of task, which the function turns into what the hook takes. */
    <U> TaskOptions<U> withTask(Function<U, T> forHook) {
        var other = new TaskOptions<U>();
        TaskAction<T> hook = onDead;
        other.onDead = hook == null ? null : (task, job) -> hook.run(forHook.apply(task), job);
        other.maxDeliveries = maxDeliveries;
        other.backoff = backoff;
        other.timeLimit = timeLimit;
        other.retries = retries;
        other.afterFailures = afterFailures;
        other.ignores = ignores;
        return other;
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }
}
