// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/** When the server makes the jobs of a task, and their options. Each {@code with} method returns a changed copy. */
public final class Schedule {
    private static final int HOUR_SECONDS = 3_600;

    /** The times and {@code unique}, under the server's names. */
    private final Map<String, Object> members;

    private final SendOptions ofJobs;

    private Schedule(Map<String, Object> members, SendOptions ofJobs) {
        this.members = members;
        this.ofJobs = ofJobs;
    }

    /**
     * Makes a job at each time of the expression, in UTC unless you add {@link #withZone}.
     *
     * @param expression the five fields of Unix such as {@code 0 6 * * MON}, Spring's six such as {@code 0 0 6 * * MON},
     *     or a name such as {@code @daily}
     * @throws IllegalArgumentException for six fields with seconds other than 0, with two restricted day fields, or with
     *     {@code L}, {@code W} or {@code #}
     */
    public static Schedule cron(String expression) {
        return new Schedule(Map.of("cron", SpringCron.toUnix(expression)), SendOptions.none());
    }

    /** Makes a job at each multiple of this time since 1970 in UTC, so an hour means on every hour. */
    public static Schedule every(Duration interval) {
        if (interval.compareTo(Duration.ofSeconds(1)) < 0) {
            throw new IllegalArgumentException("A schedule's interval must be at least 1 s, not " + interval + ".");
        }
        return new Schedule(Map.of("every", SendOptions.wireText(interval)), SendOptions.none());
    }

    /** Sets the time zone of {@link #cron}, which is a region such as {@code Europe/Berlin} or an offset of whole hours. */
    public Schedule withZone(ZoneId zone) {
        if (!members.containsKey("cron")) {
            throw new IllegalArgumentException("Only a schedule with cron has a zone. An interval counts in UTC.");
        }
        return with("zone", nameOf(zone));
    }

    /** The server knows only the names of IANA, whose zones for offsets have the opposite sign. */
    private static String nameOf(ZoneId zone) {
        if (!(zone.normalized() instanceof ZoneOffset offset)) {
            return zone.getId();
        }
        int seconds = offset.getTotalSeconds();
        if (seconds % HOUR_SECONDS != 0) {
            throw new IllegalArgumentException("Name a region such as Asia/Kolkata in place of the zone " + zone + ".");
        }
        return seconds == 0 ? "UTC" : "Etc/GMT" + (seconds > 0 ? "-" : "+") + Math.abs(seconds / HOUR_SECONDS);
    }

    /** Gives each job the schedule's name as its {@linkplain SendOptions#withUnique name}, so runs never overlap. */
    public Schedule withUnique() {
        return with("unique", true);
    }

    /** See {@link SendOptions#withKey}. */
    public Schedule withKey(String key) {
        return new Schedule(members, ofJobs.withKey(key));
    }

    /** See {@link SendOptions#withHeader}. */
    public Schedule withHeader(String name, String value) {
        return new Schedule(members, ofJobs.withHeader(name, value));
    }

    /** A job that has not begun this long after its scheduled time is skipped. */
    public Schedule withExpires(Duration time) {
        return new Schedule(members, ofJobs.withExpires(time));
    }

    /** See {@link SendOptions#withMaxDeliveries}. */
    public Schedule withMaxDeliveries(int tries) {
        return new Schedule(members, ofJobs.withMaxDeliveries(tries));
    }

    /** See {@link SendOptions#withBackoff}. */
    public Schedule withBackoff(Duration first) {
        return new Schedule(members, ofJobs.withBackoff(first));
    }

    /** See {@link SendOptions#withTimeLimit}. */
    public Schedule withTimeLimit(Duration limit) {
        return new Schedule(members, ofJobs.withTimeLimit(limit));
    }

    private Schedule with(String member, Object value) {
        Map<String, Object> more = new LinkedHashMap<>(members);
        more.put(member, value);
        return new Schedule(more, ofJobs);
    }

    /** Returns the schedule's members as the server takes them, in a new map. */
    Map<String, Object> settings(String task, TaskCodec.Payload payload) {
        Map<String, Object> all = new LinkedHashMap<>(members);
        all.put("task", task);
        all.put("payload", new String(payload.json(), UTF_8));
        Map<String, String> headers = new TreeMap<>(ofJobs.wireHeaders());
        if (payload.members() != null) {
            headers.put(TaskCodec.MEMBERS_HEADER, payload.members());
        }
        if (!headers.isEmpty()) {
            all.put("headers", headers);
        }
        if (ofJobs.key != null) {
            all.put("key", ofJobs.key);
        }
        if (ofJobs.expires != null) {
            all.put("expires", SendOptions.wireText(ofJobs.expires));
        }
        return all;
    }

    @Override
    public String toString() {
        return "Schedule" + members;
    }
}
