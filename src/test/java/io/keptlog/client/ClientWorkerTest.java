// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.json.JsonMapper;

@Tag("long")
class ClientWorkerTest extends ClientFixture {
    private static final String GROUP = "billing";

    /** Each delivery as text/count. */
    private final List<String> seen = new CopyOnWriteArrayList<>();

    private final CountDownLatch release = new CountDownLatch(1);

    private Worker.Builder worker() {
        return client.newWorker(stream, TOPIC, GROUP);
    }

    private void see(Event event) {
        seen.add(event.text() + "/" + event.deliveryCount());
    }

    private void seeAndWait(Event event) throws InterruptedException {
        see(event);
        release.await();
    }

    /** Treats an interrupt as much Java code does. */
    private void seeAndWaitQuietly(Event event) {
        try {
            seeAndWait(event);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private GroupInfo group() {
        return direct.admin().group(stream, TOPIC, GROUP).orElseThrow();
    }

    private void awaitFinished() {
        until(() -> !seen.isEmpty() && group().lag() == 0);
    }

    @Test
    void createsItsGroupAndHandlesEachKeyInOrder() {
        store(IntStream.range(10, 50)
                .mapToObj(i -> Message.text(i % 4 + ":" + i).withKey("k" + i % 4))
                .toList());
        worker().concurrency(4).maxMessages(3).start(this::see);
        awaitFinished();
        assertThat(seen).hasSize(40).allMatch(one -> one.endsWith("/1"));
        List.of("0", "1", "2", "3")
                .forEach(key -> assertThat(
                                seen.stream().filter(one -> one.startsWith(key)).toList())
                        .isSorted());
    }

    @Test
    void aFailureCountsOnlyForItsEventAndARejectedOneIsADeadLetter() {
        Admin admin = client.admin();
        admin.createTopic(stream, "dead", 1, Map.of());
        admin.createGroup(stream, TOPIC, GROUP, Map.of("backoff", "1h", "backoff_max", "1h"));
        admin.updateGroup(stream, TOPIC, GROUP, Map.of("dead_letter_topic", "dead"));
        store(Stream.of("a", "flaky", "bad", "b")
                .map(text -> Message.text(text).withKey("k"))
                .toList());
        worker().maxMessages(10).start(event -> {
            see(event);
            if (event.text().equals("flaky") && event.deliveryCount() == 1) {
                throw new RetryException("later", Duration.ofMillis(1));
            } else if (event.text().equals("bad")) {
                throw new RejectException("ü".repeat(200));
            }
        });
        awaitFinished();
        assertThat(seen).containsExactly("a/1", "flaky/1", "flaky/2", "bad/1", "b/1");
        assertThat(texts(direct.newReader(stream, "dead").build().poll(PATIENCE).events()))
                .containsExactly("bad");
        assertThat(group().deadLetters()).isOne();
        assertThat(group().options()).containsKey("dead_letter_topic");
    }

    @Test
    void outlastsAnOutageAndRepeatsALostAcknowledgement() throws IOException {
        store("a");
        proxy.goAway();
        proxy.next(FaultyProxy.REPORT, proxy.loseReply(), FaultyProxy.refuse(503, "server_busy", 0), proxy.loseReply());
        var listener = new WorkerListener() {
            @Override
            public void onOutage(KeptlogException why) {
                seen.add(why.code());
            }

            @Override
            public void onUnconfirmed(List<Event> events, KeptlogException why) {
                seen.add(why.code());
            }
        };
        Worker worker = worker().listener(listener).start(this::see);
        until(() -> seen.size() == 1);
        proxy.comeBack();
        until(() -> proxy.count(FaultyProxy.REPORT) == 4);
        worker.close();
        assertThat(seen).containsExactly("no_reply", "a/1");
        assertThat(group().lag()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aWorkerThatStopsOrPausesAfterALostReplyGivesItsJobsBack(boolean pauses) {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("max_deliveries", "1", "lease", "1h"));
        store("a");
        proxy.next("slots=", (exchange, body) -> {
            var _ = proxy.forward(exchange, body);
            release.await();
        });
        Worker worker = worker().start(event -> seen.add("too early"));
        until(() -> direct.admin().job(stream, TOPIC, GROUP, 0, 0).state() == Job.State.RUNNING);
        if (pauses) {
            worker.pause();
        } else {
            worker.stop();
        }
        release.countDown();

        worker().start(this::see);

        awaitFinished();
        assertThat(seen).containsExactly("a/1");
    }

    @Test
    void aWorkerGivesBackTheJobsOfACallThatALaterPartitionHasRefused() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("max_deliveries", "1", "lease", "1h"));
        store("a");
        proxy.next("slots=", (exchange, body) -> {
            var _ = proxy.forward(exchange, body);
            FaultyProxy.refuse(503, "not_primary", 1).apply(exchange, body);
        });

        worker().start(this::see);

        awaitFinished();
        assertThat(seen).containsExactly("a/1");
    }

    @Test
    void aServerThatStopsIsAnOutageOnlyIfNoOtherTakesOver() {
        store("a");
        var nanos = new AtomicLong();
        var listener = new WorkerListener() {
            @Override
            public void onOutage(KeptlogException why) {
                seen.add(why.code());
            }
        };
        var stopping = FaultyProxy.refuse(503, "shutting_down", 0);
        proxy.next("?wait=", stopping, stopping);
        worker().nanoClock(() -> nanos.addAndGet(seen.isEmpty() ? 0 : 10_000_000_000L))
                .listener(listener)
                .start(this::see);
        until(() -> !seen.isEmpty());
        assertThat(seen).containsExactly("a/1");

        // An idle worker's wait for work may take the first of these.
        proxy.next("?wait=", stopping, stopping, stopping);
        until(() -> seen.contains("shutting_down"));
    }

    @Test
    void extendsItsLeaseAndInterruptsTheHandlerWhenTheClaimIsLost() {
        store("a");
        proxy.next(
                FaultyProxy.EXTENSION,
                FaultyProxy.refuse(503, "server_busy", 0),
                proxy::pass,
                FaultyProxy.refuse(409, "claim_expired", 0));
        worker().lease(Duration.ofSeconds(2)).start(event -> {
            see(event);
            if (event.deliveryCount() == 1) {
                release.await();
            }
        });
        awaitFinished();
        assertThat(seen).containsExactly("a/1", "a/2");
    }

    @Test
    void aHandlerThatTakesTooLongIsInterrupted() {
        store("a");
        worker().handlerTimeout(Duration.ofMillis(50)).start(this::seeAndWait);
        until(() -> seen.contains("a/2"));
    }

    @Test
    void aTimeoutCountsWhateverTheHandlerThenThrows() {
        client.admin().createGroup(stream, TOPIC, GROUP, Map.of("max_deliveries", "1"));
        store("a");
        worker().handlerTimeout(Duration.ofMillis(50)).start(event -> {
            seeAndWaitQuietly(event);
            throw new ReturnException("interrupted");
        });
        JobReport dead = direct.admin().awaitJob(stream, TOPIC, GROUP, 0, 0, PATIENCE);
        assertThat(dead.state()).isEqualTo(Job.State.DEAD);
        assertThat(dead.reason()).contains("time limit of 50 ms");
    }

    @Test
    void aShutdownFinishesTheRunningEventAndReturnsTheOthersUncounted() {
        store("a", "b");
        Worker first = worker().maxMessages(2).lease(Duration.ofHours(1)).start(this::seeAndWait);
        until(() -> seen.size() == 1);
        first.stop();
        release.countDown();
        first.termination().join();
        assertThat(seen).containsExactly("a/1");
        worker().start(this::see);
        awaitFinished();
        assertThat(seen).containsExactly("a/1", "b/1");
    }

    @Test
    void aShutdownThatCannotWaitReturnsTheRunningEventUncounted() {
        store("a");
        Worker first = worker().shutdownTimeout(Duration.ZERO).start(this::seeAndWait);
        until(() -> seen.size() == 1);
        first.close();
        worker().start(this::see);
        awaitFinished();
        assertThat(seen).containsExactly("a/1", "a/1");
    }

    @Test
    void aHandlerThatReturnsAfterItsInterruptHasNotFinished() {
        store("a");
        Worker first = worker().shutdownTimeout(Duration.ZERO).start(this::seeAndWaitQuietly);
        until(() -> seen.size() == 1);
        first.close();
        assertThat(group().lag()).isOne();
        worker().handlerTimeout(Duration.ofMillis(50)).start(this::seeAndWaitQuietly);
        until(() -> seen.size() >= 3);
        assertThat(seen).startsWith("a/1", "a/1", "a/2");
    }

    @Test
    void aCloseThatIsInterruptedAcknowledgesNothingUnfinished() {
        store("a");
        var threads = new CopyOnWriteArrayList<Thread>();
        Worker first = worker().start(event -> {
            threads.add(Thread.currentThread());
            seeAndWaitQuietly(event);
        });
        until(() -> seen.size() == 1);
        Thread.currentThread().interrupt();
        first.close();
        assertThat(Thread.interrupted()).isTrue();
        until(() -> !threads.getFirst().isAlive());
        assertThat(group().lag()).isOne();
    }

    @Test
    void saysWhenItCannotExtendALease() {
        store("a");
        proxy.next(FaultyProxy.EXTENSION, FaultyProxy.refuse(503, "server_busy", 0));
        var heard = new CopyOnWriteArrayList<String>();
        var listener = new WorkerListener() {
            @Override
            public void onOutage(KeptlogException why) {
                heard.add(why.code());
            }

            @Override
            public void onRecovery() {
                heard.add("back");
            }
        };
        worker().lease(Duration.ofSeconds(2)).listener(listener).start(this::seeAndWait);
        until(() -> proxy.count(FaultyProxy.EXTENSION) >= 2);
        assertThat(heard).first().isIn("server_busy", "no_reply");
        until(() -> heard.contains("back"));
        release.countDown();
    }

    @Test
    void aDelayBeyondTheServersLimitIsTheLongestOne() throws Exception {
        store("a");
        Worker worker = worker().start(event -> {
            see(event);
            throw new RetryException("next year", Duration.ofDays(365));
        });
        until(() -> seen.size() == 1);
        worker.close();
        assertThat(call("GET", "~/consumer-groups/" + GROUP, "")
                        .path("retrying")
                        .asInt())
                .isOne();
    }

    private List<String> reasons() throws IOException, InterruptedException {
        return call("GET", "~/consumer-groups/" + GROUP, "")
                .path("blocked_messages")
                .findValuesAsString("reason");
    }

    /** As a handler with a transaction: a call that throws has done nothing. */
    @Test
    void aBatchThatNamesItsBadEventLosesNoOtherAndCountsOnlyThatOne() throws Exception {
        store("a", "b", "bad", "c");
        worker().startBatch(events -> {
            int bad = texts(events).indexOf("bad");
            if (bad >= 0) {
                throw new BatchFailedException(events.get(bad), new RejectException("no such customer"));
            }
            seen.add(texts(events) + "/" + events.getLast().deliveryCount());
        });
        until(() -> seen.size() == 2);
        assertThat(seen).containsExactly("[a, b]/1", "[c]/1");
        assertThat(reasons()).containsExactly("no such customer");
    }

    @Test
    void aBatchThatNamesNoEventIsSearchedForItAndTheReasonBeginsWithTheRootCause() throws Exception {
        client.admin().createGroup(stream, TOPIC, GROUP, Map.of("max_deliveries", "1"));
        store("a", "bad", "b", "c");
        worker().startBatch(events -> {
            if (texts(events).contains("bad")) {
                throw new IllegalStateException("x".repeat(300), new RuntimeException(new IOException("disk full")));
            }
            events.forEach(this::see);
        });
        until(() -> seen.size() == 3);
        assertThat(seen).containsExactly("a/1", "b/1", "c/1");
        assertThat(reasons())
                .singleElement()
                .asString()
                .startsWith("java.io.IOException: disk full (in java.lang.IllegalStateException: x");
    }

    @Test
    void aReturnWithADelayIsNotCountedAndLetsOthersGoFirst() {
        store("away", "b");
        worker().start(event -> {
            see(event);
            if (seen.size() == 1) {
                throw new ReturnException("away", Duration.ofSeconds(3));
            }
        });
        awaitFinished();
        assertThat(seen).containsExactly("away/1", "b/1", "away/1");
    }

    @Test
    void aPausedWorkerGivesItsEventsBackAndGoesOnWhenResumed() {
        store("a", "b");
        var virtual = new CopyOnWriteArrayList<Boolean>();
        Worker worker = worker().maxMessages(2)
                .threadFactory(Thread.ofVirtual().factory())
                .start(event -> {
                    virtual.add(Thread.currentThread().isVirtual());
                    seeAndWait(event);
                });
        until(() -> seen.size() == 1);
        worker.pause();
        release.countDown();
        until(() -> proxy.count(FaultyProxy.REPORT) == 1);
        Worker other = direct.newWorker(stream, TOPIC, GROUP).start(event -> seen.add("other " + event.text()));
        awaitFinished();
        other.close();
        store("c");
        assertThat(worker.isPaused()).isTrue();
        assertThat(seen).containsExactly("a/1", "other b");

        worker.resume();
        until(() -> seen.contains("c/1"));
        assertThat(virtual).containsOnly(true);
        worker.pause();
        worker.stop();
        worker.termination().join();
    }

    @Test
    void aGroupSaysThatItHasPausedItself() {
        Map<String, String> options = Map.of("pause_after", "1", "on_dead_letter", "skip");
        assertThat(client.admin().createGroup(stream, TOPIC, GROUP, options).isPaused())
                .isFalse();
        store("a");
        worker().start(event -> {
            throw new RejectException("broken");
        });
        until(() -> group().isPaused());
        assertThat(group().pauseReason()).isNotBlank();
    }

    @Test
    void eventsWhoseLeaseHasRunOutRunAloneInTheirLastDelivery() throws Exception {
        client.admin().createGroup(stream, TOPIC, GROUP, Map.of("backoff", "1ms", "max_deliveries", "2"));
        store("killer", "neighbour");
        call("POST", "~/consumer-groups/" + GROUP + "/claims?max_messages=2&lease=1s", "");
        until(() -> !group().json().contains("\"open_claims\":1"));
        store("a", "b", "c", "d");
        var running = new ConcurrentLinkedQueue<String>();
        var company = new ConcurrentLinkedQueue<List<String>>();
        worker().concurrency(4).start(event -> {
            running.add(event.text());
            company.add(List.copyOf(running));
            // The work, during which another handler could start.
            var _ = release.await(300, TimeUnit.MILLISECONDS);
            running.remove(event.text());
            see(event);
        });
        awaitFinished();
        assertThat(seen).containsExactlyInAnyOrder("killer/2", "neighbour/2", "a/1", "b/1", "c/1", "d/1");
        assertThat(company)
                .filteredOn(together -> together.contains("killer") || together.contains("neighbour"))
                .containsExactlyInAnyOrder(List.of("killer"), List.of("neighbour"));
    }

    /** As a handler that reads from a socket. Its second delivery hangs too, while it runs alone. */
    @Test
    void aHandlerThatIgnoresItsTimeoutHoldsOnlyItsOwnThread() {
        client.admin().createGroup(stream, TOPIC, GROUP, Map.of("backoff", "1ms", "max_deliveries", "2"));
        store("hangs");
        worker().concurrency(3)
                .lease(Duration.ofSeconds(3))
                .handlerTimeout(Duration.ofMillis(200))
                .shutdownTimeout(Duration.ofMillis(200))
                .start(event -> {
                    see(event);
                    if (event.text().equals("hangs")) {
                        Uninterruptibles.awaitUninterruptibly(release);
                    }
                });
        try {
            until(() -> seen.contains("hangs/2"));
            store("next");
            until(() -> seen.contains("next/1"));
        } finally {
            release.countDown();
        }
    }

    @Test
    void aRetryNotBeforeSomeTimeKeepsALongerBackOff() {
        client.admin().createGroup(stream, TOPIC, GROUP, Map.of("backoff", "1h"));
        store("a");
        Worker worker = worker().start(event -> {
            see(event);
            throw RetryException.notBefore("busy", Duration.ofMinutes(1));
        });
        until(() -> seen.size() == 1);
        worker.close();
        assertThat(client.admin().jobs(stream, TOPIC, GROUP, JobFilter.in(Job.State.RETRYING)))
                .singleElement()
                .satisfies(job -> assertThat(job.reason()).isEqualTo("busy"))
                .satisfies(job -> assertThat(job.due()).isAfter(Instant.now().plus(Duration.ofMinutes(50))));
    }

    /** The first extensions hang, as those of a stalled partition do. */
    @Test
    void extensionsAreSharedAndThoseThatHangDelayNoOthers() {
        int jobs = 24;
        store(IntStream.range(0, jobs).mapToObj(i -> Message.text("j" + i)).toList());
        FaultyProxy.Fault hang = proxy.holdUntil(release, proxy::pass);
        var shared = new AtomicInteger();
        FaultyProxy.Fault count = (exchange, body) -> {
            shared.accumulateAndGet(
                    JsonMapper.shared().readTree(body).path("progress").size(), Math::max);
            proxy.pass(exchange, body);
        };
        proxy.next(FaultyProxy.EXTENSION, hang, hang);
        proxy.next(FaultyProxy.EXTENSION, Collections.nCopies(jobs, count).toArray(FaultyProxy.Fault[]::new));
        worker().concurrency(jobs).lease(Duration.ofHours(1)).start(event -> {
            event.job().setProgress(1);
            seeAndWait(event);
        });
        try {
            await().atMost(Duration.ofSeconds(20)).until(() -> shared.get() > 1);
        } finally {
            release.countDown();
        }
    }

    @Test
    void stopsInsteadOfStartingOverWhenItsGroupIsDeleted() {
        store("a");
        Worker worker = worker().start(this::see);
        awaitFinished();
        direct.admin().deleteGroup(stream, TOPIC, GROUP);
        assertThatThrownBy(worker.termination()::join).cause().hasFieldOrPropertyWithValue("status", 404);
        assertThat(direct.admin().groups(stream, TOPIC)).isEmpty();
    }
}
