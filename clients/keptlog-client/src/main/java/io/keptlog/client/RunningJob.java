// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.tasks.Batch;
import java.lang.reflect.Type;
import java.time.OffsetDateTime;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The job that a handler is running, which {@link Event#job} returns. Through it, the handler stores a result, reports
 * progress, and sees whether the job is cancelled. No method makes a request. Thread-safe.
 */
public interface RunningJob {
    /** The job's message. */
    default Event event() {
        throw new UnsupportedOperationException(getClass().getName() + " has no event.");
    }

    /** The id that the sender's handle, the console and the commands show. */
    default UUID id() {
        return event().messageId();
    }

    /** The name of the job's task, or null if its sender has set none. */
    default @Nullable String task() {
        return event().task();
    }

    default @Nullable String key() {
        return event().key();
    }

    /** The last header with exactly this name. */
    default @Nullable String header(String name) {
        return event().header(name);
    }

    /** The number of this try, which is 1 for the first. */
    default int deliveryCount() {
        return event().deliveryCount();
    }

    /** Whether a failure of this try makes the job a dead letter. */
    default boolean isLastDelivery() {
        return false;
    }

    /** The time for which a schedule has made this job, with the offset of the schedule's zone. Null for other jobs. */
    default @Nullable OffsetDateTime scheduledFor() {
        String time = header("keptlog-scheduled-for");
        return time == null ? null : OffsetDateTime.parse(time);
    }

    /** In a task's {@code onDead}, why the job has failed for good. In a handler, it is null. */
    default @Nullable String reason() {
        return null;
    }

    /**
     * Sets the job's result, which is stored with its acknowledgement if the handler returns. Everybody who may poll the
     * topic can read it with {@link JobReport#resultJson}.
     *
     * <p>A value that cannot be JSON, or has more than 64 KiB as JSON, never fails the job. The job is then done without a
     * result, the worker warns, and {@link JobReport#resultError} has the cause.
     *
     * @param value anything that Jackson can write. A {@code String} becomes a JSON string
     */
    void setResult(@Nullable Object value);

    /** Works like {@link #setResult} for a text that is JSON already. Its numbers keep all their digits. */
    void setResultJson(String json);

    /** Says why the job has no result although its work is done. It takes the place of a result, and does not fail the job. */
    default void setResultError(String why) {}

    /**
     * Sets the job's progress. The worker sends the newest value every 2 s, and the server keeps it in memory while the job
     * runs. A value that cannot be JSON, or has more than 1 KiB as JSON, is logged and dropped.
     *
     * @param value anything that Jackson can write
     */
    void setProgress(@Nullable Object value);

    /** Works like {@link #setProgress} for a text that is JSON already. */
    void setProgressJson(String json);

    /**
     * Whether somebody has {@linkplain Admin#cancelJob cancelled} the job. The worker hears of that within about 2 s, and
     * then interrupts an {@link EventHandler}. It never interrupts a {@link BatchHandler}, which can ask this instead.
     *
     * <p>In a task's handler, it is true whenever the handler must stop. That is also so after its time limit, after the
     * shutdown timeout, and when its lease is lost. The job may then run again.
     */
    boolean isCancelled();

    /**
     * Whether the worker is stopping. The handler may go on until the shutdown timeout. A long one can save its place and
     * throw a {@link ReturnException}, which uses up no try.
     */
    default boolean isStopping() {
        return false;
    }

    /** The other jobs of its batch if this is a {@linkplain Producer#sendWithLast last job}, and otherwise null. */
    default @Nullable JobBatch batch() {
        return null;
    }

    /**
     * Returns the other jobs of a task's batch, with the type of their results.
     *
     * @throws RejectException if this is not the last job of a batch
     * @throws UnsupportedOperationException if this is not the job of a {@link io.keptlog.client.tasks.TaskWorker}
     */
    default <R> Batch<R> batch(Class<R> resultType) {
        return batch((Type) resultType);
    }

    /** Works like {@link #batch(Class)} for a generic type. */
    default <R> Batch<R> batch(Type resultType) {
        throw new UnsupportedOperationException("Only the job of a task has a typed batch. Use batch().");
    }
}
