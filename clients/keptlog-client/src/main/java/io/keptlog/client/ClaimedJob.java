// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Holds what a handler has said about its job, until the worker's next request carries it to the server. Thread-safe. */
final class ClaimedJob implements RunningJob {
    private static final int RESULT_MAX_BYTES = 64 << 10;
    private static final int PROGRESS_MAX_BYTES = 1 << 10;

    final Claim claim;
    final Event event;
    final Tries tries;
    /** The risk with which the dispatcher has let the job run, or null. Its lock guards this field. */
    @Nullable
    CrashRisk admittedAs;

    private final AtomicBoolean isStopping;

    // The monitor of the job's run guards these, until the dispatcher has taken the outcome.
    private Stage stage = Stage.UNSTARTED;
    private @Nullable Outcome outcome;

    /** Set when the task's hook begins. */
    private volatile @Nullable Outcome rejection;

    private volatile @Nullable String resultError;
    private volatile @Nullable Json result;
    private volatile @Nullable Json progress;
    private volatile @Nullable JobBatch batch;
    private volatile boolean cancelled;
    private volatile boolean hasShownCancellation;
    private volatile boolean mustStop;
    private volatile boolean hasShownStop;
    private volatile boolean hasWarned;

    /** How far the job has got in this delivery, which decides how it is given back. */
    private enum Stage {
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

    ClaimedJob(Claim claim, Event event, Tries tries, AtomicBoolean isStopping) {
        this.claim = claim;
        this.event = event;
        this.tries = tries;
        this.isStopping = isStopping;
    }

    @Override
    public Event event() {
        return event;
    }

    @Override
    public boolean isLastDelivery() {
        return tries.isLast();
    }

    @Override
    public @Nullable String reason() {
        Outcome dead = rejection;
        return dead == null ? null : dead.reason();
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
        if (cancelled) {
            hasShownCancellation = true;
            return true;
        }
        if (mustStop) {
            hasShownStop = true;
            return true;
        }
        return false;
    }

    /** Lets {@link #isCancelled} also tell the handler of a time limit, a lost lease or the end of the shutdown timeout. */
    void markMustStop() {
        mustStop = true;
    }

    boolean hasShownStop() {
        return hasShownStop;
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
        return isStopping.get();
    }

    void markCancelled() {
        cancelled = true;
    }

    /** Call this before each call of the handler. A batch that has failed is handled again, and must not keep its earlier results. */
    void markStarted() {
        if (stage != Stage.UNSTARTED) {
            result = null;
            resultError = null;
        }
        stage = Stage.STARTED;
    }

    void markInterrupted() {
        stage = Stage.INTERRUPTED;
    }

    void markRejected(Outcome why) {
        rejection = why;
    }

    @Nullable
    Outcome rejection() {
        return rejection;
    }

    /** Returns the outcome that gives the job back. It counts only if a shutdown has stopped the last try, as a crash would. */
    Outcome givenBack() {
        if (stage == Stage.INTERRUPTED && tries.isLast()) {
            return tries.afterFailure(Outcome.of(Outcome.Kind.RETRY, Outcome.STOPPED_IN_LAST_TRY));
        }
        return Outcome.of(stage == Stage.UNSTARTED ? Outcome.Kind.UNSTARTED : Outcome.Kind.RETURN, "");
    }

    void end(Outcome how) {
        // A return without a reason would erase the one that the job came with.
        outcome = how.goesBack() && how.reason().isEmpty() ? how.withReason(tries.lastReason()) : how;
        if (progress != null) {
            progress = null;
        }
    }

    boolean hasEnded() {
        return outcome != null;
    }

    /** Call this and the next two only after the job has ended. */
    Outcome outcome() {
        return Objects.requireNonNull(outcome);
    }

    @Nullable
    String resultError() {
        return outcome().isDone() ? resultError : null;
    }

    @Nullable
    Json result() {
        return outcome().isDone() ? result : null;
    }

    @Nullable
    Json progress() {
        return progress;
    }
}
