// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.send.ProduceService.Route;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Builds the message that a schedule sends. */
final class JobMessage {
    private static final String SCHEDULE = "keptlog-schedule";
    private static final String SCHEDULED_FOR = "keptlog-scheduled-for";

    private JobMessage() {}

    /**
     * Returns how a job is appended. It is always synced, whatever the topic's durability is, because it also stores
     * the schedule's last time.
     */
    static Route route(TopicEntry topic, PartitionSpec partition) {
        return new Route(
                partition,
                topic.options().durability(),
                Durability.PERSISTED,
                topic.options().storedCompression());
    }

    /**
     * @param usesBegunJobs whether the format {@code BEGUN_JOBS} is in use. An expiry then counts from
     *     {@code timeMillis}, and a unique job needs no key
     */
    static MessageBatch of(
            TopicEntry topic, ScheduleEntry schedule, long timeMillis, long nowMillis, boolean usesBegunJobs) {
        JobOptions options = schedule.settings().jobOptions(schedule.name());
        byte[] payload = schedule.settings().payload().getBytes(UTF_8);
        UUID id = TimedIds.next(Instant.ofEpochMilli(nowMillis), topic.id());
        try (var batch = new BatchBuilder(BufferPool.UNPOOLED, payload.length)) {
            EventAttributes attributes = attributes(schedule.name(), schedule.settings(), timeMillis);
            batch.attributes(
                    usesBegunJobs
                            ? attributes.withJobOptions(options.meantFor(timeMillis))
                            : attributes.withJobOptions(options).keyedByName());
            batch.begin();
            batch.payload(payload, 0, payload.length);
            batch.end(
                    id.getMostSignificantBits(),
                    id.getLeastSignificantBits(),
                    TimeUnit.MILLISECONDS.toMicros(nowMillis));
            return batch.build().copy();
        }
    }

    static EventAttributes attributes(String name, Settings settings, long timeMillis) {
        var headers = new ArrayList<Header>();
        headers.add(header(SCHEDULE, name));
        headers.add(header(SCHEDULED_FOR, formatTime(settings, timeMillis)));
        String task = settings.task();
        if (task != null) {
            headers.add(TaskName.header(task));
        }
        settings.headers().forEach((key, value) -> headers.add(header(key, value)));
        String key = settings.key();
        return new EventAttributes(key == null ? null : key.getBytes(UTF_8), contentType(settings), headers);
    }

    /**
     * Formats a time in ISO 8601 with the offset of the schedule's zone, so that a worker can read the local date from
     * it.
     */
    static String formatTime(Settings settings, long timeMillis) {
        Instant time = Instant.ofEpochMilli(timeMillis);
        return DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(
                time.atOffset(TimeZones.rules(settings.zone()).getOffset(time)));
    }

    /**
     * Reads a stored job's scheduled time, with the offset that its zone had when the job was made. Returns null if the
     * message has no such header.
     */
    static @Nullable OffsetDateTime scheduledFor(RecordReader message) {
        return message.attributes().headers().stream()
                .filter(header -> new String(header.name(), UTF_8).equals(SCHEDULED_FOR))
                .map(header -> OffsetDateTime.parse(new String(header.value(), UTF_8)))
                .findFirst()
                .orElse(null);
    }

    private static Header header(String name, String value) {
        return new Header(name.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    private static String contentType(Settings settings) {
        String given = settings.contentType();
        return given != null ? given : isJson(settings.payload()) ? "application/json" : "text/plain";
    }

    private static boolean isJson(String text) {
        try {
            return !JsonMapper.shared().readTree(text).isMissingNode();
        } catch (JacksonException notJson) {
            return false;
        }
    }
}
