// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import com.google.common.collect.Comparators;
import io.keptlog.archive.ShutdownState.Stage;
import io.keptlog.archive.commit.Cleaner;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules two background tasks: deleting expired commits with the {@link Cleaner}, and slowly reading the archive back to find damage. Each has a thread
 * of its own, so neither delays the other or a commit.
 */
final class Housekeeper {
    private static final Logger LOG = LoggerFactory.getLogger(Housekeeper.class);

    private static final Duration CHECK_EVERY = Duration.ofMinutes(1);
    private static final Duration RETRY_AFTER = Duration.ofMinutes(10);
    private static final Duration RETRY_MIN = Duration.ofSeconds(30);
    /**
     * A failed task pauses for this multiple of the time that it has run, because its next attempt has to repeat all
     * that work.
     */
    private static final int REST_FACTOR = 10;

    private final Committer committer;
    private final ObjectStore store;
    private final ArchiveSettings settings;
    private final InstantSource clock;
    private final ShutdownState shutdown;
    private final BooleanSupplier commitsFail;
    private final Map<String, Failure> failures = new ConcurrentHashMap<>();
    private final AtomicBoolean started = new AtomicBoolean();
    private volatile List<String> clockProblems = List.of();

    /** Only the clean-up's thread uses this field and the next. */
    private final ClockJumpDetector watch;

    private ClockJumpDetector.@Nullable Reading cleaned;

    Housekeeper(
            Committer committer,
            ObjectStore store,
            ArchiveSettings settings,
            InstantSource clock,
            ShutdownState shutdown,
            BooleanSupplier commitsFail) {
        this.committer = committer;
        this.store = store;
        this.settings = settings;
        this.clock = clock;
        this.shutdown = shutdown;
        this.commitsFail = commitsFail;
        this.watch = new ClockJumpDetector(clock, System::nanoTime);
    }

    private interface Task {
        /** Returns the pause before its next run. */
        Duration run(Runnable beforeObject) throws IOException;
    }

    /**
     * A task's last failure.
     *
     * @param objects how many objects the failed attempt had begun to read
     */
    private record Failure(String text, long objects) {}

    /**
     * Starts both tasks once the archive is known to belong to this server. They start even while commits fail, because
     * only the clean-up can make room in a full store.
     */
    void startIfDue() {
        if (committer.confirmed() == null || started.getAndSet(true)) {
            return;
        }
        start("clean-up", beforeObject -> clean());
        if (settings.verifyBytesPerSecond() > 0) {
            start("verification", this::verify);
        }
    }

    private void start(String name, Task task) {
        Thread.ofPlatform().daemon().name("archive-" + name).start(() -> {
            Duration pause = Duration.ZERO;
            while (!shutdown.await(Stage.WAITS_ENDED, Deadline.in(pause))) {
                pause = attempt(name, task);
            }
        });
    }

    /**
     * Runs a task once, and returns the pause before its next run. An earlier failure leaves the status as soon as this
     * attempt has read more objects than the failed one, because a whole verification can take a day.
     */
    private Duration attempt(String name, Task task) {
        long beganMillis = clock.millis();
        var objects = new AtomicLong();
        try {
            Duration pause = task.run(() -> {
                long begun = objects.incrementAndGet();
                failures.computeIfPresent(name, (same, last) -> begun > last.objects ? null : last);
            });
            failures.remove(name);
            return pause;
        } catch (IOException | RuntimeException | Error e) {
            if (shutdown.reached(Stage.WAITS_ENDED)) {
                return Duration.ZERO;
            }
            committer.doubtStore();
            var failure = new Failure("The " + name + " of the archive failed. " + e.getMessage(), objects.get());
            if (!failure.equals(failures.put(name, failure))) {
                LOG.warn("The {} of the archive failed, and the server keeps trying: {}", name, e.toString());
            }
        }
        if (awaitEndOfOutage()) {
            failures.remove(name);
            return Duration.ZERO;
        }
        long restMillis =
                Math.clamp(REST_FACTOR * (clock.millis() - beganMillis), RETRY_MIN.toMillis(), RETRY_AFTER.toMillis());
        return Comparators.min(Duration.ofMillis(restMillis), settings.verifyEvery());
    }

    /**
     * Waits until the store answers, and returns whether it was unreachable at first. This polls, because an idle
     * server may not ask the store for a minute.
     */
    private boolean awaitEndOfOutage() {
        boolean wasAway = false;
        do {
            try {
                var _ = ArchiveMarker.read(store);
                break;
            } catch (IOException | RuntimeException | Error e) {
                LOG.debug("The archive still cannot be read: {}", e.toString());
                wasAway = true;
            }
        } while (!shutdown.await(Stage.WAITS_ENDED, Deadline.in(Comparators.min(settings.interval(), RETRY_MIN))));
        return wasAway;
    }

    private Duration clean() throws IOException {
        ClockJumpDetector.Reading time = watch.read();
        Duration every = commitsFail.getAsBoolean() ? RETRY_AFTER : Cleaner.grace(settings.keep());
        if (cleaned != null
                && cleaned.steadySince().equals(time.steadySince())
                && cleaned.now().plus(every).isAfter(time.now())) {
            return CHECK_EVERY;
        }
        Cleaner.Result result =
                committer.clean(shutdown.rateLimiter(0, Stage.WAITS_ENDED), time.now(), time.steadySince());
        cleaned = time;
        if (result.deletedObjects() > 0) {
            LOG.info("Archive cleaned up: deleted_objects={}", result.deletedObjects());
        }
        result.problems().stream()
                .filter(problem -> !clockProblems.contains(problem))
                .forEach(problem -> LOG.warn("{}", problem));
        clockProblems = result.problems();
        return CHECK_EVERY;
    }

    private Duration verify(Runnable beforeObject) throws IOException {
        Duration left = settings.verifyEvery().minusMillis(Math.abs(clock.millis() - committer.verifiedMillis()));
        if (left.isPositive()) {
            return left;
        }
        var rateLimiter = shutdown.rateLimiter(settings.verifyBytesPerSecond(), Stage.WAITS_ENDED);
        // Do not verify while damaged objects wait to be uploaded again. The next pass after that reads everything from
        // the start.
        boolean intact = committer.damagedObjects() == 0
                && committer.verify(bytes -> {
                    beforeObject.run();
                    rateLimiter.before(bytes);
                });
        return intact ? settings.verifyEvery() : settings.interval();
    }

    List<String> problems() {
        return Stream.concat(failures.values().stream().map(Failure::text), clockProblems.stream())
                .toList();
    }
}
