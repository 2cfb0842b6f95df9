// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.JsonText;
import java.time.Instant;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * What has become of a job, at the time of the request. Exactly one of {@link #state} and {@link #ending} is not null.
 */
public final class JobReport {

    /**
     * A failed delivery, as its worker has described it.
     *
     * @param time when the worker released the job
     * @param reason null if the worker gave none
     * @param detail such as a stack trace
     */
    public record Failure(Instant time, @Nullable String reason, String detail) {}

    /**
     * Counts the other jobs of a last job's batch.
     *
     * @param failed the jobs that are dead letters, or have ended without being done
     */
    public record BatchCounts(int done, int failed, int open) {}

    private final JsonNode json;
    private final String topic;
    private final String group;
    private final @Nullable Event event;

    JobReport(JsonNode json, String topic, String group) {
        this(json, topic, group, json.has("time") ? new Event(json) : null);
    }

    JobReport(JsonNode json, String topic, String group, @Nullable Event event) {
        this.topic = topic;
        this.group = group;
        this.event = event;
        this.json = json.asObject().without("base64");
    }

    /** The topic that has the job's message. */
    public String topic() {
        return topic;
    }

    /** The group whose job it is. */
    public String group() {
        return group;
    }

    /** The partition of the job's message. */
    public int partition() {
        return json.path("partition_id").asInt();
    }

    /** The offset of the job's message. */
    public long offset() {
        return json.path("offset").asLong();
    }

    /** The id of the job's message, or null if the message is gone and the job has no result. */
    @Nullable
    UUID messageId() {
        String id = json.path("message_id").stringValue(null);
        if (id != null) {
            return UUID.fromString(id);
        }
        return event == null ? null : event.messageId();
    }

    /** The job's message, or null if the message is gone. */
    public @Nullable Event event() {
        return event;
    }

    /** Why the job is not finished, or null if it is finished. */
    public Job.@Nullable State state() {
        return Stream.of(Job.State.values())
                .filter(one -> one.wireName().equals(stateName()))
                .findAny()
                .orElse(null);
    }

    /** How the job has ended, or null if it is not finished. */
    public @Nullable JobEnding ending() {
        return state() != null
                ? null
                : Stream.of(JobEnding.values())
                        .filter(one -> one.wireName().equals(stateName()))
                        .findAny()
                        .orElse(JobEnding.FINISHED);
    }

    private String stateName() {
        return json.path("state").asString();
    }

    /** When the job ended. It is null for an unfinished job, and if the server no longer has this detail. */
    public @Nullable Instant ended() {
        return Event.time(json, "ended");
    }

    /** When a retrying or scheduled job comes. */
    public @Nullable Instant due() {
        return Event.time(json, "due");
    }

    /** How often the job was delivered. It is empty for a finished job if the server no longer has this detail. */
    public OptionalInt deliveries() {
        return json.has("delivery_count")
                ? OptionalInt.of(json.path("delivery_count").asInt())
                : OptionalInt.empty();
    }

    /** The user of the worker that has the job or has acknowledged it, or null if that is not known. */
    public @Nullable String user() {
        return json.path("user").stringValue(null);
    }

    /** Why the last delivery of an unfinished job failed. */
    public @Nullable String reason() {
        return json.path("reason").stringValue(null);
    }

    /**
     * The failures whose details the server still has, beginning with the newest. A list of finished jobs leaves them
     * out.
     */
    public List<Failure> failures() {
        return json.path("failures")
                .valueStream()
                .map(one -> new Failure(
                        Instant.parse(one.path("time").asString()),
                        one.path("reason").stringValue(null),
                        one.path("detail").asString()))
                .toList();
    }

    /** The name of the job's task, also if Celery or Laravel has sent it. It is null if the job has none, or if its message is gone and it has no result. */
    public @Nullable String task() {
        return json.path("task").stringValue(null);
    }

    /** When the worker got a running job. */
    public @Nullable Instant started() {
        return Event.time(json, "started");
    }

    /** The newest progress of a running job as JSON, or null if its worker has reported none. */
    public @Nullable String progressJson() {
        return json.has("progress") ? JsonText.of(json.path("progress")) : null;
    }

    /** Whether a running job is cancelled. It is not handed out again, but its worker may still finish it. */
    public boolean isCancelled() {
        return json.path("cancelled").asBoolean(false);
    }

    /**
     * The result of a job that is done, as JSON with all its digits. It is null if the job has no result, or if that
     * {@linkplain #isResultGone is gone}. Lists and searches leave results out, so ask {@link Admin#job} or {@code awaitJob}.
     */
    public @Nullable String resultJson() {
        return json.has("result") ? JsonText.of(json.path("result")) : null;
    }

    /** Whether the job is done, and may have had a result that has expired, was dropped or could not be stored. */
    public boolean isResultGone() {
        return json.path("result_gone").asBoolean(false) || resultError() != null;
    }

    /** Why the result of a job that is done could not be stored, or null. It lasts as long as a result would. */
    public @Nullable String resultError() {
        return json.path("result_error").stringValue(null);
    }

    /** Why the server itself has skipped the job, which is {@code gave_way} or {@code expired}. It is null for any other job. */
    public @Nullable String skipReason() {
        return json.path("skip_reason").stringValue(null);
    }

    /** The offset of the job of the same name and partition to which this job gave way, while the server knows it. */
    public OptionalLong gaveWayTo() {
        return json.has("gave_way_to")
                ? OptionalLong.of(json.path("gave_way_to").asLong())
                : OptionalLong.empty();
    }

    /** The message id of the job to which this job gave way, or null if there is none or the server no longer knows it. */
    public @Nullable UUID gaveWayToId() {
        String id = json.path("gave_way_to_id").stringValue(null);
        return id == null ? null : UUID.fromString(id);
    }

    /** How the other jobs of a last job's batch stand. It is null for other jobs, in lists, and once the group has forgotten their ends. */
    public @Nullable BatchCounts batch() {
        JsonNode batch = json.path("batch");
        return batch.isMissingNode()
                ? null
                : new BatchCounts(
                        batch.path("done").asInt(),
                        batch.path("failed").asInt(),
                        batch.path("open").asInt());
    }

    @Override
    public String toString() {
        return "JobReport[topic=" + topic + " group=" + group + " partition=" + partition() + " offset=" + offset()
                + " state=" + stateName() + "]";
    }
}
