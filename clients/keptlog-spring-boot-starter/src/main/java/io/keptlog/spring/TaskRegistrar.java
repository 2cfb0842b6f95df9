// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskHandler;
import io.keptlog.client.tasks.TaskOptions;
import io.keptlog.client.tasks.TaskType;
import io.keptlog.client.tasks.TaskWorker;
import java.lang.annotation.Annotation;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.Assert;

/** Adds the application's {@link KeptlogTask} and {@link KeptlogSchedule} methods to a worker. A method that is not valid fails the start. */
final class TaskRegistrar {
    private final AnnotatedBeans annotated;
    private final TaskWorker.Builder worker;
    private final Observations observations;
    private final String defaultQueue;
    private final Set<String> queues = new TreeSet<>();

    TaskRegistrar(AnnotatedBeans annotated, TaskWorker.Builder worker, Observations observations, String defaultQueue) {
        this.annotated = annotated;
        this.worker = worker;
        this.observations = observations;
        this.defaultQueue = defaultQueue;
    }

    /** Returns the queues of all methods. */
    Set<String> register() {
        forEach(KeptlogTask.class, this::addTask);
        forEach(KeptlogSchedule.class, this::addSchedule);
        return queues;
    }

    private <A extends Annotation> void forEach(Class<A> annotation, Consumer<AnnotatedBeans.Found<A>> add) {
        for (AnnotatedBeans.Found<A> found : annotated.methodsWith(annotation)) {
            try {
                add.accept(found);
            } catch (IllegalArgumentException | IllegalStateException e) {
                throw new IllegalStateException(
                        "The @" + annotation.getSimpleName() + " " + found.name() + " is not valid. " + e.getMessage(),
                        e);
            }
        }
    }

    private void addTask(AnnotatedBeans.Found<KeptlogTask> found) {
        // TaskMethod checks that the method returns the task's type of result.
        @SuppressWarnings("unchecked")
        var task = (Class<Task<@Nullable Object>>) TaskMethod.taskOf(found);
        String queue = TaskType.of(task).queueOr(defaultQueue);
        TaskMethod method = TaskMethod.handler(found, task, annotated.beans());
        // NullAway does not follow the type argument that allows a null result.
        @SuppressWarnings("NullAway")
        TaskHandler<Task<@Nullable Object>, @Nullable Object> handler =
                (payload, job) -> observations.task(queue, job, () -> method.call(payload, job));
        worker.task(task, handler, options -> {
            options.afterFailures(found.annotation().afterFailures());
            options.ignores(found.annotation().ignores());
            setRetries(options, found, queue, task);
        });
        queues.add(queue);
    }

    private void addSchedule(AnnotatedBeans.Found<KeptlogSchedule> found) {
        KeptlogSchedule annotation = found.annotation();
        TaskMethod method = TaskMethod.handler(found, null, annotated.beans());
        if (text(annotation.cron()).filter(Scheduled.CRON_DISABLED::equals).isPresent()) {
            return;
        }
        String queue = text(annotation.queue()).orElse(defaultQueue);
        worker.scheduled(
                queue,
                text(annotation.name()).orElse(found.name()),
                scheduleOf(annotation),
                job -> observations.task(queue, job, () -> method.call(null, job)),
                options -> setRetries(options, found, queue, null));
        queues.add(queue);
    }

    private Schedule scheduleOf(KeptlogSchedule annotation) {
        Optional<String> cron = text(annotation.cron());
        Optional<String> zone = text(annotation.zone());
        Optional<Duration> every = duration("every", annotation.every());
        Assert.state(cron.isPresent() != every.isPresent(), "It needs either cron or every.");
        Assert.state(
                cron.isEmpty() || zone.isPresent(),
                "cron needs a zone, such as \"UTC\" or \"Europe/Berlin\", because the instances share the schedule.");
        Assert.state(cron.isPresent() || zone.isEmpty(), "Only cron can have a zone.");
        Schedule schedule = cron.isPresent()
                ? Schedule.cron(cron.get()).withZone(zoneOf(zone.orElseThrow()))
                : Schedule.every(every.orElseThrow());
        return duration("expires", annotation.expires())
                .map(schedule::withExpires)
                .orElse(schedule);
    }

    private static ZoneId zoneOf(String name) {
        try {
            return ZoneId.of(name);
        } catch (DateTimeException e) {
            throw new IllegalArgumentException(
                    "zone must be a time zone such as Europe/Berlin, not \"" + name + "\".", e);
        }
    }

    /** Sets the attributes that both annotations have. */
    @SuppressWarnings("unchecked")
    private void setRetries(
            TaskOptions<?> options, AnnotatedBeans.Found<?> found, String queue, @Nullable Class<?> task) {
        MergedAnnotation<?> attributes = MergedAnnotation.from(found.annotation());
        if (attributes.getInt("maxDeliveries") != 0) {
            options.maxDeliveries(attributes.getInt("maxDeliveries"));
        }
        duration("backoff", attributes.getString("backoff")).ifPresent(options::backoff);
        duration("timeLimit", attributes.getString("timeLimit")).ifPresent(options::timeLimit);
        Class<?>[] retryOn = attributes.getClassArray("retryOn");
        if (retryOn.length > 0) {
            options.retryOn((Class<? extends Throwable>[]) retryOn);
        }
        Attributes.text(attributes.getString("onDead")).ifPresent(name -> {
            TaskMethod hook = TaskMethod.onDead(found, name, task, annotated.beans());
            options.onDead((payload, job) -> observations.onDead(queue, job, () -> hook.call(payload, job)));
        });
    }

    private Optional<String> text(String attribute) {
        return Attributes.text(annotated.resolve(attribute));
    }

    private Optional<Duration> duration(String name, String attribute) {
        return text(attribute).map(value -> Attributes.duration(name, value));
    }
}
