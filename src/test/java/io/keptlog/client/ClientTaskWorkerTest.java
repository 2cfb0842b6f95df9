// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.tasks.Drain;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.OnQueue;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The worker's side of tasks. checks/workers has the rules that need a process of their own. */
@Tag("long")
class ClientTaskWorkerTest extends ClientFixture {
    private static final Duration HOUR = Duration.ofHours(1);

    private final Queue<String> seen = new ConcurrentLinkedQueue<>();
    private Jobs jobs;

    record Square(long n) implements Task<Long> {}

    @JsonTypeName("Square")
    record NewerSquare(long n, boolean dryRun) implements Task<Long> {}

    record Sum() implements Task<Long> {}

    @OnQueue("mail")
    record Mail(String to) implements Task<Void> {}

    @BeforeEach
    void useTheTestsStream() {
        jobs = client.newJobs().stream(stream).build();
    }

    private TaskWorker.Builder squaring() {
        return jobs.newWorker().task(Square.class, (task, job) -> task.n() * task.n());
    }

    @Test
    void aLastJobGetsTheResultsOfItsBatchThroughTheHooks() {
        squaring()
                .task(
                        Sum.class,
                        (task, job) -> job.batch(Long.class).results().stream()
                                .mapToLong(Long::longValue)
                                .sum())
                .around((job, task, proceed) -> task instanceof Sum ? 1 + (Long) proceed.call() : proceed.call())
                .around((job, task, proceed) -> task instanceof Sum ? 10 * (Long) proceed.call() : proceed.call())
                .start();
        List<Square> squares =
                IntStream.rangeClosed(1, 300).mapToObj(Square::new).toList();

        assertThat(jobs.sendMany(squares, new Sum()).last().result(PATIENCE)).isEqualTo(90_450_501L);
    }

    @Test
    void aDrainRunsTheJobsOfAllQueuesOnItsThreadAndDelayedOnesOnlyIfAsked() {
        Thread caller = Thread.currentThread();
        TaskWorker.Builder worker = jobs.newWorker()
                .task(Square.class, (task, job) -> {
                    jobs.send(new Square(task.n() + 1), SendOptions.delay(HOUR));
                    seen.add(task.n() + " " + Thread.currentThread().equals(caller));
                    return null;
                })
                .action(Mail.class, (task, job) -> jobs.send(new Square(1)));
        jobs.send(new Mail("ann"));

        worker.drain();
        assertThat(seen).containsExactly("1 true");
        worker.drain(Drain.DELAYED);
        assertThat(seen).containsExactly("1 true", "2 true");
    }

    @Test
    void aTaskHasItsOwnTriesAndBackOffAndThenItsHookRuns() {
        TaskWorker.Builder worker = jobs.newWorker()
                .action(
                        Mail.class,
                        (task, job) -> {
                            seen.add(task.to() + job.deliveryCount() + (job.isLastDelivery() ? " last" : ""));
                            throw task.to().equals("ann")
                                    ? new UncheckedIOException(new IOException("away"))
                                    : new IllegalStateException("bug");
                        },
                        options -> options.maxDeliveries(3)
                                .backoff(HOUR)
                                .retryOn(IOException.class)
                                .onDead((task, job) -> {
                                    seen.add(task.to() + " is dead: " + job.reason());
                                    throw new IllegalStateException("The hook fails too.");
                                }));
        JobHandle<Void> ann = jobs.send(new Mail("ann"));
        JobHandle<Void> bob = jobs.send(new Mail("bob"));

        worker.drain();
        assertThat(seen).containsExactly("ann1", "bob1", "bob is dead: java.lang.IllegalStateException: bug");
        assertThat(bob.status().state()).isEqualTo(JobState.DEAD);
        assertThat(ann.status().dueAt()).isAfter(Instant.now().plus(Duration.ofMinutes(50)));

        seen.clear();
        worker.drain(Drain.RETRIES);
        assertThat(seen)
                .hasSize(3)
                .startsWith("ann2", "ann3 last")
                .last()
                .asString()
                .contains("ann is dead", "away");
        assertThat(ann.status().state()).isEqualTo(JobState.DEAD);
    }

    @Test
    void afterTheTimeLimitOfALastTryTheNextDeliveryRunsOnlyTheHook() {
        JobHandle<Void> mail = jobs.send(new Mail("ann"));
        jobs.newWorker()
                .action(
                        Mail.class,
                        (task, job) -> {
                            seen.add("handler");
                            new CountDownLatch(1).await();
                        },
                        options -> options.maxDeliveries(1)
                                .timeLimit(Duration.ofMillis(50))
                                .onDead((task, job) -> seen.add(job.reason())))
                .drain();

        assertThat(seen).hasSize(2).startsWith("handler").last().asString().contains("time limit of 50 ms");
        assertThat(mail.status().state()).isEqualTo(JobState.DEAD);
    }

    /** Computes without looking at its interrupt, and returns early when it is told to stop. */
    private void computeUntilCancelled(Mail task, RunningJob job) {
        seen.add("running");
        Instant giveUp = Instant.now().plus(PATIENCE);
        while (!job.isCancelled() && Instant.now().isBefore(giveUp)) {
            Thread.onSpinWait();
        }
        seen.add("cancelled: " + job.isCancelled());
    }

    @Test
    void aHandlerThatNeverBlocksSeesItsTimeLimitAndHasThenFailed() {
        JobHandle<Void> mail = jobs.send(new Mail("ann"));
        jobs.newWorker()
                .action(
                        Mail.class,
                        this::computeUntilCancelled,
                        options -> options.maxDeliveries(1).timeLimit(Duration.ofMillis(50)))
                .start();

        until(() -> mail.status().state() == JobState.DEAD);
        assertThat(seen).containsExactly("running", "cancelled: true");
        assertThat(mail.status().reason()).contains("time limit of 50 ms");
    }

    @Test
    void aHandlerThatNeverBlocksSeesTheEndOfTheShutdownTimeoutAndItsJobGoesBack() {
        JobHandle<Void> mail = jobs.send(new Mail("ann"));
        TaskWorker worker = jobs.newWorker()
                .action(Mail.class, this::computeUntilCancelled)
                .shutdownTimeout(Duration.ZERO)
                .start();
        until(() -> !seen.isEmpty());

        worker.close();

        assertThat(seen).containsExactly("running", "cancelled: true");
        assertThat(mail.status().state()).isIn(JobState.READY, JobState.RETRYING);
        assertThat(mail.status().deliveryCount()).isZero();
    }

    @Test
    void aWorkerForOneQueueLeavesTheOthersAlone() {
        TaskWorker.Builder both = squaring().action(Mail.class, (task, job) -> {});

        assertThat(both.start("mail").queues()).containsExactly("mail");
        assertThatThrownBy(() -> both.start("other")).hasMessageContaining("does not work on the queue \"other\"");
    }

    @Test
    void unknownTasksAndMembersWaitForNewerCodeAndHoldUpNoOtherJob() {
        JobHandle<Long> unknown = jobs.send(new Sum());
        JobHandle<Long> newer = jobs.send(new NewerSquare(2, true));
        JobHandle<Long> known = jobs.send(new Square(3));

        squaring().drain(Drain.RETRIES);
        assertThat(known.result(PATIENCE)).isEqualTo(9);
        assertThat(unknown.status().reason()).contains("does not know the task \"Sum\"");
        assertThat(newer.status().reason()).contains("dryRun", "ignores");
        assertThat(List.of(unknown, newer)).allMatch(job -> job.status().deliveryCount() == 0);

        jobs.newWorker()
                .task(Square.class, (task, job) -> task.n(), options -> options.ignores("dryRun"))
                .drain(Drain.DELAYED, Drain.RETRIES);
        assertThat(newer.result(PATIENCE)).isEqualTo(2);
    }

    @Test
    void aQueueWithoutTasksRunsThoseOfTheOthers() {
        JobHandle<Long> urgent = jobs.queue("urgent").send(new Square(4));
        JobHandle<Long> usual = jobs.send(new Square(5));

        squaring().only(List.of("urgent")).drain();

        assertThat(urgent.result(PATIENCE)).isEqualTo(16);
        assertThat(usual.status().state()).isEqualTo(JobState.READY);
    }

    @Test
    void aScheduledActionHasOneTryAndAUniqueSchedule() throws Exception {
        TaskWorker worker = jobs.newWorker()
                .scheduled(
                        "Billing.cleanUp",
                        Schedule.every(Duration.ofSeconds(1)),
                        job -> {
                            throw new IOException(job.scheduledFor() != null ? "on time" : "without a time");
                        },
                        options -> options.onDead((nothing, job) -> seen.add(job.deliveryCount() + " " + job.reason())))
                .start();
        until(() -> !seen.isEmpty());
        worker.close();

        assertThat(seen).containsOnly("1 java.io.IOException: on time");
        assertThat(call("GET", "/streams/" + stream + "/topics/default/schedules/Billing.cleanUp", "")
                        .toString())
                .contains("\"unique\":true", "\"declared_by\":\"code\"");
        assertThat(worker.termination()).isCompleted();
    }

    @Test
    void aTaskThatNeedsMoreTriesThanItsQueueAllowsEndsTheWorkerAtItsStart() {
        TaskWorker worker = jobs.newWorker()
                .action(Mail.class, (task, job) -> {}, options -> options.maxDeliveries(5))
                .task(Square.class, (task, job) -> 1L)
                .queueOptions("mail", Map.of("max_deliveries", "2"))
                .start();

        assertThatThrownBy(worker.started()::join)
                .cause()
                .isInstanceOf(KeptlogException.class)
                .hasMessageContaining("Mail");
        assertThatThrownBy(worker.termination()::join).hasCauseInstanceOf(KeptlogException.class);
        assertThat(worker.problems()).containsOnlyKeys("mail");
    }

    @Test
    void aWorkerWaitsForItsServerAndSaysSoAndCanBePausedMeanwhile() throws IOException {
        JobHandle<Long> job = direct.newJobs().stream(stream).build().send(new Square(6));
        proxy.goAway();
        TaskWorker worker = squaring().start();
        until(() -> worker.problems().containsKey("default"));
        worker.pause();

        proxy.comeBack();
        worker.started().join();
        assertThat(worker.problems()).isEmpty();
        assertThat(proxy.count("/work")).isZero();
        worker.resume();
        assertThat(job.result(PATIENCE)).isEqualTo(36);
    }

    @Test
    void closingTheClientEndsAWorkerThatStillWaitsForItsServer() {
        proxy.goAway();
        TaskWorker worker = squaring().start();
        until(() -> !worker.problems().isEmpty());

        client.close();

        assertThat(worker.termination()).succeedsWithin(PATIENCE);
    }

    @Test
    void twoTasksOfAQueueCannotShareAName() {
        assertThatThrownBy(() -> squaring().task(NewerSquare.class, (task, job) -> 0L))
                .hasMessageContaining("already has a task named \"Square\"");
    }
}
