// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.keptlog.client.tasks.Drain;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobQueue;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.OutgoingJob;
import io.keptlog.client.tasks.QueueCounts;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.SentJobs;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskCounts;
import io.keptlog.client.tasks.TaskWorker;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a sender adds to a job with its hooks and limits, and what an operator sees of a worker of tasks. */
class ClientSendOptionsTest extends ClientFixture {
    private static final Duration HOUR = Duration.ofHours(1);

    private final Logger logger = Logger.getLogger("io.keptlog.client");
    private final Queue<String> log = new ConcurrentLinkedQueue<>();
    private final Queue<String> seen = new ConcurrentLinkedQueue<>();
    private final Handler capture = new Handler() {
        @Override
        public void publish(LogRecord line) {
            log.add(line.getMessage());
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    };
    private Level usualLevel;
    private Jobs jobs;

    record Act(String what) implements Task<Void> {}

    @BeforeEach
    void prepare() {
        jobs = client.newJobs().stream(stream).build();
        usualLevel = logger.getLevel();
        logger.setLevel(Level.INFO);
        logger.addHandler(capture);
    }

    @AfterEach
    void restoreTheLog() {
        logger.removeHandler(capture);
        logger.setLevel(usualLevel);
    }

    private void act(Act task, RunningJob job) throws Exception {
        seen.add(task.what() + job.deliveryCount() + (job.isLastDelivery() ? " last" : ""));
        switch (task.what()) {
            case "fail" -> throw new IOException("away");
            case "wait" -> new CountDownLatch(1).await();
            case "snooze" -> throw new ReturnException("later", HOUR);
            case "pause" -> jobs.queue("default").pause(HOUR);
            default -> job.setResult(null);
        }
    }

    private TaskWorker.Builder worker() {
        return jobs.newWorker()
                .action(
                        Act.class,
                        this::act,
                        options -> options.maxDeliveries(2).onDead((task, job) -> seen.add("dead")));
    }

    private List<Event> events() {
        return direct.newReader(stream, "default").build().poll(Duration.ZERO).events();
    }

    @Test
    void theHookSeesTheIdOfEachJobAndChangesItsHeaders() {
        List<OutgoingJob> hooked = new ArrayList<>();
        jobs = client.newJobs().stream(stream)
                .beforeSend(job -> job.headers().put("id", job.headers().remove("old") + " " + job.id()))
                .beforeSend(hooked::add)
                .build();
        SendOptions old = SendOptions.header("old", "was");
        List<JobHandle<Void>> sent = new ArrayList<>();

        sent.add(jobs.send(new Act("plain"), old));
        sent.add(jobs.send(new Act("named"), old.withUnique("a")));
        // These need two requests.
        sent.addAll(jobs.<Void>sendMany(Collections.nCopies(3, new Act("x".repeat(400_000))), old)
                .jobs());
        SentJobs<Void, Void> batch = jobs.sendMany(List.of(new Act("first")), new Act("last"), old);
        sent.addAll(List.of(batch.jobs().getFirst(), batch.last()));

        assertThat(hooked.stream().map(OutgoingJob::id))
                .doesNotHaveDuplicates()
                .isEqualTo(sent.stream().map(JobHandle::id).toList());
        assertThat(hooked.getFirst())
                .extracting(OutgoingJob::queue, OutgoingJob::task, OutgoingJob::arguments)
                .containsExactly("default", "Act", new Act("plain"));
        worker().around((job, task, proceed) -> {
                    boolean isRight = job.header("old") == null && ("was " + job.id()).equals(job.header("id"));
                    return seen.add("right: " + isRight);
                })
                .drain();
        assertThat(seen).hasSize(7).containsOnly("right: true");
        assertThat(jobs.job(Act.class, hooked.getLast().id()).status().state()).isEqualTo(JobState.DONE);

        SendOptions once = SendOptions.idempotencyKey("once");
        assertThat(jobs.send(new Act("a"), once).id())
                .isEqualTo(jobs.send(new Act("a"), once).id());
        assertThat(hooked.getLast().id()).isNull();
    }

    @Test
    void aHookThatFailsStoresNoneOfTheJobs() {
        Jobs hooked = client.newJobs().stream(stream)
                .beforeSend(job -> job.headers().put(((Act) job.arguments()).what(), "x"))
                .build();
        Task<Void> alone = hooked.prepare(new Act("fine"), SendOptions.idempotencyKey("first"));

        assertThatIllegalArgumentException()
                .isThrownBy(() -> hooked.sendMany(List.of(alone, new Act("keptlog-task"))))
                .withMessageContaining("keptlog-task");
        assertThat(jobs.queue("default").counts().ready()).isZero();
    }

    @Test
    void aJobsLimitsTravelInOneHeader() throws Exception {
        Task<Void> own = jobs.prepare(new Act("a"), SendOptions.backoff(Duration.ofNanos(1)));
        SendOptions common = SendOptions.timeLimit(ChronoUnit.FOREVER.getDuration())
                .withBackoff(HOUR)
                .withMaxDeliveries(2);
        jobs.sendMany(List.of(own), common);
        jobs.send(new Act("b"));
        jobs.setSchedule("acme", Schedule.cron("0 0 1 1 *").withTimeLimit(HOUR), new Act("c"));

        assertThat(events())
                .extracting(event -> event.header("keptlog-limits"))
                .containsExactly("{\"max_deliveries\":2,\"backoff_ms\":1,\"time_limit_ms\":9007199254740991}", null);
        assertThat(call("GET", "/streams/" + stream + "/topics/default/schedules/acme", "")
                        .at("/headers/keptlog-limits")
                        .asString())
                .isEqualTo("{\"time_limit_ms\":3600000}");
        assertThatIllegalArgumentException().isThrownBy(() -> SendOptions.maxDeliveries(0));
        assertThatIllegalArgumentException().isThrownBy(() -> SendOptions.backoff(Duration.ofDays(31)));
        assertThatIllegalArgumentException().isThrownBy(() -> SendOptions.timeLimit(Duration.ZERO));
    }

    @Test
    void aJobsLimitsReplaceThoseOfItsTaskWithinThoseOfItsQueue() {
        JobHandle<Void> more =
                jobs.send(new Act("fail"), SendOptions.maxDeliveries(3).withBackoff(Duration.ofDays(2)));
        worker().drain();
        assertThat(more.status().dueAt()).isAfter(Instant.now().plus(Duration.ofDays(1)));
        worker().drain(Drain.RETRIES);
        assertThat(seen).containsExactly("fail1", "fail2", "fail3 last", "dead");
        assertThat(log).noneMatch(line -> line.startsWith("A job asks") || line.startsWith("A try"));

        seen.clear();
        JobHandle<Void> slow =
                jobs.send(new Act("wait"), SendOptions.maxDeliveries(1).withTimeLimit(Duration.ofMillis(50)));
        worker().drain();
        assertThat(seen).containsExactly("wait1 last", "dead");
        assertThat(slow.status().reason()).contains("time limit of 50 ms");

        seen.clear();
        jobs.send(new Act("fail"), SendOptions.maxDeliveries(50).withBackoff(Duration.ZERO));
        worker().drain(Drain.RETRIES);
        assertThat(seen).hasSize(10).endsWith("fail9 last", "dead");
        assertThat(log)
                .anyMatch(line -> line.startsWith("A job asks for 50 tries, but the queue default allows it only 9."));
    }

    @Test
    void aJobWhoseLimitsCannotBeReadIsLeftToNewerCode() {
        JobQueue queue = jobs.queue("default");
        assertThat(queue.counts().ready()).isZero();
        try (Producer producer = direct.newProducer().build()) {
            for (String header : List.of(
                    "{",
                    "[]",
                    "{\"max_deliveries\":0}",
                    "{\"max_deliveries\":1.5}",
                    "{\"backoff_ms\":\"1\"}",
                    "{\"time_limit_ms\":1e30}",
                    "{\"time_limit_ms\":null}",
                    "{\"newer\":true,\"max_deliveries\":1}")) {
                Message job = Message.json("{\"what\":\"ok\"}").withTask("Act").withHeader("keptlog-limits", header);
                producer.send(stream, "default", job).join();
            }
        }

        worker().drain();

        assertThat(seen).containsExactly("ok1 last");
        assertThat(log).anyMatch(line -> line.endsWith("The job's header keptlog-limits cannot be read."));
        assertThat(queue.counts().dead()).isZero();
    }

    @Test
    void aWorkerCanLogALineForEachTry() {
        JobHandle<Void> first = jobs.send(new Act("ok"));
        jobs.send(new Act("fail"), SendOptions.backoff(HOUR));
        jobs.send(new Act("fail"), SendOptions.maxDeliveries(1));
        jobs.send(new Act("snooze"));
        jobs.send(new Act("wait"), SendOptions.timeLimit(Duration.ofMillis(1)).withBackoff(HOUR));

        worker().logJobs(true).drain();

        List<String> lines =
                log.stream().filter(line -> line.startsWith("A try")).toList();
        assertThat(lines.getFirst())
                .matches("A try has ended: queue=default task=Act id=" + first.id()
                        + " delivery=1 outcome=done duration_ms=\\d+");
        assertThat(lines)
                .map(line -> line.replaceAll(".*outcome=(\\S+).*", "$1"))
                .containsExactly("done", "failed", "dead", "put_off", "stopped");
    }

    @Test
    void theLogSaysWhichJobHasFailedForGood() {
        jobs.send(new Act("ok"), SendOptions.maxDeliveries(1));
        jobs.send(new Act("snooze"), SendOptions.maxDeliveries(1));
        jobs.send(new Act("fail"), SendOptions.backoff(HOUR));
        JobHandle<Void> dead = jobs.send(new Act("fail"), SendOptions.maxDeliveries(1));

        worker().drain();

        assertThat(log)
                .filteredOn(line -> line.contains("for good"))
                .containsExactly("A job has failed for good: queue=default task=Act id=" + dead.id() + " try=1");
    }

    @Test
    void aHandlerCanPauseItsQueueForATime() {
        JobQueue queue = jobs.queue("default");
        jobs.sendMany(List.of(new Act("pause"), new Act("ok")));

        worker().drain();
        assertThat(seen).containsExactly("pause1");
        assertThat(queue.counts().paused()).isTrue();
        assertThat(queue.counts().pausedUntil()).isAfter(Instant.now().plus(Duration.ofMinutes(50)));
        assertThat(direct.admin()
                        .group(stream, "default", "default")
                        .orElseThrow()
                        .isPaused())
                .isTrue();

        queue.resume();
        queue.pause(Duration.ZERO);
        queue.pause(HOUR.negated());
        worker().drain();
        assertThat(seen).containsExactly("pause1", "ok1");
        assertThat(queue.counts().pausedUntil()).isNull();
        assertThatIllegalArgumentException().isThrownBy(() -> queue.pause(Duration.ofDays(2)));
    }

    @Test
    void theCountsHaveTheFiguresOfEachTask() {
        jobs.sendMany(List.of(new Act("ok"), new Act("ok"), new Act("fail")));
        jobs.newWorker()
                .action(Act.class, this::act, options -> options.maxDeliveries(2))
                .drain(Drain.RETRIES);

        until(() -> jobs.queue("default").counts().task(Act.class).died() == 1);
        QueueCounts counts = jobs.queue("default").counts();
        TaskCounts act = counts.tasks().get("Act");
        assertThat(act)
                .extracting(TaskCounts::done, TaskCounts::failed, TaskCounts::failureShare)
                .containsExactly(2L, 2L, 0.5);
        assertThat(act.perSecond()).isPositive();
        assertThat(act.runTime().p95()).isGreaterThanOrEqualTo(act.runTime().median());
        assertThat(act.waitTime()).isNotNull();
        assertThat(counts.countedSince()).isAfter(Instant.EPOCH);
        assertThat(counts.task("Other")).isEqualTo(new TaskCounts(0, 0, 0, 0, 0, null, null));
    }

    @Test
    void aWorkerIsStuckOnlyWhileAllItsThreadsAreHeldByHandlersThatItHasGivenUp() {
        var release = new Semaphore(0);
        TaskWorker worker = jobs.newWorker()
                .action(Act.class, (task, job) -> {
                    seen.add(task.what());
                    release.acquireUninterruptibly();
                })
                .concurrency(2)
                .shutdownTimeout(Duration.ofMillis(1))
                .start();
        SendOptions brief = SendOptions.timeLimit(Duration.ofMillis(1)).withBackoff(HOUR);
        try {
            JobHandle<Void> first = jobs.send(new Act("hangs"), brief);
            until(() -> first.status().state() == JobState.RETRYING);
            assertThat(worker.isStuck()).isFalse();

            jobs.send(new Act("hangs too"), brief);
            until(worker::isStuck);
        } finally {
            release.release(2);
        }
        until(() -> !worker.isStuck());
    }
}
