// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Holds what a handler has said about its job, until the worker's next request carries it to the server. Thread-safe. */
final class ClaimedJob implements RunningJob {
    private static final int RESULT_MAX_BYTES = 64 << 10;
    private static final int PROGRESS_MAX_BYTES = 1 << 10;
    /** A chain of causes can be a cycle. */
    private static final int CAUSES_MAX = 32;

    private volatile @Nullable Json result;
    private volatile @Nullable Json progress;
    private volatile @Nullable JobBatch batch;
    private volatile boolean cancelled;
    private volatile boolean hasWarned;

    /** @param bytes the length of the text in UTF-8 */
    record Json(String text, int bytes) {
        static Json of(String json) {
            String compact = JsonText.compact(json);
            return new Json(compact, compact.getBytes(UTF_8).length);
        }
    }

    private static final class UnusableResult extends RejectException {
        private static final long serialVersionUID = 1;

        UnusableResult(String reason) {
            super(reason);
        }
    }

    void setBatch(JobBatch ofLastJob) {
        batch = ofLastJob;
    }

    @Override
    public @Nullable JobBatch batch() {
        return batch;
    }

    @Override
    public void setResult(@Nullable Object value) {
        keepResult(() -> JsonMapper.shared().writeValueAsString(value));
    }

    @Override
    public void setResultJson(String json) {
        keepResult(() -> json);
    }

    private void keepResult(Supplier<String> text) {
        result = null;
        Json json;
        try {
            json = Json.of(text.get());
        } catch (JacksonException e) {
            throw new UnusableResult("The result cannot be stored as JSON: " + e.getOriginalMessage());
        }
        if (json.bytes() > RESULT_MAX_BYTES) {
            throw new UnusableResult("The result has " + json.bytes() + " bytes as JSON, but at most "
                    + RESULT_MAX_BYTES + " can be stored.");
        }
        result = json;
    }

    @Override
    public void setProgress(@Nullable Object value) {
        keepProgress(() -> JsonMapper.shared().writeValueAsString(value));
    }

    @Override
    public void setProgressJson(String json) {
        keepProgress(() -> json);
    }

    private void keepProgress(Supplier<String> text) {
        try {
            Json json = Json.of(text.get());
            if (json.bytes() <= PROGRESS_MAX_BYTES) {
                progress = json;
            } else {
                warnOfProgress("it has " + json.bytes() + " bytes as JSON, and the limit is " + PROGRESS_MAX_BYTES);
            }
        } catch (JacksonException e) {
            warnOfProgress("it is not JSON: " + e.getOriginalMessage());
        }
    }

    /** Warns once for each job, because a handler may report its progress in a tight loop. */
    private void warnOfProgress(String why) {
        if (!hasWarned) {
            hasWarned = true;
            ClientContext.LOG.log(Level.WARNING, "A job's progress was dropped, because " + LogText.escaped(why) + ".");
        }
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    void markCancelled() {
        cancelled = true;
    }

    /** Call this before each call of the handler. A batch that has failed is handled again, and must not keep its earlier results. */
    void clearResult() {
        result = null;
    }

    @Nullable
    Json result() {
        return result;
    }

    @Nullable
    Json progress() {
        return progress;
    }

    /**
     * Returns the refusal of a result if that has caused the handler's failure, and otherwise the failure itself. A future or
     * a proxy may have wrapped the refusal, and the job would then be retried with the same result.
     */
    static Throwable unwrapped(Throwable failure) {
        Throwable cause = failure instanceof BatchFailedException ? null : failure;
        for (int depth = 0; cause != null && depth < CAUSES_MAX; depth++, cause = cause.getCause()) {
            if (cause instanceof UnusableResult) {
                return cause;
            }
        }
        return failure;
    }
}
