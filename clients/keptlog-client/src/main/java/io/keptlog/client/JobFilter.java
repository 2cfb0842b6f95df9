// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Chooses jobs of a group. Each {@code with} method returns a narrower copy. */
public final class JobFilter {
    private final Job.@Nullable State state;
    private final Map<String, Object> members;

    private JobFilter(Job.@Nullable State state, Map<String, Object> members) {
        this.state = state;
        this.members = members;
    }

    /** All jobs in this state. */
    public static JobFilter in(Job.State state) {
        return new JobFilter(state, Map.of("state", state.wireName()));
    }

    /** The job of this event, to retry or skip it. The server refuses the call if a purge has given its offset to another message. */
    public static JobFilter of(Event event) {
        return one(event.partition(), event.offset(), event.messageId());
    }

    /** Works like {@link #of(Event)}, provided that the receipt {@linkplain Receipt#messageId has the message's id}. */
    public static JobFilter of(Receipt receipt) {
        return one(receipt.partition(), receipt.offset(), receipt.messageId());
    }

    /** Whichever job has this offset now. Prefer {@link #of(Event)}, because a purge lets the offsets begin again. */
    public static JobFilter at(int partition, long offset) {
        return one(partition, offset, null);
    }

    private static JobFilter one(int partition, long offset, @Nullable UUID id) {
        Require.that(partition >= 0 && offset >= 0, "A partition and an offset must not be negative.");
        Map<String, Object> job = new LinkedHashMap<>(Map.of("partition_id", partition, "offset", offset));
        if (id != null) {
            job.put("id", id.toString());
        }
        return new JobFilter(null, Map.of("jobs", List.of(job)));
    }

    /** The backlog that was sent before this time, to skip it. Running jobs and jobs for later are not part of it. */
    public static JobFilter before(Instant time) {
        return new JobFilter(null, Map.of("before", time.toString()));
    }

    /** The backlog of one partition before this offset, to skip it. Running jobs and jobs for later are not part of it. */
    public static JobFilter before(int partition, long offset) {
        Require.that(partition >= 0 && offset >= 0, "A partition and an offset must not be negative.");
        return new JobFilter(null, Map.of("partition_id", partition, "before_offset", offset));
    }

    /** Only the jobs with exactly this key. */
    public JobFilter withKey(String key) {
        return with("key", key);
    }

    /** Only the jobs of the task with exactly this name. */
    public JobFilter withTask(String task) {
        return with("task", task);
    }

    /** Only the jobs whose reason contains this text. */
    public JobFilter withReason(String part) {
        return with("reason", part);
    }

    private JobFilter with(String name, String value) {
        // An empty value is usually a missing one, and must not choose all jobs.
        Require.that(!Objects.requireNonNull(value, name).isEmpty(), "The " + name + " must not be empty.");
        Map<String, Object> more = new LinkedHashMap<>(members);
        more.put(name, value);
        return new JobFilter(state("narrowed"), more);
    }

    Job.State state(String toBe) {
        if (state == null) {
            throw new IllegalArgumentException("Only a filter from JobFilter.in can be " + toBe + ".");
        }
        return state;
    }

    Map<String, Object> members() {
        return members;
    }

    /** Returns the parameters of a list, whose {@code task} would also match a part of a name. */
    Map<String, Object> query() {
        Map<String, Object> query = new LinkedHashMap<>();
        members.forEach((name, value) -> query.put(name.equals("task") ? "exact_task" : name, value));
        return query;
    }

    @Override
    public String toString() {
        return "JobFilter" + members;
    }
}
