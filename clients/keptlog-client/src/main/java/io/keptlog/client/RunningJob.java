// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import org.jspecify.annotations.Nullable;

/**
 * The job that a handler is running, which {@link Event#job} returns. Through it, the handler stores a result, reports
 * progress, and sees whether the job is cancelled. No method makes a request. Thread-safe.
 */
public interface RunningJob {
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
}
