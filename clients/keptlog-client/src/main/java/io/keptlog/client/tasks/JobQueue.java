// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.type.TypeFactory;

/**
 * One queue, which its first use creates if it is missing. It has the calls of {@link Jobs} for this queue, whatever a
 * task's {@link OnQueue} says, and the calls for an admin page. Thread-safe.
 */
public final class JobQueue {
    private static final Duration PAUSE_MAX = Duration.ofDays(1);

    private final Jobs jobs;
    private final RemoteQueue remote;
    private final JobFinder finder;
    private final JobSender sender;

    JobQueue(Jobs jobs, RemoteQueue remote, DirectSends direct) {
        this.jobs = jobs;
        this.remote = remote;
        this.finder = new JobFinder(remote, jobs.outbox, jobs.inline);
        this.sender = new JobSender(jobs, this, remote, direct);
    }

    public String name() {
        return remote.name;
    }

    /** See {@link Jobs#send(Task)}. */
    public <R> JobHandle<R> send(Task<R> task) {
        return send(task, SendOptions.none());
    }

    /** See {@link Jobs#send(Task, SendOptions)}. */
    public <R> JobHandle<R> send(Task<R> task, SendOptions options) {
        PreparedJob<R> job = jobs.prepared(task, options);
        return new JobHandle<>(
                this, sender.send(List.of(job), false, SendOptions.none()).getFirst(), job.resultType());
    }

    /**
     * Returns a job for a task that this program has no record for, which {@link #send} and {@link #sendMany} take. Its
     * result is made of maps, lists, strings, numbers and booleans.
     *
     * @param arguments a map or any other value that Jackson writes as an object
     */
    public Task<Object> task(String name, Object arguments) {
        var payload = new TaskCodec.Payload(codec().encode(arguments, true).json(), null);
        return new PreparedJob<>(
                name(), Names.task(name), arguments, payload, TypeFactory.unknownType(), SendOptions.none());
    }

    /** See {@link Jobs#sendMany(List)}. */
    public <R> SentJobs<R, Void> sendMany(List<? extends Task<? extends R>> tasks) {
        return sendAll(tasks, null, SendOptions.none());
    }

    /** See {@link Jobs#sendMany(List, SendOptions)}. */
    public <R> SentJobs<R, Void> sendMany(List<? extends Task<? extends R>> tasks, SendOptions options) {
        return sendAll(tasks, null, options);
    }

    /** See {@link Jobs#sendMany(List, Task)}. */
    public <R, L> SentJobs<R, L> sendMany(List<? extends Task<? extends R>> tasks, Task<L> last) {
        return sendMany(tasks, last, SendOptions.none());
    }

    /** See {@link Jobs#sendMany(List, Task, SendOptions)}. */
    public <R, L> SentJobs<R, L> sendMany(List<? extends Task<? extends R>> tasks, Task<L> last, SendOptions options) {
        return sendAll(tasks, Objects.requireNonNull(last, "last"), options);
    }

    private <R, L> SentJobs<R, L> sendAll(List<? extends Task<?>> tasks, @Nullable Task<L> last, SendOptions options) {
        if (options.name != null) {
            throw new IllegalArgumentException("A name belongs to one job, so give it to that job with Jobs.prepare.");
        }
        List<PreparedJob<?>> all = new ArrayList<>(tasks.size() + 1);
        tasks.forEach(task -> all.add(jobs.preparedAmongMany(task, options, false)));
        if (last != null) {
            all.add(jobs.preparedAmongMany(last, options, true));
        }
        List<JobAddress> stored = sender.send(all, last != null, options);
        return new SentJobs<>(
                this,
                IntStream.range(0, tasks.size())
                        .mapToObj(index -> new JobHandle<R>(
                                this, stored.get(index), all.get(index).resultType()))
                        .toList(),
                last == null
                        ? null
                        : new JobHandle<>(this, stored.getLast(), all.getLast().resultType()));
    }

    /** See {@link Jobs#job}. */
    public <R> JobHandle<R> job(Class<? extends Task<R>> type, UUID id) {
        return job(id, TaskType.of(type).resultType());
    }

    /** Returns the handle of a job of any task, without a request. */
    public JobHandle<Object> job(UUID id) {
        return job(id, TypeFactory.unknownType());
    }

    private <R> JobHandle<R> job(UUID id, JavaType resultType) {
        return new JobHandle<>(this, new JobAddress(Objects.requireNonNull(id, "id"), null), resultType);
    }

    /** See {@link Jobs#named}. */
    public <R> NamedJob<R> named(Class<? extends Task<R>> type, String name) {
        TaskType task = TaskType.of(type);
        return new NamedJob<>(this, new JobName(task.name(), Names.job(name), null), task.resultType());
    }

    /** Works like {@link Jobs#named}, for a task that this program has no record for. */
    public NamedJob<Object> named(String task, String name) {
        return new NamedJob<>(this, new JobName(Names.task(task), Names.job(name), null), TypeFactory.unknownType());
    }

    /** See {@link Jobs#cancelWaiting}. */
    public OptionalLong cancelWaiting(Class<? extends Task<?>> type, String name) {
        return cancelWaiting(TaskType.of(type).name(), name);
    }

    /** Works like {@link Jobs#cancelWaiting}, for a task that this program has no record for. */
    public OptionalLong cancelWaiting(String task, String name) {
        return sender.cancelWaiting(new JobName(Names.task(task), Names.job(name), null));
    }

    /** See {@link Jobs#setSchedule}. */
    public void setSchedule(String name, Schedule schedule, Task<?> task) {
        PreparedJob<?> job = jobs.prepared(task, SendOptions.none());
        if (!job.options().isNone()) {
            throw new IllegalArgumentException("Give the options of a schedule's jobs to the Schedule itself.");
        }
        Map<String, Object> settings = schedule.settings(job.task(), job.payload());
        settings.put("declared_by", "runtime");
        String path = schedulePath(name);
        var _ = remote.change("PUT", at -> at.topicPath() + path, settings);
    }

    /** See {@link Jobs#deleteSchedule}. */
    public boolean deleteSchedule(Class<? extends Task<?>> type, String name) {
        return deleteSchedule(TaskType.of(type).name(), name);
    }

    /** Works like {@link Jobs#deleteSchedule}, for a task that this program has no record for. */
    public boolean deleteSchedule(String task, String name) {
        String path = schedulePath(name) + "?declared_by=runtime&task=" + Request.encoded(Names.task(task));
        try {
            var _ = remote.change("DELETE", at -> at.topicPath() + path, null);
            return jobs.inline == null;
        } catch (KeptlogException e) {
            if (RemoteQueue.isNotFound(e)) {
                return false;
            }
            throw e;
        }
    }

    private static String schedulePath(String name) {
        return Request.path("schedules", Names.schedule(name));
    }

    /** Returns all schedules of the queue, whoever has set them. */
    public List<ScheduleStatus> schedules() {
        return remote.get(at -> at.topicPath() + "/schedules")
                .valueStream()
                .map(ScheduleStatus::of)
                .toList();
    }

    /** Returns the number of jobs in each state, and the figures of each task. */
    public QueueCounts counts() {
        return QueueCounts.of(remote.get(RemoteQueue.Place::groupPath), remote.get(at -> at.groupPath() + "/tasks"));
    }

    /** Returns the workers that have asked for jobs in the last 90 s. */
    public List<WorkerStatus> workers() {
        return remote.get(at -> at.groupPath() + "/workers")
                .path("workers")
                .valueStream()
                .map(WorkerStatus::of)
                .toList();
    }

    /** Lists jobs without their results and failures. The stream fetches them page by page, as it is read. */
    public Stream<JobStatus<Object>> jobs(JobQuery query) {
        return new JobLists(this).list(query);
    }

    /** Lets dead, retrying or scheduled jobs run now, and returns their number. Dead ones get all their tries again. */
    public long retry(JobQuery query) {
        return new JobLists(this).decide("retry", query);
    }

    /** Ends the jobs without running them, and returns their number. Running jobs are left alone. */
    public long skip(JobQuery query) {
        return new JobLists(this).decide("skip", query);
    }

    /** Stops the handing out of jobs to all workers. Running jobs go on, and new ones wait. */
    public void pause() {
        setPaused(true);
    }

    /**
     * Works like {@link #pause()} for a time of up to a day, for example after a provider's 429. A handler may call it with
     * its worker's permissions. It neither lifts nor shortens another pause. A time of zero or less does nothing.
     */
    public void pause(Duration duration) {
        if (duration.compareTo(PAUSE_MAX) > 0) {
            throw new IllegalArgumentException("A pause can last at most a day, not " + duration + ".");
        }
        if (!duration.isPositive()) {
            return;
        }
        Map<String, String> body = Map.of("duration", SendOptions.wireText(duration));
        var _ = remote.change("POST", at -> at.groupPath() + "/pause", body);
    }

    /** Ends a pause of either kind. */
    public void resume() {
        setPaused(false);
    }

    private void setPaused(boolean paused) {
        var _ = remote.change("PUT", RemoteQueue.Place::groupPath, Map.of("options", Map.of("paused", paused)));
    }

    RemoteQueue remote() {
        return remote;
    }

    JobFinder finder() {
        return finder;
    }

    JobSender sender() {
        return sender;
    }

    TaskCodec codec() {
        return jobs.codec();
    }

    @Override
    public String toString() {
        return "JobQueue[" + remote.stream + "/" + name() + "]";
    }
}
