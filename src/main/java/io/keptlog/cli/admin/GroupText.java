// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.Table;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.domain.claims.JobState;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Groups and plain consumers as text. */
final class GroupText {
    static final Table LIST = new Table(
            "TOPIC", "NAME", "KIND", "LAG", "OLDEST", "CLAIMS", "RETRYING", "DEAD LETTERS", "BLOCKED", "STATE");
    private static final Table PARTITIONS =
            new Table("PARTITION", "STORED OFFSET", "LAG", "OLDEST", "CLAIMS", "RETRYING", "DEAD LETTERS", "BLOCKED");
    private static final Table BLOCKED = new Table("MESSAGE", "KEY", "DELIVERIES", "REASON", "ID");
    static final Table JOBS = new Table("MESSAGE", "STATE", "KEY", "DELIVERIES", "DUE", "REASON", "TASK", "ID");
    static final Table LETTERS = JOBS.with("SOURCE");
    private static final Table KEYS = new Table("MESSAGE", "KEY", "WAITING");
    /** The table of partitions shows these states. The others are counted in a line below it. */
    private static final Set<JobState> IN_THE_TABLE = Set.of(JobState.RUNNING, JobState.RETRYING);

    private static final String NONE = "-";
    private static final int KEY_SHOWN_CHARS = 60;

    private GroupText() {}

    static List<String> listed(JsonNode one) {
        List<String> row = new ArrayList<>(List.of(
                safe(one.path("stream_name")) + "/" + safe(one.path("topic_name")),
                safe(one.path("name")),
                safe(one.path("kind"))));
        row.addAll(counts(one));
        row.add(state(one));
        return row;
    }

    static List<String> job(JsonNode one) {
        return List.of(
                message(one),
                safe(one.path("state")),
                key(one),
                safe(one.path("delivery_count")),
                safe(one.path("due")),
                safe(reason(one)),
                safe(one.path("task")),
                safe(one.path("message_id")));
    }

    static List<String> letter(JsonNode one) {
        List<String> row = new ArrayList<>(job(one));
        row.add(safe(one.path("source_queue")));
        return row;
    }

    /** Nothing, unless the job is a task with an id. */
    static String task(JsonNode job) {
        if (!job.has("task_id")) {
            return "";
        }
        return "\n" + message(job) + " is the task " + safe(job.path("task")) + " with the ID "
                + safe(job.path("task_id")) + "\n"
                + (job.has("task_args") ? "    args: " + safe(job.path("task_args")) + "\n" : "")
                + (job.has("task_kwargs") ? "    kwargs: " + safe(job.path("task_kwargs")) + "\n" : "");
    }

    /** A dead letter has the reason of its source in a header. */
    private static JsonNode reason(JsonNode job) {
        return job.hasNonNull("reason") ? job.path("reason") : job.at("/headers/keptlog-reason");
    }

    static boolean hasOutlivedLease(JsonNode job) {
        return job.path(job.hasNonNull("reason") ? "lease_expired" : "source_lease_expired")
                .asBoolean(false);
    }

    /** A detail is indented, so that its lines cannot pass for those of another job. */
    static String failure(JsonNode job, JsonNode failure) {
        String detail = failure.path("detail").asString("").replace("\r\n", "\n");
        return "\n" + message(job) + " failed at " + safe(failure.path("time")) + ": " + safe(failure.path("reason"))
                + "\n" + Terminal.escaped(detail).indent(4);
    }

    private static List<String> counts(JsonNode one) {
        return List.of(
                safe(one.path("lag_messages")),
                one.path("lag_messages").asLong(0) == 0
                        ? NONE
                        : Output.duration(Math.round(one.path("lag_seconds").asDouble(0) * 1000)),
                safe(one.path("open_claims")),
                safe(one.path("retrying")),
                safe(one.path("dead_letters")),
                safe(one.path("blocked")));
    }

    static String state(JsonNode one) {
        var words = new StringJoiner("; ").setEmptyValue("ok");
        if (one.hasNonNull("paused_until")) {
            words.add("paused until " + safe(one.path("paused_until")));
        }
        if (one.path("at_limit").asBoolean(false)) {
            words.add("at its limit");
        }
        one.path("attention").forEach(finding -> words.add(safe(finding.path("text"))));
        return words.toString();
    }

    static void warnIfIncomplete(Iterable<JsonNode> all) {
        for (JsonNode one : all) {
            if (!one.path("complete").asBoolean(true)) {
                Output.warn("a partition did not answer in time, so the counts may be too low.");
                return;
            }
        }
    }

    static String details(String topic, JsonNode group) {
        var text = new StringJoiner("\n");
        text.add("Group " + safe(group.path("name")) + " (ID "
                + group.path("id").asString() + ") of " + topic + ": " + state(group));
        if (group.hasNonNull("pause_reason")) {
            text.add("It has paused itself: " + safe(group.path("pause_reason")));
        }
        text.add(options(group));
        List<JsonNode> rows = new ArrayList<>(group.path("partitions").values());
        if (rows.size() > 1) {
            rows.add(group);
        }
        text.add("").add(PARTITIONS.text(rows, GroupText::partition));
        for (JsonNode one : group.path("partitions")) {
            if (one.hasNonNull("hindrance")) {
                text.add("Partition " + safe(one.path("partition_id")) + ": " + safe(one.path("hindrance")));
            }
        }
        String parked = Stream.of(JobState.values())
                .filter(state -> !IN_THE_TABLE.contains(state)
                        && group.path(state.countMember()).asLong(0) > 0)
                .map(state -> safe(group.path(state.countMember())) + " " + state.wireName())
                .collect(Collectors.joining(", "));
        if (!parked.isEmpty()) {
            text.add("\nJobs: " + parked + ". 'keptlog group jobs --state STATE' lists them.");
        }
        if (!group.path("blocked_messages").isEmpty()) {
            text.add("\nBlocked messages; give an ID to 'keptlog group retry' or 'keptlog group skip':")
                    .add(BLOCKED.text(
                            group.path("blocked_messages"),
                            one -> List.of(
                                    message(one),
                                    key(one),
                                    safe(one.path("delivery_count")),
                                    safe(one.path("reason")),
                                    safe(one.path("message_id")))));
        }
        addKeys(text, "Keys behind which most messages wait:", group.path("blocking_keys"));
        addKeys(text, "Keys at their limit:", group.path("limited_keys"));
        return text.toString();
    }

    private static void addKeys(StringJoiner text, String heading, JsonNode keys) {
        if (!keys.isEmpty()) {
            text.add("\n" + heading)
                    .add(KEYS.text(keys, one -> List.of(message(one), key(one), safe(one.path("waiting")))));
        }
    }

    static String options(JsonNode group) {
        return "Options: "
                + group.path("options")
                        .propertyStream()
                        .map(option ->
                                option.getKey() + "=" + safe(option.getValue().path("value")))
                        .collect(Collectors.joining(" "));
    }

    private static List<String> partition(JsonNode one) {
        return Stream.concat(
                        Stream.of(one.path("partition_id").asString("all"), safe(one.path("stored_offset"))),
                        counts(one).stream())
                .toList();
    }

    static String message(JsonNode one) {
        return safe(one.path("partition_id")) + "/" + safe(one.path("offset"));
    }

    static String key(JsonNode one) {
        JsonNode key = one.path("key");
        String text = key.isObject() ? "base64:" + safe(key.path("base64")) : safe(key);
        return text.codePointCount(0, text.length()) <= KEY_SHOWN_CHARS
                ? text
                : text.substring(0, text.offsetByCodePoints(0, KEY_SHOWN_CHARS)) + "...";
    }

    /** Senders choose keys, and workers reasons, so each stays in its line and cannot control the terminal. */
    static String safe(JsonNode value) {
        String text = value.isNull() ? "" : value.asString("");
        return text.isEmpty() ? NONE : Terminal.oneLine(text);
    }
}
