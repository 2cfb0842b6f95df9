// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Admin;
import io.keptlog.client.KeptlogException;
import io.keptlog.spring.PublicationBacklog.Count;
import io.keptlog.spring.UnsentPublications.Row;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.modulith.events.core.EventPublicationRepository;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import org.springframework.util.Assert;

/**
 * Sends the publications that a failure or a crash has left in Spring Modulith's store, oldest first. Every instance does so without a lock, because
 * Keptlog stores a repeat once. Counting has a thread of its own, because a send can block for as long as the server is away.
 */
final class ModulithResubmitter implements SmartLifecycle {
    private static final Log LOG = LogFactory.getLog(ModulithResubmitter.class);
    /** So many publications are chosen at once, and at most so many are on their way. */
    private static final int PAGE = 10_000;

    private static final Duration ROOM_WAIT = Duration.ofMinutes(1);
    private static final Duration STOP_WAIT = Duration.ofSeconds(2);

    private final UnsentPublications unsent;
    private final EventPublicationRepository repository;
    private final ModulithExternalizer externalizer;
    private final PublicationBacklog backlog;
    private final Admin admin;
    private final Clock clock;
    private final Duration interval;
    private final Semaphore room = new Semaphore(PAGE);
    private final AtomicLong failedAgain = new AtomicLong();
    private volatile @Nullable ScheduledExecutorService threads;

    ModulithResubmitter(
            UnsentPublications unsent,
            EventPublicationRepository repository,
            ModulithExternalizer externalizer,
            PublicationBacklog backlog,
            Admin admin,
            Clock clock,
            Duration interval) {
        Assert.state(interval.toMillis() > 0, "keptlog.client.modulith.resubmit-interval must be positive.");
        this.unsent = unsent;
        this.repository = repository;
        this.externalizer = externalizer;
        this.backlog = backlog;
        this.admin = admin;
        this.clock = clock;
        this.interval = interval;
    }

    @Override
    public void start() {
        var factory = new CustomizableThreadFactory("keptlog-resubmitter-");
        factory.setDaemon(true);
        ScheduledExecutorService started = Executors.newScheduledThreadPool(2, factory);
        threads = started;
        var policy = new ResubmissionPolicy(interval);
        long millis = interval.toMillis();
        var _ = started.scheduleWithFixedDelay(this::count, 0, millis, TimeUnit.MILLISECONDS);
        var _ = started.scheduleWithFixedDelay(() -> runRound(policy), millis / 10, millis, TimeUnit.MILLISECONDS);
    }

    private void count() {
        try {
            Instant now = clock.instant();
            var count = new AtomicReference<>(new Count(0, 0, Duration.ZERO));
            unsent.forEach(row ->
                    count.updateAndGet(sum -> sum.plus(row.hasFailed(), Duration.between(row.publishedAt(), now))));
            backlog.counted(Objects.requireNonNull(count.get()), externalizer.lastFailure());
        } catch (RuntimeException | Error e) {
            LOG.warn("The unsent publications cannot be read.", e);
            backlog.cannotCount(NestedExceptionUtils.getMostSpecificCause(e).toString());
        }
        long failures = failedAgain.getAndSet(0);
        if (failures > 0) {
            LOG.warn("Resubmitted publications have failed, and will be tried again: count=" + failures + " last: "
                    + externalizer.lastFailure());
        }
    }

    private void runRound(ResubmissionPolicy policy) {
        try {
            if (backlog.unsent() > 0) {
                admin.ping();
                resubmitAll(policy.nextRound(
                        visitor -> unsent.forEach(row -> {
                            if (!externalizer.isSending(row.id())) {
                                visitor.accept(row);
                            }
                        }),
                        clock.instant()));
            }
        } catch (KeptlogException e) {
            LOG.warn("Unsent publications wait for the server: " + e.getMessage());
            policy.reset();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException | Error e) {
            // The executor would end the schedule without a word.
            LOG.warn("A round of resubmissions has failed.", e);
        }
    }

    private void resubmitAll(Predicate<Row> isDue) throws InterruptedException {
        NavigableSet<Row> page = oldest(isDue);
        // This instance's own publications have no known id until they leave its queue.
        while (!page.isEmpty() && externalizer.awaitQueued(ROOM_WAIT)) {
            for (Row row : page) {
                if (!isRunning() || !room.tryAcquire(ROOM_WAIT.toMillis(), TimeUnit.MILLISECONDS)) {
                    return;
                }
                CompletableFuture<Void> done = externalizer.resubmit(row, isSent -> record(row, isSent));
                var _ = done.whenComplete((nothing, failure) -> room.release());
            }
            if (page.size() < PAGE) {
                return;
            }
            Row last = page.last();
            page = oldest(isDue.and(row -> Row.OLDEST_FIRST.compare(row, last) > 0));
        }
    }

    private NavigableSet<Row> oldest(Predicate<Row> filter) {
        NavigableSet<Row> page = new TreeSet<>(Row.OLDEST_FIRST);
        unsent.forEach(row -> {
            if (filter.test(row) && page.add(row) && page.size() > PAGE) {
                page.pollLast();
            }
        });
        return page;
    }

    private void record(Row row, boolean isSent) {
        if (isSent) {
            repository.markCompleted(row.id(), clock.instant());
            return;
        }
        failedAgain.incrementAndGet();
        if (!row.hasFailed()) {
            repository.markFailed(row.id());
        }
    }

    /** A query gets a moment to end, because an interrupt closes the files of an embedded database. */
    @Override
    public void stop() {
        ScheduledExecutorService running = threads;
        threads = null;
        if (running != null) {
            running.shutdown();
            try {
                var _ = running.awaitTermination(STOP_WAIT.toMillis(), TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            running.shutdownNow();
        }
    }

    @Override
    public boolean isRunning() {
        return threads != null;
    }
}
