// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.headers;

import io.keptlog.domain.QuorumPolicy;
import io.keptlog.service.ChangeWarnings;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Collection;
import java.util.List;
import java.util.Locale;

/**
 * Every warning of a reply, except those of a {@link QuorumPolicy}. An entry here is all that a new warning needs: it then appears in
 * docs/reference/warnings.md. Its code is its name in lower case, so never rename one.
 *
 * <p>Each warning is a {@link ReplyHeader#WARNING} of its own: {@code code; reason="A sentence."}. That is a list member of RFC 9651, so
 * warnings can still be told apart when a client joins them with commas.
 */
public enum Warning {
    IGNORED(
            "A member, query parameter or header had no effect. The reason names it. For `replication_factor`, it also says how many"
                    + " copies the topic has."),
    SHORT_EXPIRY(
            "`message_expiry` or a token's `expiry` is less than a second, or `message_expiry` has no unit and is less than an"
                    + " hour. Iggy's routes read a number without a unit as microseconds."),
    NUMERIC_NAME(
            "A stream, topic, group or user got a name of digits through one of Iggy's routes. Paths and commands read it as an ID."),
    SENDERS_STOPPED(
            "A user was deactivated or restricted, and inboxes, schedules or dead letters were sent with that user's"
                    + " permissions. The reason names the first few, and `GET /attention` lists them."),
    CONSUMERS_UNPROTECTED(
            "Partitions are added to a topic with retention, which does not wait there for a consumer until it has stored an"
                    + " offset. The reason names the first few, and `GET …/retention` lists them all afterwards."),
    DEAD_LETTER_QUEUE_NOT_NAMED(
            "The `dead_letter_topic` of a queue has a queue that is not its `dead_letter_queue`. That one gets only notices, so"
                    + " deleting a message there does not end its job."),
    QUEUES_SHARE_TOPIC(
            "A queue was put on a topic that has another one. Each of them also gets what is sent to the other."),

    // Schedules
    RUNS_CAN_OVERLAP(
            "A schedule has a `key`, but its topic has a standard queue or a group with `order=none`. Its jobs can run side by side there, unless you set `max_in_flight_per_key=1`."),
    ORDERED_BY_DEFAULT(
            "A group got `fair`, or a `max_in_flight_per_key` above 1, but it has the order `key` by default, so each key's jobs run one at a time. Set `order` to the value that you mean."),
    UNEVEN_STEP(
            "A step in a schedule's `cron` does not divide its hour, day, week, month or year, so it is no fixed interval. `*/45 * * * *` runs at the minutes 0 and 45. Use `every` instead."),

    // The cluster
    BOOKIES_OUTDATED(
            "The broker cannot reach ZooKeeper, so `GET /bookies` shows what it knew last. The reason says how old that list is."),

    // Sending
    NOT_JSON(
            "Some lines of events are plain text, although their content type promises JSON. Each was stored whole, as text."),
    CSV_LINE_BREAK(
            "A body with `split=lines` looks like CSV with a line break in a quoted cell, so one record became several"
                    + " events. `split=csv` keeps records whole."),

    // Reading
    ONLY_PARTITION_0("The poll has no `partition_id`, so it reads only partition 0, although the topic has several."),
    TIMESTAMP_UNIT(
            "The timestamp of a poll looks like seconds, milliseconds or nanoseconds, but is read as microseconds."),
    OFFSET_NOT_STORED(
            "The client closed its side of the connection while its poll waited, so `auto_commit` stored nothing."),

    // Claims and jobs
    NOT_CLAIMED("The client closed its side of the connection while its claim waited, so nothing was claimed."),
    HEADER_TOO_LONG(
            "The key or the content type of a claimed message has more than 1 KiB, so its header was left out. Claim as JSON to"
                    + " get it."),
    REASON_CUT(
            "The reason of a release has more than 255 bytes, or a `result_error` more than 1 KiB. Only its beginning was kept."),
    DETAIL_CUT("The detail of a release has more than 8 KiB. Only its beginning and its end were kept."),
    DETAIL_NOT_KEPT(
            "The messages were released, but their detail was not kept: the disk is nearly full, or the release has no `offsets` and"
                    + " this server does not remember the claim."),
    RESULT_NOT_KEPT(
            "The jobs are done, but their results were not kept: a result is too large or too deep, the disk is full, or the result log is damaged. The reason says which."),
    PROGRESS_NOT_KEPT(
            "The lease was extended, but some progress was not kept: it has more than 1 KiB, its message is not part of the claim, or the group's memory for progress is full."),
    JOBS_HELD(
            "A retry chose held jobs, which cannot pass the earlier job of their key. Retry or skip that one, and they follow. A last job follows the open jobs of its batch."),
    GROUP_PAUSED("Jobs were retried in a paused group. They come when the group is resumed.");

    /** Together they stay well below the 4 KiB that nginx allows for the head of a response. */
    private static final int WARNINGS_MAX = 8;

    private static final int REASON_MAX_CHARS = 256;

    private final String description;

    /** @param description for the reference, in Markdown */
    Warning(String description) {
        this.description = description;
    }

    public String code() {
        return name().toLowerCase(Locale.ROOT);
    }

    public String description() {
        return description;
    }

    /**
     * Adds this warning, unless the reply has the same one or is full of them.
     *
     * @param reason may contain a client's text; what a header cannot carry becomes a question mark
     */
    public void add(HttpServletResponse response, String reason) {
        Collection<String> present = response.getHeaders(ReplyHeader.WARNING.wireName());
        if (present.size() >= WARNINGS_MAX) {
            return;
        }
        var text = new StringBuilder(code()).append("; reason=\"");
        reason.chars().limit(REASON_MAX_CHARS).forEach(c -> {
            text.append(c < ' ' || c > '~' || c == '"' || c == '\\' ? '?' : (char) c);
        });
        String warning = text.append('"').toString();
        if (!present.contains(warning)) {
            ReplyHeader.WARNING.add(response, warning);
        }
    }

    public static void addEach(HttpServletResponse response, List<ChangeWarnings.Notice> notices) {
        notices.forEach(notice -> valueOf(notice.code().name()).add(response, notice.text()));
    }

    /** Adds warnings about a stream's quorums. They have only a code, because clients compare the whole header. */
    public static void addAll(HttpServletResponse response, List<QuorumPolicy.Warning> warnings) {
        warnings.forEach(warning -> ReplyHeader.WARNING.add(response, warning.code()));
    }
}
