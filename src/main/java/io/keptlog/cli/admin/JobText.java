// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static io.keptlog.cli.admin.GroupText.safe;

import io.keptlog.cli.terminal.Table;
import io.keptlog.client.internal.JsonText;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobWait;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.StringNode;

/** What has become of jobs, in words. */
final class JobText {
    static final Table FINISHED = new Table("MESSAGE", "STATE", "KEY", "DELIVERIES", "ENDED", "USER", "TASK", "ID");

    private JobText() {}

    static List<String> finished(JsonNode job) {
        return List.of(
                GroupText.message(job),
                safe(job.path("state")),
                GroupText.key(job),
                safe(job.path("delivery_count")),
                safe(job.path("ended")),
                safe(job.path("user")),
                safe(job.path("task")),
                safe(job.path("message_id")));
    }

    /** Tells the way of one job of a search, from its send to its present state. */
    static String story(JsonNode job) {
        String owner = job.has("queue")
                ? "Queue " + safe(job.path("queue")) + " of " + safe(job.path("stream"))
                : "Group " + safe(job.path("group")) + " of " + safe(job.path("stream")) + "/"
                        + safe(job.path("topic"));
        return story(owner, job);
    }

    /** @param owner names the job's group or queue */
    static String story(String owner, JsonNode job) {
        var lines = new StringJoiner("\n  ")
                .add(owner + ", message " + GroupText.message(job) + ": "
                        + safe(job.path("state")).replace('_', ' '));
        if (job.has("task")) {
            lines.add("It is the task " + safe(job.path("task")) + ".");
        }
        if (job.has("time")) {
            JsonNode origin =
                    job.has("source_queue") ? job.path("source_queue") : job.at("/headers/keptlog-origin-group");
            lines.add((origin.isMissingNode()
                            ? "It was sent at "
                            : "It came as a dead letter from " + safe(origin) + " at ")
                    + safe(job.path("time")) + ".");
        }
        for (JsonNode failure : job.path("failures").valueStream().toList().reversed()) {
            lines.add("It failed at " + safe(failure.path("time"))
                    + (failure.hasNonNull("reason") ? ": " + safe(failure.path("reason")) : "."));
        }
        lines.add(state(job));
        if (job.has("batch")) {
            JsonNode batch = job.path("batch");
            lines.add("It is the last job of a batch, whose other jobs are: " + batch.path("done") + " done, "
                    + batch.path("failed") + " failed, " + batch.path("open") + " open.");
        }
        if (job.has("open_in_batch")) {
            lines.add("The first open ones are: " + others(job, "open_in_batch") + ".");
        }
        if (job.has("failed_in_batch")) {
            lines.add("The first failed ones are: " + others(job, "failed_in_batch") + ".");
        }
        if (job.has("last_job")) {
            lines.add("It is in the batch of the last job " + other(job, job.path("last_job")) + ".");
        }
        if (job.has("started")) {
            lines.add("It started at " + safe(job.path("started")) + ".");
        }
        if (job.has("progress")) {
            lines.add("Its progress is: " + json(job.path("progress")));
        }
        if (job.path("cancelled").asBoolean(false)) {
            lines.add("It is cancelled, so it ends when its worker stops or finishes it.");
        }
        if (job.has("result")) {
            lines.add("Its result is: " + json(job.path("result")));
        } else if (job.has("result_error")) {
            lines.add("Its result could not be stored: " + json(job.path("result_error")));
        } else if (job.path("result_gone").asBoolean(false)) {
            lines.add("If it had a result, that has expired or was dropped.");
        }
        if (job.has("reason")) {
            lines.add((isPutOff(job) ? "It was put off with the reason: " : "The reason of its last failure is: ")
                    + safe(job.path("reason")));
        }
        if (job.path("delivery_count").asLong(0) > 0) {
            lines.add("Its count of deliveries is " + job.path("delivery_count") + ".");
        }
        return lines.toString();
    }

    private static String json(JsonNode value) {
        return safe(StringNode.valueOf(JsonText.of(value)));
    }

    /** Names another job of this job's partition. */
    private static String other(JsonNode job, JsonNode offset) {
        return job.path("partition_id") + "/" + offset;
    }

    private static String others(JsonNode job, String member) {
        return job.path(member).valueStream().map(offset -> other(job, offset)).collect(Collectors.joining(", "));
    }

    private static boolean isPutOff(JsonNode job) {
        return job.path("waits_for").asString("").equals(JobWait.Cause.PUT_OFF.wireName());
    }

    private static String ready(JsonNode job) {
        if (job.has("waits_behind")) {
            return "It waits behind the job " + other(job, job.path("waits_behind")) + ", which must run first.";
        }
        return job.path("waits_for").asString("").equals(JobWait.Cause.KEY_LIMIT.wireName())
                ? "It waits because its key is at its limit."
                : "It waits for a worker, unless its group is paused or at a limit.";
    }

    private static String held(JsonNode job) {
        if (job.at("/batch/open").asInt(0) == 0) {
            return "It waits behind an earlier job of its key or name, which is dead or retrying.";
        }
        return job.has("held_by")
                ? "It waits for its batch, which the dead letter " + job.path("partition_id") + "/"
                        + job.path("held_by") + " holds up."
                : "It waits for its batch.";
    }

    private static String skipped(JsonNode job, String when) {
        return switch (job.path("skip_reason").asString("")) {
            case "gave_way" ->
                job.has("gave_way_to")
                        ? "It gave way to the job " + job.path("partition_id") + "/" + job.path("gave_way_to")
                                + ", which has the same name."
                        : "It gave way to another job of the same name.";
            case "expired" -> "It expired before it began.";
            default -> "It was skipped or cancelled" + when;
        };
    }

    private static String state(JsonNode job) {
        String name = job.path("state").asString();
        String worker = job.has("user") ? "A worker of the user " + safe(job.path("user")) : "A worker";
        String when = job.has("ended") ? " at " + safe(job.path("ended")) + "." : ".";
        return JobState.parse(name)
                .map(state -> switch (state) {
                    case RUNNING -> worker + " is running it.";
                    case RETRYING -> "It runs again at " + safe(job.path("due")) + ".";
                    case SCHEDULED -> "It is due at " + safe(job.path("due")) + ".";
                    case HELD -> held(job);
                    case DEAD -> "It is a dead letter, and waits until somebody retries or skips it.";
                    case READY -> ready(job);
                })
                .orElseGet(() -> switch (JobEnd.parse(name).orElse(JobEnd.FINISHED)) {
                    case DONE -> worker + " acknowledged it" + when;
                    case SKIPPED -> skipped(job, when);
                    case DISCARDED -> "It was purged, or deleted in its dead letter queue" + when;
                    case HANDED_OVER -> "It was handed over to another queue" + when;
                    case LOST -> "The group has lost it, usually because its message was deleted or damaged first.";
                    case FINISHED -> "The group is finished with it, but has no record of the cause.";
                });
    }
}
