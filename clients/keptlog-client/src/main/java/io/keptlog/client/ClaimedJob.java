// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Holds what a handler has said about its job, until the worker's next request carries it to the server. Thread-safe. */
final class ClaimedJob implements RunningJob {
    private static final int RESULT_MAX_BYTES = 64 << 10;
    private static final int PROGRESS_MAX_BYTES = 1 << 10;

    final boolean isLastDelivery;
    private final BooleanSupplier isStopping;

    private volatile Stage stage = Stage.UNSTARTED;
    private volatile @Nullable String resultError;
    private volatile @Nullable Json result;
    private volatile @Nullable Json progress;
    private volatile @Nullable JobBatch batch;
    private volatile boolean cancelled;
    private volatile boolean hasShownCancellation;
    private volatile boolean hasWarned;

    /** How far the job has got in this delivery, which decides how it is given back. */
    enum Stage {
        UNSTARTED,
        STARTED,
        /** A shutdown has stopped its handler. */
        INTERRUPTED
    }

    /** @param bytes the length of the text in UTF-8 */
    record Json(String text, int bytes) {
        static Json of(String json) {
            String compact = JsonText.compact(json);
            return new Json(compact, compact.getBytes(UTF_8).length);
        }
    }

    ClaimedJob(boolean isLastDelivery, BooleanSupplier isStopping) {
        this.isLastDelivery = isLastDelivery;
        this.isStopping = isStopping;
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
        try {
            Json json = Json.of(text.get());
            if (json.bytes() <= RESULT_MAX_BYTES) {
                resultError = null;
                result = json;
            } else {
                setResultError("The result has " + json.bytes() + " bytes as JSON, but at most " + RESULT_MAX_BYTES
                        + " can be stored.");
            }
        } catch (JacksonException e) {
            setResultError("The result cannot be stored as JSON: " + e.getOriginalMessage());
        }
    }

    @Override
    public void setResultError(String why) {
        Require.that(!why.isBlank(), "The cause must not be empty.");
        result = null;
        resultError = FailureText.shortened(why);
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
        boolean answer = cancelled;
        if (answer) {
            hasShownCancellation = true;
        }
        return answer;
    }

    /** Works like {@link #isCancelled} for the worker itself, so it does not count as telling the handler. */
    boolean isMarkedCancelled() {
        return cancelled;
    }

    boolean hasShownCancellation() {
        return hasShownCancellation;
    }

    @Override
    public boolean isStopping() {
        return isStopping.getAsBoolean();
    }

    void markCancelled() {
        cancelled = true;
    }

    /** Call this before each call of the handler. A batch that has failed is handled again, and must not keep its earlier results. */
    void markStarted() {
        stage = Stage.STARTED;
        result = null;
        resultError = null;
    }

    void markInterrupted() {
        stage = stage == Stage.STARTED ? Stage.INTERRUPTED : stage;
    }

    Stage stage() {
        return stage;
    }

    /** Whether a shutdown has stopped the job's last try, which then counts, as it does after a crash. */
    boolean hasLostLastTry() {
        return isLastDelivery && stage == Stage.INTERRUPTED;
    }

    @Nullable
    String resultError() {
        return resultError;
    }

    @Nullable
    Json result() {
        return result;
    }

    @Nullable
    Json progress() {
        return progress;
    }
}
