// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.Pipe;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.json.JsonMapper;

/** A job's state says what its handler has done, also when the worker stops that handler or never starts it. */
@Tag("long")
class ClientBegunJobsTest extends ClientFixture implements WorkerListener {
    private static final String GROUP = "mailer";
    private static final Duration LIMIT = Duration.ofMillis(50);

    private final Queue<String> seen = new ConcurrentLinkedQueue<>();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();

    @Override
    public void onFailure(Event event, Throwable failure) {
        failures.add(event.text() + ": " + failure.getMessage());
    }

    private Worker.Builder worker(int maxDeliveries) {
        direct.admin()
                .createGroup(
                        stream,
                        TOPIC,
                        GROUP,
                        Map.of("lease", "1h", "order", "none", "max_deliveries", String.valueOf(maxDeliveries)));
        return client.newWorker(stream, TOPIC, GROUP).listener(this);
    }

    private JobReport job(long offset) {
        return direct.admin().job(stream, TOPIC, GROUP, 0, offset);
    }

    private JobReport ended(long offset) {
        return direct.admin().awaitJob(stream, TOPIC, GROUP, 0, offset, PATIENCE);
    }

    private void seeAndWait(Event event) throws InterruptedException {
        seen.add(event.text());
        new CountDownLatch(1).await();
    }

    /** Returns the outcomes that pass the proxy from now on, each as a word and its offsets. */
    private Queue<String> recordOutcomes() {
        Queue<String> outcomes = new ConcurrentLinkedQueue<>();
        FaultyProxy.Fault record = (exchange, body) -> {
            JsonMapper.shared()
                    .readTree(new String(body, UTF_8))
                    .path("outcomes")
                    .forEach(one -> outcomes.add(one.path("outcome").asString() + one.path("offsets")));
            proxy.pass(exchange, body);
        };
        proxy.next(FaultyProxy.REPORT, Collections.nCopies(10, record).toArray(FaultyProxy.Fault[]::new));
        return outcomes;
    }

    /** Blocks in a socket, as a call of a database does, which no interrupt ends. */
    private static void blockUntil(BooleanSupplier isOver) throws IOException {
        try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                var socket = new Socket(silent.getInetAddress(), silent.getLocalPort())) {
            socket.setSoTimeout(10);
            while (!isOver.getAsBoolean()) {
                try {
                    var _ = socket.getInputStream().read();
                } catch (SocketTimeoutException noReply) {
                    // The timeout only lets the loop look at its condition.
                }
            }
        }
    }

    /** Runs a handler that cannot notice an interrupt, until the worker has interrupted it. */
    private void blockUntilInterrupted(Event event) throws IOException {
        seen.add(event.text());
        blockUntil(() -> HandlerThread.hasMissedStop(Thread.currentThread()));
        // These waits begin after the interrupt, so the JDK takes it and sets it again.
        var reads = new AtomicInteger();
        blockUntil(() -> reads.getAndIncrement() > 0);
        event.job()
                .setResult(new CompletableFuture<>()
                        .completeOnTimeout("charged", 10, TimeUnit.MILLISECONDS)
                        .join());
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void aShutdownEndsALastTryAsACrashDoesButSparesTheJobsThatHaveNotStarted(int maxMessages) {
        store("started", "waiting");
        Worker worker = worker(1)
                .maxMessages(maxMessages)
                .shutdownTimeout(Duration.ZERO)
                .start(this::seeAndWait);
        until(() -> !seen.isEmpty());
        worker.close();

        assertThat(job(0).state()).isEqualTo(Job.State.DEAD);
        assertThat(job(0).reason()).contains("shut down");
        assertThat(job(1).state()).isEqualTo(Job.State.READY);
        assertThat(failures).containsExactly("started: " + Outcome.STOPPED_IN_LAST_TRY);
    }

    @Test
    void aShutdownEndsTheLastTriesOfABatchHandler() {
        store("a", "b");
        Worker worker = worker(1).shutdownTimeout(Duration.ZERO).startBatch(events -> seeAndWait(events.getFirst()));
        until(() -> !seen.isEmpty());
        worker.close();

        assertThat(List.of(job(0), job(1))).extracting(JobReport::state).containsOnly(Job.State.DEAD);
    }

    @Test
    void aHandlerThatTheApplicationInterruptsWhileItsWorkerStopsHasBeenShutDown() {
        store("a");
        Worker worker = worker(2).start(event -> {
            seen.add(event.text());
            until(event.job()::isStopping);
            throw new InterruptedException();
        });
        until(() -> !seen.isEmpty());
        worker.close();

        assertThat(job(0).state()).isEqualTo(Job.State.READY);
        assertThat(failures).isEmpty();
    }

    @Test
    void aHandlerSeesThatItsWorkerStopsAndGivesItsLastTryBackAsBegun() {
        Queue<String> outcomes = recordOutcomes();
        store("started", "waiting");
        Worker worker = worker(1).maxMessages(2).start(event -> {
            seen.add("stopping=" + event.job().isStopping());
            until(event.job()::isStopping);
            throw new ReturnException("The place is saved.");
        });
        until(() -> !seen.isEmpty());
        worker.close();

        assertThat(seen).containsExactly("stopping=false");
        assertThat(outcomes).containsExactly("return[0]", "unstarted[1]");
        assertThat(job(0).state()).isEqualTo(Job.State.READY);
    }

    @Test
    void everyJobThatABatchHandlerHasSeenHasBegun() {
        Queue<String> outcomes = recordOutcomes();
        store("a", "b");
        worker(1).startBatch(events -> {
            if (events.size() > 1) {
                throw new BatchFailedException(0, new RejectException("no such user"));
            }
        });

        assertThat(ended(1).ending()).isEqualTo(JobEnding.DONE);
        assertThat(outcomes).startsWith("reject[0]", "return[1]");
    }

    @Test
    void aHandlerThatMissesItsTimeLimitAndReturnsIsDone() {
        store("a");
        worker(2).handlerTimeout(LIMIT).start(this::blockUntilInterrupted);

        assertThat(ended(0).resultJson()).isEqualTo("\"charged\"");
        assertThat(seen).containsExactly("a");
        assertThat(failures).isEmpty();
    }

    @Test
    void aHandlerThatMissesItsCancellationOrTheShutdownAndReturnsIsDone() {
        store("cancelled", "shut down");
        Worker worker = worker(1).shutdownTimeout(LIMIT).start(this::blockUntilInterrupted);
        until(() -> seen.size() == 1);
        direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 0);
        until(() -> seen.size() == 2);
        worker.close();

        assertThat(List.of(ended(0), ended(1)))
                .extracting(JobReport::resultJson)
                .containsOnly("\"charged\"");
    }

    @Test
    void aHandlerOnAVirtualThreadIsDoneIfItsWaitCouldNotBeInterrupted() {
        store("joins", "sleeps");
        worker(1).threadFactory(Thread.ofVirtual().factory()).start(event -> {
            var answer = new CompletableFuture<String>();
            Thread.startVirtualThread(() -> {
                direct.admin().cancelJob(stream, TOPIC, GROUP, 0, event.offset());
                // The reply to the first of these extensions tells the worker.
                long before = proxy.count(FaultyProxy.EXTENSION);
                until(() -> event.offset() > 0 || proxy.count(FaultyProxy.EXTENSION) >= before + 2);
                answer.complete("charged");
            });
            event.job().setResult(answer.join());
            if (event.offset() > 0) {
                seeAndWait(event);
            }
        });

        assertThat(ended(0).resultJson()).isEqualTo("\"charged\"");
        assertThat(ended(1).ending()).isEqualTo(JobEnding.SKIPPED);
    }

    /** The first handler to be interrupted waits for the other, which a client that closes them in turn would not reach. */
    @Test
    void aClientClosesAllItsWorkersWithinOneShutdownTimeout() {
        store("a", "b");
        var interrupted = new CountDownLatch(2);
        Queue<Boolean> together = new ConcurrentLinkedQueue<>();
        Worker.Builder settings = worker(2).maxMessages(1).shutdownTimeout(LIMIT);
        for (int i = 0; i < 2; i++) {
            settings.start(event -> {
                try {
                    seeAndWait(event);
                } finally {
                    interrupted.countDown();
                    together.add(interrupted.await(PATIENCE.toSeconds(), TimeUnit.SECONDS));
                }
            });
        }
        until(() -> seen.size() == 2);
        client.close();

        assertThat(together).containsExactly(true, true);
        assertThat(List.of(job(0), job(1))).extracting(JobReport::state).containsOnly(Job.State.READY);
    }

    @Test
    void anUnknownEventGoesBackUnstartedAndIsNoFailure() {
        Queue<String> outcomes = recordOutcomes();
        store("new", "known");
        worker(1).drain(event -> {
            seen.add(event.text() + " on " + Thread.currentThread().getName());
            if (event.text().equals("new")) {
                throw new UnknownEventException("No listener takes it.");
            }
        });

        String here = " on " + Thread.currentThread().getName();
        assertThat(seen).containsExactly("new" + here, "known" + here);
        assertThat(outcomes).containsExactly("unstarted[0]", "done[1]");
        assertThat(job(0).reason()).isEqualTo("No listener takes it.");
        assertThat(failures).isEmpty();
    }

    @Test
    void aHandlerThatHasOnlyAskedWhetherItIsCancelledHasStopped() {
        store("a");
        worker(1).start(event -> {
            seen.add(event.text());
            blockUntil(event.job()::isCancelled);
        });
        until(() -> !seen.isEmpty());
        direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 0);

        assertThat(ended(0).ending()).isEqualTo(JobEnding.SKIPPED);
    }

    @Test
    void aHandlerThatCanHaveNoticedItsInterruptHasStoppedAlthoughTheStatusIsStillSet() {
        store("reads", "sets again", "channel");
        worker(1).handlerTimeout(LIMIT).start(event -> {
            switch (event.text()) {
                case "reads" -> {
                    while (!Thread.currentThread().isInterrupted()) {
                        LockSupport.park();
                    }
                }
                case "sets again" -> {
                    try {
                        seeAndWait(event);
                    } catch (InterruptedException stop) {
                        Thread.currentThread().interrupt();
                    }
                }
                default -> {
                    Pipe pipe = Pipe.open();
                    try (Pipe.SinkChannel _ = pipe.sink()) {
                        pipe.source().read(ByteBuffer.allocate(1));
                    } catch (ClosedByInterruptException stop) {
                        seen.add(event.text());
                    }
                }
            }
        });

        for (int offset = 0; offset < 3; offset++) {
            assertThat(ended(offset).reason()).contains("time limit");
        }
    }

    private void sendBatchThatFails() {
        try (Producer producer = direct.newProducer().build()) {
            var _ = producer.sendWithLast(stream, TOPIC, List.of(Message.text("charge")), Message.text("ship"));
        }
    }

    private void failToCharge(Event event) {
        seen.add(event.text());
        if (event.text().equals("charge")) {
            throw new RejectException("The card was declined.");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLastJobWhoseBatchHasFailedIsADeadLetterWithoutRunning(boolean inBatches) {
        sendBatchThatFails();
        Worker.Builder settings = worker(3);
        var _ = inBatches
                ? settings.startBatch(events -> events.forEach(this::failToCharge))
                : settings.start(this::failToCharge);

        assertThat(ended(1).state()).isEqualTo(Job.State.DEAD);
        assertThat(ended(1).reason()).isEqualTo("1 of the 1 jobs of its batch has failed.");
        assertThat(seen).containsExactly("charge");
    }

    @Test
    void aWorkerCanAskForTheLastJobsOfFailedBatches() {
        sendBatchThatFails();
        worker(3).afterFailures(true).start(this::failToCharge);

        assertThat(ended(1).ending()).isEqualTo(JobEnding.DONE);
    }

    @Test
    void cancellingALastJobCancelsItsBatch() {
        var _ = worker(3);
        sendBatchThatFails();
        direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 1);

        assertThat(job(0).ending()).isEqualTo(JobEnding.SKIPPED);
    }
}
