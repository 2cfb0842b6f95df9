// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Workers with the default settings, whose jobs are short enough to be prefetched. */
@Tag("long")
class ClientPrefetchTest extends ClientFixture {
    private static final String GROUP = "billing";
    private static final int JOBS = 600;

    private final Queue<Event> handled = new ConcurrentLinkedQueue<>();
    private final Queue<String> complaints = new ConcurrentLinkedQueue<>();
    private final CountDownLatch release = new CountDownLatch(1);
    private final CountDownLatch blocked = new CountDownLatch(1);

    @AfterEach
    void letGo() {
        release.countDown();
    }

    private Worker.Builder worker(KeptlogClient through) {
        return through.newWorker(stream, TOPIC, GROUP).listener(new WorkerListener() {
            @Override
            public void onUnconfirmed(List<Event> events, KeptlogException why) {
                complaints.add(why.code());
            }

            @Override
            public void onFailure(Event event, Throwable failure) {
                // The handlers fail on purpose.
            }
        });
    }

    private void given(int keys, Map<String, String> options) {
        direct.admin().createGroup(stream, TOPIC, GROUP, options);
        store(IntStream.range(0, JOBS)
                .mapToObj(i -> Message.text("job").withKey("k" + i % keys))
                .toList());
    }

    private GroupInfo group() {
        return direct.admin().group(stream, TOPIC, GROUP).orElseThrow();
    }

    private List<Job> running() {
        return direct.admin()
                .jobs(stream, TOPIC, GROUP, JobFilter.in(Job.State.RUNNING))
                .toList();
    }

    private void assertEachWasHandledOnceInItsFirstDelivery() {
        until(() -> handled.size() >= JOBS && group().lag() == 0);
        assertThat(handled.stream().map(Event::offset).sorted())
                .containsExactlyElementsOf(LongStream.range(0, JOBS).boxed().toList());
        assertThat(handled).allMatch(event -> event.deliveryCount() == 1);
        assertThat(complaints).isEmpty();
    }

    /** Blocks once, in the middle of the jobs. */
    private void handleOrBlock(Event event) throws InterruptedException {
        if (event.offset() == JOBS / 2 && blocked.getCount() > 0) {
            blocked.countDown();
            release.await();
        }
        handled.add(event);
    }

    @Test
    void theJobsOfOneClaimKeepTheirOwnPayloadsAndDeliveryCounts() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("backoff", "0s"));
        // Some are larger than the buffer of a reply.
        IntFunction<String> text = i -> i + "x".repeat(i % 50 == 7 ? 40_000 : i % 9 * 300);
        store(IntStream.range(0, JOBS)
                .mapToObj(i -> Message.text(text.apply(i)))
                .toList());

        worker(client).start(event -> {
            if (event.offset() % 7 == 3 && event.deliveryCount() == 1) {
                throw new IllegalStateException("the first try fails");
            }
            handled.add(event);
        });

        until(() -> handled.size() >= JOBS && group().lag() == 0);
        assertThat(handled.stream().map(Event::offset)).doesNotHaveDuplicates();
        assertThat(handled)
                .allMatch(event -> event.text().equals(text.apply((int) event.offset())))
                .allMatch(event -> event.deliveryCount() == (event.offset() % 7 == 3 ? 2 : 1));
    }

    @Test
    void shortJobsShareTheirRequests() {
        given(JOBS, Map.of());
        worker(client).concurrency(4).start(handled::add);
        assertEachWasHandledOnceInItsFirstDelivery();
        assertThat(proxy.count("/work")).isLessThan(JOBS / 4);
    }

    @Test
    void threadsShareTheirRequestsAlsoIfTheirJobsFailAndCannotBePrefetched() {
        given(JOBS, Map.of("max_deliveries", "1", "order", "none", "pause_after", "0"));
        var together = new CyclicBarrier(20);
        worker(client).concurrency(20).start(event -> {
            together.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            throw new IllegalStateException("job " + event.offset());
        });

        until(() -> group().deadLetters() == JOBS);

        assertThat(proxy.requests).hasSizeLessThan(JOBS / 2);
        assertThat(direct.admin().jobs(stream, TOPIC, GROUP, JobFilter.in(Job.State.DEAD)))
                .allMatch(job -> job.reason().endsWith("job " + job.event().offset()));
    }

    @Test
    void aNumberThatTheProgramHasSetIsKept() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of());
        store("a", "b", "c", "d", "e");
        worker(client).maxMessages(1).start(handled::add);
        until(() -> handled.size() == 5 && group().lag() == 0);
        assertThat(proxy.count("prefetch")).isZero();
        assertThat(proxy.requests)
                .filteredOn(request -> request.endsWith(FaultyProxy.REPORT))
                .hasSize(5)
                .allMatch(request -> request.contains("slots=1"));
    }

    /** If each claim stayed with one thread, the thread would change only between claims. */
    @Test
    void theThreadsOfAWorkerHandleOneClaimTogether() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of());
        store(IntStream.range(0, 5 * JOBS).mapToObj(i -> Message.text("job")).toList());
        Map<Long, Thread> threads = new ConcurrentHashMap<>();
        worker(client).concurrency(8).start(event -> {
            threads.put(event.offset(), Thread.currentThread());
            LockSupport.parkNanos(500_000);
        });
        until(() -> threads.size() == 5 * JOBS);
        long changesOfThread = LongStream.range(1, 5 * JOBS)
                .filter(offset -> !threads.get(offset).equals(threads.get(offset - 1)))
                .count();
        assertThat(changesOfThread).isGreaterThan(proxy.count("slots="));
    }

    @ParameterizedTest
    @ValueSource(strings = {"key", "partition"})
    void theOrderHoldsAcrossThreadsWorkersAndFailures(String order) {
        given(7, Map.of("order", order, "backoff", "1ms"));
        Map<String, Long> last = new ConcurrentHashMap<>();
        Set<String> busy = ConcurrentHashMap.newKeySet();
        EventHandler handler = event -> {
            String lane = order.equals("key") ? event.key() : "";
            if (!busy.add(lane) || last.getOrDefault(lane, -1L) >= event.offset()) {
                complaints.add("out of order: " + event);
            }
            LockSupport.parkNanos(100_000);
            busy.remove(lane);
            if (event.offset() % 50 == 49 && event.deliveryCount() == 1) {
                throw new IllegalStateException("once");
            }
            last.put(lane, event.offset());
            handled.add(event);
        };
        worker(client).concurrency(4).start(handler);
        worker(direct).concurrency(4).start(handler);
        until(() -> handled.size() >= JOBS && group().lag() == 0);
        assertThat(complaints).isEmpty();
        assertThat(handled)
                .hasSize(JOBS)
                .allMatch(event -> event.deliveryCount() == (event.offset() % 50 == 49 ? 2 : 1));
        assertThat(proxy.count("prefetch")).isPositive();
    }

    @Test
    void aSlowJobKeepsNoOtherFromAnIdleWorkerAndDelaysNoAcknowledgement() throws InterruptedException {
        given(JOBS, Map.of("lease", "1h"));
        worker(client).start(this::handleOrBlock);
        blocked.await();
        worker(direct).start(handled::add);
        until(() -> group().lag() == 1);
        assertThat(running()).hasSize(1);
        release.countDown();
        assertEachWasHandledOnceInItsFirstDelivery();
    }

    @Test
    void aShutdownGivesEverythingBackUncounted() throws InterruptedException {
        given(JOBS, Map.of("lease", "1h"));
        Worker first = worker(client).shutdownTimeout(Duration.ZERO).start(this::handleOrBlock);
        blocked.await();
        first.close();
        worker(direct).start(handled::add);
        assertEachWasHandledOnceInItsFirstDelivery();
    }

    @Test
    void aPauseStartsNoPrefetchedJob() throws InterruptedException {
        given(JOBS, Map.of("lease", "1h"));
        Worker worker = worker(client).start(this::handleOrBlock);
        blocked.await();
        worker.pause();
        release.countDown();
        until(() -> running().isEmpty());
        assertThat(handled).hasSize(JOBS / 2 + 1);
        worker.resume();
        assertEachWasHandledOnceInItsFirstDelivery();
    }

    @Test
    void aTimeoutCountsOnlyForItsJob() {
        given(JOBS, Map.of("backoff", "1ms"));
        worker(client).concurrency(3).handlerTimeout(Duration.ofSeconds(2)).start(this::handleOrBlock);
        until(() -> handled.size() >= JOBS && group().lag() == 0);
        assertThat(handled)
                .hasSize(JOBS)
                .allMatch(event -> event.deliveryCount() == (event.offset() == JOBS / 2 ? 2 : 1));
    }

    @Test
    void aLaterJobOfAClaimGetsItsWholeTime() throws InterruptedException {
        store("first", "second");
        Duration limit = Duration.ofSeconds(2);
        var endOfFirst = new AtomicLong();
        var interruptedAfter = new LinkedBlockingQueue<Duration>();
        worker(client).maxMessages(2).handlerTimeout(limit).start(event -> {
            if (event.offset() == 0) {
                Await.pause(200);
                endOfFirst.set(System.nanoTime());
                return;
            }
            try {
                release.await();
            } finally {
                interruptedAfter.add(Duration.ofNanos(System.nanoTime() - endOfFirst.get()));
            }
        });
        assertThat(interruptedAfter.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .isGreaterThanOrEqualTo(limit);
    }

    @Test
    void scatteredRejectionsAreNoRowOfDeadLetters() {
        given(JOBS, Map.of("pause_after", "2", "on_dead_letter", "skip"));
        worker(client).start(event -> {
            if (event.offset() % 40 == 39) {
                throw new RejectException("broken");
            }
        });
        until(() -> group().deadLetters() == JOBS / 40);
        assertThat(group().isPaused()).isFalse();
    }

    @Test
    void aLostReplyWithPrefetchedJobsCountsForNoneAndLosesNoAcknowledgement() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of());
        store(IntStream.range(0, 40).mapToObj(i -> Message.text("job")).toList());
        proxy.next("prefetch", proxy.loseReply());
        worker(client).lease(Duration.ofHours(1)).start(handled::add);
        until(() -> handled.size() >= 40 && group().lag() == 0);
        assertThat(handled).allMatch(event -> event.deliveryCount() == 1);
        assertThat(proxy.count("/work" + FaultyProxy.REPORT)).isPositive();
    }

    @Test
    void aGroupWithALimitGivesAThreadOneJobAtATime() throws Exception {
        given(JOBS, Map.of("rate_limit", "100000/s"));
        var claimed = new ConcurrentLinkedQueue<Integer>();
        try (Worker worker = worker(direct).start(event -> {
            if (event.offset() % 100 == 99) {
                claimed.add(running().size());
            }
            handled.add(event);
        })) {
            assertEachWasHandledOnceInItsFirstDelivery();
        }
        assertThat(claimed).containsOnly(1);
    }
}
