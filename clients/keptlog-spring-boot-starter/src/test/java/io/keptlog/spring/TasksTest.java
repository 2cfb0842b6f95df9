// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.Batch;
import io.keptlog.client.tasks.Drain;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.OnQueue;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.ScheduleStatus;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.Task;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.Tracer;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Positive;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.extension.ExtendWith;
import org.slf4j.MDC;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.autoconfigure.availability.ApplicationAvailabilityAutoConfiguration;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Tasks and scheduled methods. Each test has its own stream and application. */
class TasksTest extends WithServer {
    private static final String NO_WORKER = "keptlog.client.worker.auto-startup=false";

    private final BlockingQueue<Object> seen = new LinkedBlockingQueue<>();
    private String stream = "";

    @BeforeEach
    void nameTheStream(TestInfo test) {
        stream = test.getTestMethod().orElseThrow().getName();
    }

    private ApplicationContextRunner tasks() {
        return application().withPropertyValues("keptlog.client.stream=" + stream);
    }

    private ApplicationContextRunner with(Object bean) {
        return tasks().withInitializer(context -> context.getBeanFactory().registerSingleton("tasks", bean));
    }

    @OnQueue("billing")
    record Render(long order) implements Task<Invoice> {}

    @OnQueue("billing")
    record Total(String month) implements Task<Long> {}

    record Invoice(long order, long cents) {}

    static class Billing {
        @KeptlogTask(maxDeliveries = 4, backoff = "2s", retryOn = IOException.class, onDead = "giveUp")
        Invoice render(Render task, RunningJob job) throws IOException {
            return new Invoice(task.order(), 950);
        }

        void giveUp(Render task) {
            System.out.println("failed for good: " + task.order());
        }

        @KeptlogTask
        Long total(Total task, Batch<Invoice> batch) {
            return batch.results().stream().mapToLong(Invoice::cents).sum();
        }

        @KeptlogSchedule(cron = "0 0 3 * * *", zone = "UTC")
        void cleanUp() {}
    }

    @Test
    void tasksHaveResultsNamesBatchesAndSchedules() {
        tasks().withBean(Billing.class).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);

            JobHandle<Invoice> job = jobs.send(new Render(7));
            Invoice invoice = job.result(Duration.ofSeconds(30));
            assertThat(invoice).isEqualTo(new Invoice(7, 950));
            assertThat(jobs.job(Render.class, job.id()).status().state()).isEqualTo(JobState.DONE);

            jobs.send(new Render(8), SendOptions.delay(Duration.ofHours(1)).withReplace("order-8"));
            assertThat(jobs.named(Render.class, "order-8").status().state()).isEqualTo(JobState.SCHEDULED);
            assertThat(jobs.cancelWaiting(Render.class, "order-8")).hasValue(1);

            Long sum = jobs.sendMany(List.of(new Render(1), new Render(2)), new Total("May"))
                    .last()
                    .result(Duration.ofSeconds(30));
            assertThat(sum).isEqualTo(1900);

            jobs.setSchedule("acme", Schedule.cron("0 6 * * MON"), new Render(9));
            assertThat(jobs.deleteSchedule(Render.class, "acme")).isTrue();
            assertThat(jobs.queue("billing").counts().done()).isEqualTo(4);
            assertThat(jobs.queue("default").schedules())
                    .extracting(ScheduleStatus::name, ScheduleStatus::cron)
                    .containsExactly(tuple("Billing.cleanUp", "0 3 * * *"));
        });
    }

    record Charge(@Positive int cents, boolean isOffline) implements Task<Void> {}

    class Charges {
        @KeptlogTask(maxDeliveries = 2, backoff = "${backoff:1h}", retryOn = IOException.class, onDead = "giveUp")
        CompletableFuture<Void> charge(RunningJob job, @Valid Charge task) {
            seen.add(task.cents() + " try " + job.deliveryCount() + " in "
                    + Thread.currentThread().getName());
            return CompletableFuture.failedFuture(
                    task.isOffline() ? new IOException("offline") : new ArithmeticException());
        }

        void giveUp(Charge task, RunningJob job) {
            seen.add(task.cents() + " is dead: " + job.reason());
        }

        void giveUp(Render other) {}
    }

    @Test
    void aTestDrainsItsJobsInItsOwnThread() {
        with(new Charges()).withPropertyValues(NO_WORKER).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            KeptlogWorker worker = context.getBean(KeptlogWorker.class);
            String thread = " in " + Thread.currentThread().getName();
            JobHandle<Void> offline = jobs.send(new Charge(1, true));
            jobs.send(new Charge(2, false), SendOptions.delay(Duration.ofDays(1)));

            worker.drain();
            assertThat(take(seen, seen.size())).containsExactly("1 try 1" + thread);
            assertThat(offline.status().state()).isEqualTo(JobState.RETRYING);

            worker.drain(Drain.RETRIES);
            assertThat(take(seen, seen.size()))
                    .containsExactly("1 try 2" + thread, "1 is dead: java.io.IOException: offline");

            worker.drain(Drain.DELAYED);
            assertThat(take(seen, seen.size()))
                    .satisfiesExactly(
                            line -> assertThat(line).isEqualTo("2 try 1" + thread),
                            line -> assertThat(line).asString().startsWith("2 is dead: "));

            JobHandle<Void> invalid = jobs.send(new Charge(-1, true));
            worker.drain();
            assertThat(invalid.status().state()).isEqualTo(JobState.DEAD);
            assertThat(invalid.status().reason()).contains("cents must be greater than 0");

            worker.start();
            assertThatIllegalStateException().isThrownBy(worker::drain).withMessageContaining("auto-startup=false");
        });
    }

    record Look() implements Task<List<String>> {}

    static class Looking {
        @Autowired
        Tracer tracer;

        @KeptlogTask
        List<String> look(Look task) {
            return List.of(
                    MDC.get("keptlog.job") + " " + MDC.get("keptlog.task"),
                    Objects.requireNonNull(tracer.currentSpan()).context().traceId(),
                    "virtual=" + Thread.currentThread().isVirtual());
        }
    }

    @Aspect
    class Hook {
        @Around("@annotation(io.keptlog.spring.KeptlogTask) && args(task, ..)")
        Object around(ProceedingJoinPoint call, Task<?> task) throws Throwable {
            seen.add(task);
            return call.proceed();
        }
    }

    @Test
    void aTaskRunsWithinAspectsAndItsSendersTrace(@Autowired ObservationRegistry registry, @Autowired Tracer tracer) {
        var meters = new SimpleMeterRegistry();
        registry.observationConfig()
                .observationHandler(
                        DefaultMeterObservationHandler.builder(meters).build());

        tasks().withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class))
                .withPropertyValues("spring.threads.virtual.enabled=true", "spring.application.name=My shop")
                .withBean(ObservationRegistry.class, () -> registry)
                .withBean(Tracer.class, () -> tracer)
                .withBean(Hook.class, Hook::new)
                .withBean(Looking.class)
                .run(context -> {
                    var request = tracer.startScopedSpan("request");
                    JobHandle<List<String>> job = context.getBean(Jobs.class).send(new Look());
                    request.end();

                    assertThat(job.result(PATIENCE))
                            .containsExactly(
                                    job.id() + " Look", request.context().traceId(), "virtual=true");
                    assertThat(seen).containsExactly(new Look());
                    for (String name : List.of("keptlog.jobs", "keptlog.task")) {
                        assertThat(meters.get(name)
                                        .tags("messaging.destination.name", "My-shop", "messaging.keptlog.task", "Look")
                                        .timer()
                                        .count())
                                .isOne();
                    }
                });
    }

    static class Hanging {
        final Semaphore release = new Semaphore(0);

        @KeptlogTask(timeLimit = "1ms", maxDeliveries = 1)
        Invoice render(Render task) {
            release.acquireUninterruptibly();
            return new Invoice(task.order(), 0);
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void livenessIsBrokenWhileAWorkerIsStuck(CapturedOutput log) {
        var hanging = new Hanging();
        with(hanging)
                .withConfiguration(AutoConfigurations.of(ApplicationAvailabilityAutoConfiguration.class))
                .withPropertyValues(
                        "keptlog.client.worker.concurrency=1",
                        "keptlog.client.worker.log-jobs=true",
                        "keptlog.client.shutdown-timeout=1ms")
                .run(context -> {
                    ApplicationAvailability availability = context.getBean(ApplicationAvailability.class);
                    AvailabilityChangeEvent.publish(context, LivenessState.CORRECT);
                    JobHandle<Invoice> job = context.getBean(Jobs.class).send(new Render(1));
                    try {
                        await().atMost(PATIENCE).until(() -> availability.getLivenessState() == LivenessState.BROKEN);
                    } finally {
                        hanging.release.release();
                    }
                    await().atMost(PATIENCE).until(() -> availability.getLivenessState() == LivenessState.CORRECT);
                    await().atMost(PATIENCE)
                            .untilAsserted(() -> assertThat(log).contains(job.id() + " delivery=1 outcome=stopped"));
                });
    }

    class Ticking {
        @KeptlogSchedule(every = "${every:1s}", queue = "clock", name = "tick", onDead = "report")
        void tick(RunningJob job) {
            throw new IllegalStateException("try " + job.deliveryCount());
        }

        void report(RunningJob job) {
            seen.add(job.task() + " " + job.reason());
        }

        @KeptlogSchedule(cron = "${cron:-}", zone = "Europe/Berlin", queue = "clock")
        void off() {}
    }

    @Test
    void aScheduledMethodHasOneTry() {
        with(new Ticking()).run(context -> {
            assertThat(take(seen, 1)).containsExactly("tick java.lang.IllegalStateException: try 1");
            assertThat(context.getBean(Jobs.class).queue("clock").schedules())
                    .extracting(ScheduleStatus::name)
                    .containsExactly("tick");
        });
    }

    @Test
    void propertiesSetTheOptionsOfAQueueAndChooseTheWorkersQueues() {
        Map<String, String> options = Map.ofEntries(
                Map.entry("max_deliveries", "7"),
                Map.entry("backoff", "3s"),
                Map.entry("backoff_max", "4m"),
                Map.entry("lease", "9s"),
                Map.entry("delay", "1s"),
                Map.entry("result_expiry", "2h"),
                Map.entry("rate_limit", "100/1h"),
                Map.entry("rate_limit_per_key", "50/1h"),
                Map.entry("max_in_flight", "6"),
                Map.entry("max_in_flight_per_key", "2"),
                Map.entry("fair", "false"),
                Map.entry("pause_after", "5"),
                Map.entry("on_dead_letter", "skip"));
        String[] properties = options.entrySet().stream()
                .map(one -> "keptlog.client.queues.billing." + one.getKey().replace('_', '-') + "=" + one.getValue())
                .toArray(String[]::new);

        tasks().withBean(Billing.class)
                .withPropertyValues(properties)
                .withPropertyValues(
                        "keptlog.client.queues.billing.concurrency=3", "keptlog.client.worker.queues=billing")
                .run(context -> {
                    String group = client.admin().groups(stream, "billing").getFirst();
                    assertThat(client.admin()
                                    .group(stream, "billing", group)
                                    .orElseThrow()
                                    .options())
                            .containsAllEntriesOf(options);
                    assertThat(context.getBean(Jobs.class).queue("default").schedules())
                            .isEmpty();
                });
    }

    @Test
    void aQueueWithoutMethodsOfItsOwnRunsThoseOfTheOthers() {
        tasks().withBean(Billing.class)
                .withPropertyValues("keptlog.client.worker.queues=urgent")
                .run(context -> assertThat(context.getBean(Jobs.class)
                                .queue("urgent")
                                .send(new Render(1))
                                .result(PATIENCE))
                        .isEqualTo(new Invoice(1, 950)));
    }

    @Test
    void aWorkerThatTheServerRefusesFailsTheStart() {
        tasks().withBean(Billing.class)
                .withPropertyValues("keptlog.client.queues.billing.max-deliveries=2")
                .run(context -> assertThat(context).getFailure().cause().hasMessageContainingAll("refuses", "Render"));
    }

    @Test
    void theWorkerGoesOnAfterItsQueueWasDeleted() {
        tasks().withBean(Billing.class).run(context -> {
            client.admin().deleteTopic(stream, "billing");

            await().atMost(PATIENCE)
                    .until(() -> client.admin().topic(stream, "billing").isPresent());
            assertThat(context.getBean(Jobs.class).send(new Render(1)).result(PATIENCE))
                    .isEqualTo(new Invoice(1, 950));
            assertThat(context.getBean(HealthIndicator.class).health())
                    .asString()
                    .startsWith("UP");
        });
    }

    class Holding {
        private final CountDownLatch release = new CountDownLatch(1);

        @KeptlogTask
        void hold(Wait task, RunningJob job) throws InterruptedException {
            seen.add(job.isStopping());
            release.await();
        }
    }

    @Test
    void aDeletedQueueNeitherStopsAnotherNorWaitsForItsLongJob() {
        var holding = new Holding();
        with(holding).withBean(Billing.class).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            try {
                jobs.send(new Wait());
                assertThat(take(seen, 1)).containsExactly(false);
                client.admin().deleteTopic(stream, "billing");

                await().atMost(PATIENCE)
                        .until(() -> client.admin().topic(stream, "billing").isPresent());
                assertThat(jobs.send(new Render(1)).result(PATIENCE)).isEqualTo(new Invoice(1, 950));
                jobs.send(new Wait());
                assertThat(take(seen, 1)).containsExactly(false);
            } finally {
                holding.release.countDown();
            }
        });
    }

    @Test
    void healthShowsAQueueThatHasPausedItself() {
        with(new Charges())
                .withPropertyValues("keptlog.client.queues.default.pause-after=1")
                .run(context -> {
                    context.getBean(Jobs.class).send(new Charge(1, false));

                    await().atMost(PATIENCE)
                            .untilAsserted(() -> assertThat(context.getBean(HealthIndicator.class)
                                            .health())
                                    .asString()
                                    .contains("DOWN", "pausedGroups", stream + "/default"));
                });
    }

    record Wait() implements Task<Void> {}

    class Waiting {
        private final CountDownLatch bothAreStopping = new CountDownLatch(2);

        @KeptlogTask
        void task(Wait task, RunningJob job) throws InterruptedException {
            awaitShutdown(job);
        }

        @KeptlogListener(stream = "shop", topic = "stopping", group = "g")
        void listener(String text, RunningJob job) throws InterruptedException {
            awaitShutdown(job);
        }

        private void awaitShutdown(RunningJob job) throws InterruptedException {
            seen.add("running");
            await().atMost(PATIENCE).until(job::isStopping);
            bothAreStopping.countDown();
            seen.add(bothAreStopping.await(PATIENCE.toSeconds(), TimeUnit.SECONDS));
        }
    }

    @Test
    void tasksAndListenersShareOneShutdown() {
        client.admin().createTopic("shop", "stopping", 1, Map.of());
        template.send("shop", "stopping", "text").join();

        with(new Waiting()).run(context -> {
            context.getBean(Jobs.class).send(new Wait());
            assertThat(take(seen, 2)).containsOnly("running");
        });

        assertThat(seen).containsExactly(true, true);
    }
}
