// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Stall;
import io.keptlog.domain.Stall.Cause;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Shell;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.FileOutputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.bookkeeper.bookie.CheckpointSource;
import org.apache.bookkeeper.bookie.CheckpointSource.Checkpoint;
import org.apache.bookkeeper.bookie.EntryMemTable;
import org.apache.bookkeeper.bookie.Journal;
import org.apache.bookkeeper.common.util.OrderedExecutor;
import org.apache.bookkeeper.common.util.OrderedScheduler;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real threads of the real libraries. The test runs the rounds, so it does not wait for their time. */
class StallFinderTest {
    private static final Duration SOON = Duration.ofSeconds(60);

    private final StallFinder finder = new StallFinder();
    private final CountDownLatch released = new CountDownLatch(1);
    private final ReentrantLock lock = new ReentrantLock();
    private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(
            1, Thread.ofPlatform().daemon().name("watched-loop").factory(), NioIoHandler.newFactory());

    @AfterEach
    void release() {
        released.countDown();
        loop.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    private void hang() {
        Uninterruptibles.awaitUninterruptibly(released);
    }

    private void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }

    private void blockLoopBehind(Runnable owner) {
        Thread.ofPlatform().daemon().name("owner").start(() -> locked(owner));
        Await.until("the lock is taken", SOON, lock::isLocked);
        loop.execute(() -> locked(() -> {}));
    }

    private List<Stall> afterRounds(int rounds, boolean onTime, String thread) {
        for (int i = 0; i < rounds; i++) {
            finder.round(onTime);
        }
        return finder.round(onTime).stalls().stream()
                .filter(stall -> stall.thread().contains(thread))
                .toList();
    }

    /** @param frame tells the expected stall from a thread that has not had a processor yet */
    private Stall awaitStall(String thread, Cause cause, String frame) {
        var found = new ArrayList<Stall>();
        Await.until(
                thread + " stalls with " + cause,
                SOON,
                () -> found.addAll(afterRounds(StallFinder.STALLED_ROUNDS, true, thread).stream()
                        .filter(stall -> stall.cause() == cause && stall.stack().contains(frame))
                        .toList()));
        return found.getFirst();
    }

    @Test
    void aBlockedEventLoopIsReportedWithTheOwnerOfItsLockUntilItIsIdleAgain() {
        blockLoopBehind(this::hang);
        assertThat(afterRounds(2 * StallFinder.STALLED_ROUNDS, false, "watched-loop"))
                .as("late rounds")
                .isEmpty();

        Stall stall = awaitStall("watched-loop", Cause.BLOCKED, "StallFinderTest.hang");
        assertThat(stall.essential()).isTrue();
        assertThat(stall.finding().text()).contains("waits for a lock of \"owner\"");

        released.countDown();
        Await.until(
                "no stall",
                SOON,
                () -> afterRounds(2 * StallFinder.STALLED_ROUNDS, true, "watched-loop")
                        .isEmpty());
    }

    @Test
    void anEventLoopBehindAWaitWithADeadlineIsNotBlocked() {
        blockLoopBehind(() -> Deadline.in(Duration.ofHours(1)).await(released));
        awaitStall("watched-loop", Cause.BUSY, "parkNanos");
        assertThat(afterRounds(5, true, "watched-loop")).noneMatch(stall -> stall.cause() == Cause.BLOCKED);
    }

    @Test
    void anEventLoopBehindAFileIsBlamedOnTheDisk(@TempDir Path directory) throws Exception {
        String pipe = directory.resolve("pipe").toString();
        Shell.run("mkfifo", pipe);
        var opening = new FutureTask<>(() -> new FileOutputStream(pipe));
        blockLoopBehind(opening);
        try {
            awaitStall("watched-loop", Cause.DISK, "FileOutputStream.open0");
            assertThat(finder.round(true).slow()).isTrue();
        } finally {
            try (var _ = new RandomAccessFile(pipe, "rw")) {
                opening.get().close();
            }
        }
    }

    /** The thread that flushes to a slow disk keeps working, so it does not show the cause. */
    @Test
    void aBookieThatWaitsForRoomInItsMemoryTableIsBlamedOnTheDisk() throws Exception {
        var journal = new CheckpointSource() {
            @Override
            public Checkpoint newCheckpoint() {
                return Checkpoint.MIN;
            }

            @Override
            public void checkpointComplete(Checkpoint checkpoint, boolean compact) {}
        };
        int tableBytes = 1_000;
        var table = new EntryMemTable(
                new ServerConfiguration().setSkipListSizeLimit(tableBytes), journal, NullStatsLogger.INSTANCE);
        table.addEntry(1, 0, ByteBuffer.allocate(2 * tableBytes), full -> {});
        var adding = loop.submit(() -> table.addEntry(1, 1, ByteBuffer.allocate(1), full -> {}));
        try {
            awaitStall("watched-loop", Cause.DISK, "Semaphore.acquireUninterruptibly");
        } finally {
            table.flush((ledger, entry, bytes) -> {}, Checkpoint.MAX);
        }
        assertThat(adding).succeedsWithin(SOON);
    }

    @Test
    void tasksThatMayWaitForOtherMachinesAreReportedLateAndAreNotEssential() {
        var workers = OrderedExecutor.newBuilder()
                .name("watched-worker")
                .numThreads(1)
                .build();
        var timers = OrderedScheduler.newSchedulerBuilder()
                .name("watched-timer")
                .numThreads(1)
                .build();
        try (var task = new PeriodicTask("watched-task", SOON, this::hang);
                var resting = new PeriodicTask("resting-task", SOON, this::hang)) {
            task.start(Duration.ZERO);
            resting.start(Duration.ofHours(1));
            workers.execute(this::hang);
            var _ = timers.schedule(this::hang, 0, TimeUnit.SECONDS);
            for (String thread : List.of("watched-task", "watched-worker", "watched-timer")) {
                Stall stall = awaitStall(thread, Cause.BLOCKED, "StallFinderTest.hang");
                assertThat(stall.essential()).isFalse();
                assertThat(stall.seconds()).isGreaterThanOrEqualTo(StallFinder.STALLED_TASK_ROUNDS);
            }
            assertThat(afterRounds(0, true, "resting-task")).isEmpty();
            released.countDown();
        } finally {
            workers.shutdown();
            timers.shutdown();
        }
    }

    @Test
    void theOtherLibrariesStillHaveTheMethodsByWhichTheirThreadsAreKnown() throws ClassNotFoundException {
        assertThat(Class.forName("org.apache.tomcat.util.net.NioEndpoint$Poller"))
                .hasDeclaredMethods("run");
        assertThat(Class.forName("org.apache.zookeeper.ClientCnxn$EventThread")).hasDeclaredMethods("processEvent");
        assertThat(Journal.class).hasDeclaredMethods("logAddEntry");
    }
}
