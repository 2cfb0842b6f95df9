// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Selects jobs of a queue, to list, retry or skip them. Each {@code with} method returns a narrower copy. */
public final class JobQuery {
    final @Nullable JobState state;
    final @Nullable String task;
    final @Nullable String key;
    final @Nullable List<UUID> ids;

    private JobQuery(@Nullable JobState state, @Nullable String task, @Nullable String key, @Nullable List<UUID> ids) {
        this.state = state;
        this.task = task;
        this.key = key;
        this.ids = ids;
    }

    /** Selects all jobs that are not finished, including dead letters. Such a query can only be listed. */
    public static JobQuery unfinished() {
        return new JobQuery(null, null, null, null);
    }

    /** Selects all jobs in this state. */
    public static JobQuery in(JobState state) {
        return new JobQuery(Objects.requireNonNull(state, "state"), null, null, null);
    }

    /** Keeps only the jobs of this task. */
    public JobQuery withTask(Class<? extends Task<?>> type) {
        return withTask(TaskType.of(type).name());
    }

    /** Keeps only the jobs of the task with exactly this name. */
    public JobQuery withTask(String name) {
        return new JobQuery(state, Names.task(name), key, ids);
    }

    /** Keeps only the jobs with exactly this key. */
    public JobQuery withKey(String key) {
        return new JobQuery(state, task, Names.notEmpty(key, "A job's key"), ids);
    }

    /** Keeps only these jobs, such as those that a page has shown. */
    public JobQuery withIds(Collection<UUID> ids) {
        return new JobQuery(
                state, task, key, List.copyOf(ids).stream().distinct().toList());
    }

    boolean matches(JobStatus<?> job) {
        boolean isInState = state == null ? !job.hasEnded() || job.state() == JobState.DEAD : job.state() == state;
        return isInState && (task == null || task.equals(job.task())) && (key == null || key.equals(job.key()));
    }

    @Override
    public String toString() {
        return "JobQuery[state=" + state + " task=" + task + " key=" + key + " ids=" + ids + "]";
    }
}
