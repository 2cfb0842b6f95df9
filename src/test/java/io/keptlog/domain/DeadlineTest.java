// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class DeadlineTest {
    private final Deadline later = Deadline.in(Duration.ofSeconds(30));
    private final Deadline over = Deadline.inMillis(0);

    @AfterEach
    void clearTheFlag() {
        Thread.interrupted();
    }

    /** Waits with the interrupt flag set; the event comes when this thread has begun to wait in spite of it. */
    private static <T> T interrupted(Callable<T> wait, Runnable event) throws Exception {
        Thread waiting = Thread.currentThread();
        Thread.ofPlatform().daemon().start(() -> {
            while (waiting.getState() != Thread.State.TIMED_WAITING) {
                Thread.onSpinWait();
            }
            event.run();
        });
        waiting.interrupt();
        T result = wait.call();
        assertThat(waiting.isInterrupted())
                .as("the interrupt flag after the wait")
                .isTrue();
        return result;
    }

    @Test
    void waitsForALatchInSpiteOfAnInterrupt() throws Exception {
        var latch = new CountDownLatch(1);
        assertThat(over.await(latch)).isFalse();
        assertThat(interrupted(() -> later.await(latch), latch::countDown)).isTrue();
    }

    @Test
    void waitsForAConditionInSpiteOfAnInterrupt() throws Exception {
        var lock = new ReentrantLock();
        var changed = lock.newCondition();
        var done = new AtomicBoolean();
        lock.lock();
        try {
            assertThat(over.await(changed, done::get)).isFalse();
            Runnable change = () -> {
                lock.lock();
                try {
                    done.set(true);
                    changed.signalAll();
                } finally {
                    lock.unlock();
                }
            };
            assertThat(interrupted(() -> later.await(changed, done::get), change))
                    .isTrue();
            assertThat(over.await(changed, done::get)).isTrue();
        } finally {
            lock.unlock();
        }
    }

    @Test
    void waitsForAFutureInSpiteOfAnInterrupt() throws Exception {
        var future = new CompletableFuture<String>();
        assertThatThrownBy(() -> over.get(future)).isInstanceOf(TimeoutException.class);
        assertThat(interrupted(() -> later.get(future), () -> future.complete("done")))
                .isEqualTo("done");
    }

    @Test
    void passesOnWhyAFutureFailed() {
        var failure = new IllegalStateException("broken");
        assertThatThrownBy(() -> later.get(CompletableFuture.failedFuture(failure)))
                .isInstanceOf(ExecutionException.class)
                .hasCause(failure);
    }

    @Test
    void waitsForAThreadInSpiteOfAnInterrupt() throws Exception {
        var end = new CountDownLatch(1);
        Thread thread = Thread.ofPlatform().daemon().start(() -> later.await(end));
        assertThat(over.join(thread)).isFalse();
        assertThat(interrupted(() -> later.join(thread), end::countDown)).isTrue();
    }

    @Test
    void waitsForAPermitInSpiteOfAnInterrupt() throws Exception {
        var permits = new Semaphore(0);
        assertThat(over.tryAcquire(permits)).isFalse();
        assertThat(interrupted(() -> later.tryAcquire(permits), permits::release))
                .isTrue();
    }

    @Test
    void waitsForALockInSpiteOfAnInterrupt() throws Exception {
        var lock = new ReentrantLock();
        var held = new CountDownLatch(1);
        var release = new CountDownLatch(1);
        Thread.ofPlatform().daemon().start(() -> {
            lock.lock();
            try {
                held.countDown();
                later.await(release);
            } finally {
                lock.unlock();
            }
        });
        assertThat(later.await(held)).isTrue();
        assertThat(over.tryLock(lock)).isFalse();
        assertThat(interrupted(() -> later.tryLock(lock), release::countDown)).isTrue();
    }

    @Test
    void aDoorbellEndsOneWaitHoweverOftenItHasRung() {
        var bell = new Doorbell();
        assertThat(bell.await(over)).isFalse();
        bell.ring();
        bell.ring();
        assertThat(bell.await(over)).isTrue();
        assertThat(bell.await(over)).isFalse();

        Thread owner = Thread.currentThread();
        Thread.ofPlatform().daemon().start(() -> {
            Await.until("the owner waits", Duration.ofSeconds(30), () -> LockSupport.getBlocker(owner) != null);
            bell.ring();
        });
        assertThat(bell.await(later)).isTrue();
        assertThat(later.passed()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(ints = {20, 300, 1_200})
    void aParkThatNobodyEndsLastsUntilTheDeadlineInSpiteOfAnInterrupt(int millis) {
        assertTimeoutPreemptively(Duration.ofSeconds(20), () -> {
            Deadline deadline = Deadline.inMillis(millis);
            Thread.currentThread().interrupt();
            deadline.parkUntil(() -> false);
            assertThat(deadline.passed()).isTrue();
            assertThat(Thread.interrupted()).isTrue();
        });
    }
}
