// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonRawValue;
import io.keptlog.client.JobReport;
import io.keptlog.client.internal.JsonText;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;

/**
 * A job at one moment. A member that does not apply is null. Jackson can write a status, but leaves out its arguments
 * and failures, which may have secrets.
 *
 * @param <R> the type of its result
 */
public final class JobStatus<R> {
    private static final String GAVE_WAY = "gave_way";

    private final JsonNode json;
    private final UUID id;
    private final TaskCodec codec;
    private final JavaType resultType;

    /** @param askedId stands in for the id of a job whose message is gone */
    JobStatus(JsonNode json, @Nullable UUID askedId, TaskCodec codec, JavaType resultType) {
        this.json = json;
        this.id = Objects.requireNonNullElse(JobAddress.idOf(json), askedId == null ? JobAddress.NO_ID : askedId);
        this.codec = codec;
        this.resultType = resultType;
    }

    @JsonProperty
    public UUID id() {
        return id;
    }

    @JsonProperty
    public JobState state() {
        return JobState.of(json);
    }

    /** Whether the job will not run again by itself, so that its result need not be awaited. */
    @JsonProperty("ended")
    public boolean hasEnded() {
        return state().hasEnded();
    }

    /** The name of the job's task. */
    @JsonProperty
    public @Nullable String task() {
        return json.path("task").stringValue(null);
    }

    @JsonProperty
    public @Nullable String key() {
        return json.path("key").stringValue(null);
    }

    /** The payload that the job was sent with, or null if retention has deleted it. */
    public @Nullable String argumentsJson() {
        if (json.has("base64")) {
            return new String(Base64.getDecoder().decode(json.path("base64").asString()), UTF_8);
        }
        return json.has("data")
                ? json.path("data").toString()
                : json.path("text").stringValue(null);
    }

    /** Reads {@link #argumentsJson} as a task, or as any other type. */
    public <T> @Nullable T arguments(Class<T> type) {
        return codec.read(argumentsJson(), codec.typeOf(type));
    }

    /** How many tries have begun. It is 0 if the server no longer knows. */
    @JsonProperty
    public int deliveryCount() {
        return json.path("delivery_count").asInt(0);
    }

    /** The newest value that a running job has reported. */
    @JsonProperty("progress")
    @JsonRawValue
    public @Nullable String progressJson() {
        return rawJson("progress");
    }

    public <P> @Nullable P progress(Class<P> type) {
        return codec.read(progressJson(), codec.typeOf(type));
    }

    /** Whether a running job has been cancelled. It is skipped once its handler has stopped. */
    @JsonProperty
    public boolean isCancelled() {
        return json.path("cancelled").asBoolean(false);
    }

    /** Why the server has skipped the job, which is {@code gave_way} or {@code expired}. A cancelled job has none. */
    @JsonProperty
    public @Nullable String skipReason() {
        return json.path("skip_reason").stringValue(null);
    }

    /** The id of the job that runs instead of one that has given way, while the server knows it. */
    @JsonProperty
    public @Nullable UUID gaveWayTo() {
        String other = json.path("gave_way_to_id").stringValue(null);
        return other == null ? null : UUID.fromString(other);
    }

    /** For the last job of a batch, how the other jobs stand. */
    @JsonProperty
    public JobReport.@Nullable BatchCounts batch() {
        JsonNode batch = json.path("batch");
        return batch.isMissingNode()
                ? null
                : new JobReport.BatchCounts(
                        batch.path("done").asInt(),
                        batch.path("failed").asInt(),
                        batch.path("open").asInt());
    }

    /**
     * The result of a job that is done, unless it {@linkplain #isResultGone is gone}.
     *
     * @throws ResultGoneException if the stored result does not fit the type
     */
    public @Nullable R result() {
        try {
            return codec.read(resultJson(), resultType);
        } catch (JacksonException e) {
            throw new ResultGoneException(
                    "The job " + id + " is done, but its result does not fit " + resultType.toCanonical() + ". "
                            + e.getOriginalMessage(),
                    e);
        }
    }

    @JsonProperty("result")
    @JsonRawValue
    public @Nullable String resultJson() {
        return rawJson("result");
    }

    /** Whether the job has finished, but its result has expired, was lost or could not be kept. */
    @JsonProperty
    public boolean isResultGone() {
        return json.path("result_gone").asBoolean(false) || resultError() != null || hasUnknownOutcome();
    }

    /** Why the result could not be kept, for example because it is too large. */
    @JsonProperty
    public @Nullable String resultError() {
        return json.path("result_error").stringValue(null);
    }

    /** Why the last try has failed. */
    @JsonProperty
    public @Nullable String reason() {
        return json.path("reason").stringValue(null);
    }

    /** The last ten failed tries, beginning with the newest. */
    public List<JobReport.Failure> failures() {
        return json.path("failures")
                .valueStream()
                .map(one -> new JobReport.Failure(
                        Instant.parse(one.path("time").asString()),
                        one.path("reason").stringValue(null),
                        one.path("detail").asString("")))
                .toList();
    }

    @JsonProperty
    public @Nullable Instant sentAt() {
        return time(json, "time");
    }

    /** When a scheduled or retrying job becomes due. */
    @JsonProperty
    public @Nullable Instant dueAt() {
        return time(json, "due");
    }

    @JsonProperty
    public @Nullable Instant startedAt() {
        return time(json, "started");
    }

    @JsonProperty
    public @Nullable Instant endedAt() {
        return time(json, "ended");
    }

    static @Nullable Instant time(JsonNode json, String member) {
        return json.hasNonNull(member) ? Instant.parse(json.path(member).asString()) : null;
    }

    private @Nullable String rawJson(String member) {
        return json.has(member) ? JsonText.of(json.path(member)) : null;
    }

    boolean hasGivenWay() {
        return GAVE_WAY.equals(skipReason());
    }

    /** The outcome of a job that gave way is that of its survivor, which the server knows only for a while. */
    private boolean hasUnknownOutcome() {
        return state() == JobState.FINISHED || (hasGivenWay() && gaveWayTo() == null);
    }

    /** Returns the error of a job that has ended without being done. */
    @Nullable
    JobFailedException failure() {
        if (state() == JobState.DONE || hasUnknownOutcome()) {
            return null;
        }
        String why = switch (skipReason()) {
            case GAVE_WAY -> "It gave way to another job of its name.";
            case "expired" -> "It expired before it began.";
            case null, default -> reason();
        };
        return new JobFailedException(id, state(), why, skipReason());
    }

    /** Returns the result of a job that has ended, or throws why it has none. */
    // A task whose handler returns null says so in its type, which NullAway does not follow.
    @SuppressWarnings("NullAway")
    R outcome() {
        if (state() == JobState.DONE && resultType.hasRawClass(Void.class)) {
            return null;
        }
        if (resultError() != null) {
            throw new ResultGoneException(
                    "The job " + id + " is done, but its result could not be kept. " + resultError(), null);
        }
        if (isResultGone()) {
            throw new ResultGoneException("The job " + id + " has finished, but its result is no longer kept.", null);
        }
        JobFailedException failure = failure();
        if (failure != null) {
            throw failure;
        }
        return result();
    }

    @Override
    public String toString() {
        return "JobStatus[id=" + id + " task=" + task() + " state=" + state().wireName() + "]";
    }
}
