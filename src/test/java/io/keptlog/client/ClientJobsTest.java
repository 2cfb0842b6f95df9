// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.client.tasks.JobFailedException;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobNotFoundException;
import io.keptlog.client.tasks.JobQuery;
import io.keptlog.client.tasks.JobQueue;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.JobStatus;
import io.keptlog.client.tasks.JobTimeoutException;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.OnQueue;
import io.keptlog.client.tasks.ResultGoneException;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.SendManyException;
import io.keptlog.client.tasks.SendObserver;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.SentJobs;
import io.keptlog.client.tasks.Task;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;

/** The sender's side of tasks. Its worker knows only events, as one in another language would. */
class ClientJobsTest extends ClientFixture {
    private static final SendOptions LATER = SendOptions.delay(Duration.ofHours(1));

    @OnQueue("billing")
    record Render(long order) implements Task<Invoice> {}

    @OnQueue("billing")
    record Note(String text, BigDecimal amount) implements Task<Void> {}

    record Invoice(long order, long cents) {}

    record Elsewhere() implements Task<Void> {}

    private Jobs jobs;
    private JobQueue billing;

    @BeforeEach
    void prepare() {
        jobs = client.newJobs().stream(stream).build();
        billing = jobs.queue("billing");
    }

    /** Renders each order, but rejects the order 13 and has no usable result for the order 14. */
    private void work() {
        assertThat(billing.counts().complete()).isTrue();
        var _ = direct.newWorker(stream, "billing", "billing").concurrency(4).start(event -> {
            long order =
                    JsonMapper.shared().readTree(event.payload()).path("order").asLong(0);
            if (order == 13) {
                throw new RejectException("This order is unlucky.");
            }
            event.job().setResult(order == 14 ? "x".repeat(70_000) : new Invoice(order, 950));
        });
    }

    private static List<Render> renders(long from, long to) {
        return LongStream.range(from, to).mapToObj(Render::new).toList();
    }

    private List<Event> events() {
        return direct.newReader(stream, "billing").build().poll(Duration.ZERO).events();
    }

    @Test
    void aJobIsPlainJsonWithItsTaskMembersAndOptions() {
        jobs = client.newJobs().stream(stream)
                .queueOptions("billing", Map.of("max_deliveries", "3"))
                .sendObserver(new SendObserver() {
                    @Override
                    public <T> T around(Send send, Supplier<T> proceed) {
                        send.headers().put("sent", send.task() + " to " + send.queue());
                        return proceed.get();
                    }
                })
                .build();
        var note = new Note("grüß \"😀\"", new BigDecimal("1.10000000000000000001"));
        JobHandle<Void> job = jobs.send(note, LATER.withKey("acme").withHeader("Tenant", "Ärzte"));

        Event event = events().getFirst();
        assertThat(event.messageId()).isEqualTo(job.id());
        assertThat(event.text()).isEqualTo(JsonMapper.shared().writeValueAsString(note));
        assertThat(event.contentType()).isEqualTo("application/json");
        assertThat(event.task()).isEqualTo("Note");
        assertThat(event.header("keptlog-members")).isEqualTo("{\"amount\":{},\"text\":{}}");
        assertThat(event.header("Tenant")).isEqualTo("Ärzte");
        assertThat(event.header("sent")).isEqualTo("Note to billing");
        JobStatus<Void> status = jobs.job(Note.class, job.id()).status();
        assertThat(status.state()).isEqualTo(JobState.SCHEDULED);
        assertThat(status.key()).isEqualTo("acme");
        assertThat(status.arguments(Note.class)).isEqualTo(note);
        assertThat(status.dueAt()).isAfter(Instant.now().plusSeconds(3_000));
        assertThat(direct.admin()
                        .group(stream, "billing", "billing")
                        .orElseThrow()
                        .options())
                .containsEntry("max_deliveries", "3")
                .containsEntry("fair", "true");
    }

    @Test
    void aHandleReturnsTheResultOrSaysWhyThereIsNone() {
        work();
        JobHandle<Invoice> job = jobs.send(new Render(7));
        assertThat(job.result(PATIENCE)).isEqualTo(new Invoice(7, 950));
        assertThat(jobs.job(Render.class, job.id()).result(Duration.ZERO)).isEqualTo(new Invoice(7, 950));
        assertThat(JsonMapper.shared().writeValueAsString(job.status()))
                .contains("\"state\":\"DONE\"", "\"result\":{\"order\":7,\"cents\":950}");
        assertThat(billing.send(billing.task("Render", Map.of("order", 8))).result(PATIENCE))
                .isEqualTo(Map.of("order", 8, "cents", 950));

        assertThatThrownBy(() -> jobs.send(new Render(13)).result(PATIENCE))
                .isInstanceOfSatisfying(JobFailedException.class, e -> {
                    assertThat(e.state()).isEqualTo(JobState.DEAD);
                    assertThat(e.reason()).contains("unlucky");
                });
        assertThatThrownBy(() -> jobs.send(new Render(14)).result(PATIENCE)).isInstanceOf(ResultGoneException.class);
        assertThatThrownBy(() -> jobs.job(Render.class, UUID.randomUUID()).status())
                .isInstanceOf(JobNotFoundException.class);
        JobHandle<Invoice> later = jobs.send(new Render(9), LATER);
        assertThatThrownBy(() -> later.result(Duration.ofMillis(20)))
                .isInstanceOf(JobTimeoutException.class)
                .hasMessageContaining("still scheduled");
        assertThat(later.cancel().orElseThrow().state()).isEqualTo(JobState.SKIPPED);
        assertThatThrownBy(() -> later.result(PATIENCE)).isInstanceOf(JobFailedException.class);
    }

    @Test
    void aNameFindsReplacesAndCancelsItsJob() {
        JobHandle<Invoice> replaced = jobs.send(new Render(1), LATER.withReplace("order"));
        JobHandle<Invoice> survivor = jobs.send(new Render(2), SendOptions.replace("order"));
        JobHandle<Invoice> keyed =
                jobs.send(new Render(3), LATER.withUnique("other").withKey("acme"));
        work();
        assertThat(replaced.result(PATIENCE).order()).isEqualTo(2);
        assertThat(replaced.status().gaveWayTo()).isEqualTo(survivor.id());
        assertThat(jobs.named(Render.class, "order").result(PATIENCE).order()).isEqualTo(2);
        assertThat(jobs.named(Render.class, "other").withKey("acme").status().id())
                .isEqualTo(keyed.id());
        assertThatThrownBy(() -> jobs.named(Note.class, "order").status()).isInstanceOf(JobNotFoundException.class);
        assertThat(jobs.cancelWaiting(Render.class, "other")).hasValue(1);
        assertThat(keyed.status().state()).isEqualTo(JobState.SKIPPED);
    }

    @Test
    void aLostReplyAndARepeatStoreOneJob() {
        SendOptions once = LATER.withIdempotencyKey("größe 100%");
        JobHandle<Invoice> first = jobs.send(new Render(1), once);
        proxy.next("/events", proxy.loseReply());
        jobs.send(new Render(2), LATER);
        assertThat(jobs.send(new Render(1), once).id()).isEqualTo(first.id());
        assertThat(events()).hasSize(2);

        assertThatThrownBy(() -> jobs.send(new Render(3), once)).isInstanceOfSatisfying(SendException.class, e -> {
            assertThat(e.code()).isEqualTo("idempotency_key_reused");
            assertThat(e.outcome()).isEqualTo(SendException.Outcome.NOT_STORED);
        });
        first.cancel();
        assertThatThrownBy(() -> jobs.send(new Render(1), once)).isInstanceOf(JobFailedException.class);
    }

    @Test
    void aSendThatGivesUpSaysWhetherItsJobMayBeStored() {
        try (KeptlogClient hasty =
                asRoot(proxy.url()).retryTimeout(Duration.ZERO).build()) {
            Jobs once = hasty.newJobs().stream(stream).build();
            once.send(new Render(1), LATER);
            proxy.next("/events", FaultyProxy.refuse(504, "timeout", 0));
            assertThatThrownBy(() -> once.send(new Render(2), LATER))
                    .isInstanceOfSatisfying(
                            SendException.class, e -> assertThat(e.outcome()).isEqualTo(SendException.Outcome.UNKNOWN));

            proxy.next("/events", proxy::pass, FaultyProxy.refuse(403, "unauthorized", 0));
            assertThatThrownBy(() -> once.sendMany(renders(0, 5_001), LATER))
                    .isInstanceOfSatisfying(SendManyException.class, e -> {
                        assertThat(e.outcome()).isEqualTo(SendException.Outcome.NOT_STORED);
                        assertThat(e.stored().getFirst()).isNotNull();
                        assertThat(e.stored().getLast()).isNull();
                    });
        }
    }

    @Test
    void aDeletedQueueIsCreatedAgain() {
        jobs.send(new Render(1));
        direct.admin().deleteStream(stream);
        JobHandle<Invoice> job = jobs.send(new Render(2));
        assertThat(job.status().state()).isEqualTo(JobState.READY);
        assertThat(texts(events())).containsExactly("{\"order\":2}");
    }

    @Test
    void manyJobsKeepTheirOrderAndALastJobWaitsForThem() {
        SentJobs<Invoice, Void> batch = jobs.sendMany(renders(1, 4), new Note("sum", BigDecimal.ONE));
        assertThat(batch.last().status().batch()).isEqualTo(new JobReport.BatchCounts(0, 0, 3));
        SendOptions once = SendOptions.idempotencyKey("import");
        List<Task<Invoice>> mixed = List.of(
                jobs.prepare(new Render(4), LATER.withReplace("a")),
                jobs.prepare(new Render(5), SendOptions.replace("a")),
                new Render(6));
        SentJobs<Invoice, Void> many = jobs.sendMany(mixed, once);
        assertThat(jobs.sendMany(mixed, once).jobs().getLast().id())
                .isEqualTo(many.jobs().getLast().id());
        SentJobs<Invoice, Void> keyed = jobs.sendMany(renders(20, 25).stream()
                .map(task -> jobs.prepare(task, SendOptions.idempotencyKey("order-" + task.order())))
                .toList());
        work();

        assertThat(batch.results(PATIENCE)).map(Invoice::order).containsExactly(1L, 2L, 3L);
        assertThat(batch.last().result(PATIENCE)).isNull();
        assertThat(many.results(PATIENCE)).map(Invoice::order).containsExactly(5L, 5L, 6L);
        assertThat(keyed.results(PATIENCE)).map(Invoice::order).containsExactly(20L, 21L, 22L, 23L, 24L);
        assertThat(jobs.sendMany(renders(12, 14)).statuses(PATIENCE))
                .map(JobStatus::state)
                .containsExactly(JobState.DONE, JobState.DEAD);
        assertThatThrownBy(() -> jobs.sendMany(List.of(new Render(1)), new Elsewhere()))
                .hasMessageContaining("[billing, default]");
        assertThatThrownBy(() -> jobs.sendMany(mixed, new Render(1))).hasMessageContaining("unique or replace");
    }

    @Test
    void concurrentSendsAndWaitsShareRequests() throws Exception {
        billing.pause();
        var sendsMayGo = new CountDownLatch(1);
        var waitsMayGo = new CountDownLatch(1);
        for (int request = 0; request < 9; request++) {
            proxy.next("/events", proxy.holdUntil(sendsMayGo, proxy::pass));
            proxy.next("/calls", proxy.holdUntil(sendsMayGo, proxy::pass));
            proxy.next("/jobs/lookup", proxy.holdUntil(waitsMayGo, request == 0 ? proxy.loseReply() : proxy::pass));
        }
        // The shared server refuses more than 40 calls of a user at once, whose repeats would count too.
        var sent = new CountDownLatch(30);
        List<FutureTask<Invoice>> results = renders(100, 130).stream()
                .map(task -> new FutureTask<>(() -> {
                    JobHandle<Invoice> job = jobs.send(task, SendOptions.expires(Duration.ofHours(1)));
                    sent.countDown();
                    return job.result(PATIENCE);
                }))
                .toList();
        List<Thread> threads = results.stream().map(Thread::startVirtualThread).toList();
        BooleanSupplier allWait = () -> threads.stream().allMatch(one -> one.getState() == Thread.State.TIMED_WAITING);

        until(allWait);
        sendsMayGo.countDown();
        sent.await();
        assertThat(proxy.count("/events") + proxy.count("/calls")).isLessThanOrEqualTo(3);
        until(allWait);
        assertThat(proxy.count("/jobs/lookup")).isLessThanOrEqualTo(8);
        waitsMayGo.countDown();
        work();
        billing.resume();
        for (int index = 0; index < results.size(); index++) {
            assertThat(results.get(index).get().order()).isEqualTo(100 + index);
        }
    }

    @Test
    void aQueueIsCountedListedRetriedAndSkipped() {
        JobHandle<Invoice> chosen = jobs.send(new Render(1), LATER.withKey("acme"));
        jobs.sendMany(renders(1_000, 1_150), LATER);
        jobs.send(new Note("now", BigDecimal.ONE));
        billing.pause();
        until(() -> billing.counts().scheduled() == 151);
        assertThat(billing.counts().paused()).isTrue();
        assertThat(billing.jobs(JobQuery.unfinished()).toList()).hasSize(152);
        assertThat(billing.jobs(JobQuery.unfinished().withTask(Note.class)).map(JobStatus::state))
                .containsExactly(JobState.READY);
        JobQuery scheduled = JobQuery.in(JobState.SCHEDULED);
        assertThat(billing.jobs(scheduled.withKey("acme")).map(job -> job.arguments(Render.class)))
                .containsExactly(new Render(1));

        assertThatThrownBy(() -> billing.skip(JobQuery.unfinished())).hasMessageContaining("name their state");
        assertThat(billing.skip(scheduled.withIds(List.of()))).isZero();
        assertThat(billing.retry(scheduled.withIds(List.of(chosen.id())))).isEqualTo(1);
        assertThat(billing.skip(scheduled.withTask(Render.class))).isEqualTo(150);
        billing.resume();
        work();
        assertThat(chosen.result(PATIENCE).order()).isEqualTo(1);
        assertThat(billing.counts().skipped()).isEqualTo(150);
        assertThat(billing.workers()).isNotEmpty();
    }

    @Test
    void anApplicationSetsAndDeletesItsSchedules() {
        Schedule mondays = Schedule.cron("0 0 6 ? * MON")
                .withZone(ZoneOffset.ofHours(2))
                .withUnique()
                .withHeader("tenant", "acme");
        jobs.setSchedule("acme", mondays, new Render(9));
        assertThat(billing.schedules()).singleElement().satisfies(schedule -> {
            assertThat(schedule.task()).isEqualTo("Render");
            assertThat(schedule.argumentsJson()).isEqualTo("{\"order\":9}");
            assertThat(schedule.headers()).isEqualTo(Map.of("tenant", "acme"));
            assertThat(schedule.declaredBy()).isEqualTo("runtime");
            assertThat(schedule.unique()).isTrue();
            assertThat(schedule.next().getFirst().toString()).endsWith("T04:00:00Z");
        });
        assertThatThrownBy(() ->
                        jobs.setSchedule("acme", Schedule.every(Duration.ofHours(1)), new Note("", BigDecimal.ONE)))
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo("schedule_name_taken"));
        assertThat(jobs.deleteSchedule(Render.class, "acme")).isTrue();
        assertThat(jobs.deleteSchedule(Render.class, "acme")).isFalse();
    }
}
