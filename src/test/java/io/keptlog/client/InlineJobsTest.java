// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.keptlog.client.tasks.JobFailedException;
import io.keptlog.client.tasks.JobHandle;
import io.keptlog.client.tasks.JobNotFoundException;
import io.keptlog.client.tasks.JobQuery;
import io.keptlog.client.tasks.JobQueue;
import io.keptlog.client.tasks.JobState;
import io.keptlog.client.tasks.JobTimeoutException;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.ResultGoneException;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.SentJobs;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.LongStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;

class InlineJobsTest {
    private static final Duration HOUR = Duration.ofHours(1);

    private final KeptlogClient client = KeptlogClient.builder().urls("inline").build();
    private final List<Object> seen = new ArrayList<>();
    private final List<UUID> ids = new ArrayList<>();
    private final Jobs jobs = client.newJobs()
            .beforeSend(job -> {
                ids.add(job.id());
                job.headers().put("tenant", "acme");
            })
            .build();
    private final TaskWorker.Builder worker = jobs.newWorker()
            .task(Square.class, (task, job) -> {
                seen.add(task.n());
                return switch ((int) task.n()) {
                    case -1 -> throw new ArithmeticException("negative");
                    case -2 -> throw new IOException("away");
                    default -> task.n() * task.n();
                };
            })
            .task(
                    Sum.class,
                    (task, job) -> job.batch(Long.class).results().stream()
                            .mapToLong(Long::longValue)
                            .sum());

    record Square(long n) implements Task<Long> {}

    record Sum() implements Task<Long> {}

    record Note(String text, @JsonIgnore String secret) implements Task<Object> {}

    @AfterEach
    void close() {
        client.close();
    }

    @Test
    void aSendRunsItsHandlerWithItsHooksAndThroughJson() {
        worker.task(Note.class, (task, job) -> {
                    job.setProgress(50);
                    long nested = jobs.send(new Square(3)).result(HOUR);
                    seen.add(jobs.job(Note.class, job.id()).status().progress(Integer.class));
                    seen.add(MDC.get("keptlog.job") + " " + MDC.get("keptlog.task"));
                    return List.of(task, job.header("tenant"), job.key(), job.isLastDelivery(), nested);
                })
                .around((job, task, proceed) -> {
                    seen.add("around " + MDC.get("keptlog.task"));
                    return proceed.call();
                });

        JobHandle<Object> job = jobs.send(new Note("hi", "lost"), SendOptions.key("k"));

        assertThat(seen).containsExactly("around Note", "around Square", 3L, 50, job.id() + " Note");
        assertThat(MDC.get("keptlog.job")).isNull();
        assertThat(ids).startsWith(job.id());
        assertThat(job.result(Duration.ZERO)).isEqualTo(List.of(Map.of("text", "hi"), "acme", "k", true, 9));
        assertThat(jobs.job(Note.class, job.id()).status().arguments(Note.class))
                .isEqualTo(new Note("hi", null));
        assertThatThrownBy(jobs.queue("other").job(job.id())::status).isInstanceOf(JobNotFoundException.class);
    }

    @Test
    void aSendThrowsWhatItsHandlerThrowsAndTriesOnlyOnce() {
        assertThatThrownBy(() -> jobs.send(new Square(-1), SendOptions.maxDeliveries(3)))
                .isInstanceOf(ArithmeticException.class);
        assertThatThrownBy(() -> jobs.sendMany(List.of(new Square(1), new Square(-2), new Square(2)), new Sum()))
                .isInstanceOf(JobFailedException.class)
                .hasCauseInstanceOf(IOException.class);

        assertThat(seen).containsExactly(-1L, 1L, -2L);
        assertThatThrownBy(() -> jobs.job(Square.class, ids.getFirst()).result(HOUR))
                .isInstanceOf(JobFailedException.class)
                .hasMessageContaining("is dead. java.lang.ArithmeticException: negative");
        assertThatIllegalStateException()
                .isThrownBy(() -> jobs.send(new Note("", "")))
                .withMessageContaining("no handler for the task \"Note\"");
    }

    @Test
    void aResultThatIsNoJsonLeavesItsJobDone() {
        worker.task(Note.class, (task, job) -> {
            job.setResultJson("{");
            return null;
        });

        JobHandle<Object> job = jobs.send(new Note("", ""));

        assertThat(job.status().state()).isEqualTo(JobState.DONE);
        assertThatThrownBy(() -> job.result(HOUR)).isInstanceOf(ResultGoneException.class);
    }

    @Test
    void aBatchRunsInItsOrderAndOnlyTheNewestJobsAreKept() {
        JobHandle<Long> oldest = jobs.send(new Square(0));
        List<Square> squares =
                LongStream.rangeClosed(1, 10_000).mapToObj(Square::new).toList();
        jobs.sendMany(squares);
        jobs.sendMany(squares);
        seen.clear();

        assertThat(jobs.sendMany(squares, new Sum()).last().result(HOUR)).isEqualTo(333_383_335_000L);
        assertThat(seen).isEqualTo(squares.stream().map(Square::n).toList());
        assertThatThrownBy(oldest::status).isInstanceOf(JobNotFoundException.class);
    }

    @Test
    void aJobForLaterStaysScheduledAndHoldsItsLastJob() {
        Task<Long> later = jobs.prepare(new Square(2), SendOptions.delay(HOUR));
        SentJobs<Long, Long> sent = jobs.sendMany(List.of(later, new Square(3)), new Sum());
        JobHandle<Long> waiting = sent.jobs().getFirst();

        assertThat(seen).containsExactly(3L);
        assertThat(waiting.status().state()).isEqualTo(JobState.SCHEDULED);
        assertThat(sent.last().status().state()).isEqualTo(JobState.HELD);
        assertThatThrownBy(() -> waiting.result(HOUR)).isInstanceOf(JobTimeoutException.class);
        assertThat(waiting.cancel().orElseThrow().state()).isEqualTo(JobState.SKIPPED);
        assertThat(sent.jobs().getLast().cancel().orElseThrow().state()).isEqualTo(JobState.DONE);
    }

    @Test
    void namesAndChangesOfAQueueAreIgnored() {
        JobQueue queue = jobs.queue("urgent");
        try (TaskWorker started = worker.start()) {
            assertThat(started.started()).isCompleted();
            assertThat(started.isStuck()).isFalse();
            queue.pause(HOUR);
            queue.pause();
            queue.setSchedule("acme", Schedule.every(HOUR), new Square(1));
            queue.send(new Square(2), SendOptions.unique("a").withIdempotencyKey("b"));
            queue.send(new Square(2), SendOptions.unique("a").withIdempotencyKey("b"));
            worker.drain();
        }

        assertThat(seen).containsExactly(2L, 2L);
        assertThat(queue.cancelWaiting(Square.class, "a")).hasValue(0);
        assertThat(queue.deleteSchedule(Square.class, "acme")).isFalse();
        assertThatThrownBy(queue.named(Square.class, "a")::status).isInstanceOf(JobNotFoundException.class);
    }

    @Test
    void eachOtherCallSaysThatItNeedsAServer() {
        JobQueue queue = jobs.queue("urgent");
        List<ThrowingCallable> calls = List.of(
                queue::counts,
                () -> queue.retry(JobQuery.in(JobState.DEAD)),
                client.admin()::ping,
                () -> client.newProducer().build().send("s", "t", Message.text("x")),
                () -> client.newReader("s", "t").build().poll(Duration.ZERO),
                () -> client.newWorker("s", "t", "g").start(seen::add));

        assertThat(calls)
                .allSatisfy(call ->
                        assertThatIllegalStateException().isThrownBy(call).withMessageContaining("needs a server"));
    }
}
