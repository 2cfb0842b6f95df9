// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.ShutdownState.Stage;
import io.keptlog.archive.commit.Cleaner;
import io.keptlog.archive.commit.Committer;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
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

    private final Committer committer;
    private final ArchiveSettings settings;
    private final InstantSource clock;
    private final ShutdownState shutdown;
    private final BooleanSupplier commitsFail;
    private final Map<String, String> failures = new ConcurrentHashMap<>();
    private final AtomicBoolean started = new AtomicBoolean();
    private volatile List<String> clockProblems = List.of();

    /** Only the clean-up's thread uses these. */
    private final ClockJumpDetector watch;

    private ClockJumpDetector.@Nullable Reading cleaned;

    Housekeeper(
            Committer committer,
            ArchiveSettings settings,
            InstantSource clock,
            ShutdownState shutdown,
            BooleanSupplier commitsFail) {
        this.committer = committer;
        this.settings = settings;
        this.clock = clock;
        this.shutdown = shutdown;
        this.commitsFail = commitsFail;
        this.watch = new ClockJumpDetector(clock, System::nanoTime);
    }

    /** Returns the pause before its next run. */
    private interface Task {
        Duration run() throws IOException;
    }

    /** Starts as soon as the archive is known to be this server's, even while commits fail, because a full store needs the clean-up. */
    void startIfDue() {
        if (committer.confirmed() == null || started.getAndSet(true)) {
            return;
        }
        start("clean-up", this::clean);
        if (settings.verifyBytesPerSecond() > 0) {
            start("verification", this::verify);
        }
    }

    private void start(String name, Task task) {
        Thread.ofPlatform().daemon().name("archive-" + name).start(() -> {
            Duration pause = Duration.ZERO;
            while (!shutdown.await(Stage.WAITS_ENDED, Deadline.in(pause))) {
                try {
                    pause = task.run();
                    failures.remove(name);
                } catch (IOException | RuntimeException | Error e) {
                    pause = RETRY_AFTER.compareTo(settings.verifyEvery()) < 0 ? RETRY_AFTER : settings.verifyEvery();
                    if (!shutdown.reached(Stage.WAITS_ENDED)) {
                        failures.put(name, "The " + name + " of the archive failed. " + e.getMessage());
                        LOG.warn(
                                "The {} of the archive failed; next attempt in {} s: {}",
                                name,
                                pause.toSeconds(),
                                e.toString());
                    }
                }
            }
        });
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

    private Duration verify() throws IOException {
        Duration left = settings.verifyEvery().minusMillis(Math.abs(clock.millis() - committer.verifiedMillis()));
        if (left.isPositive()) {
            return left;
        }
        // What was found damaged is replaced first, and then everything is read again.
        boolean intact = committer.damagedObjects() == 0
                && committer.verify(shutdown.rateLimiter(settings.verifyBytesPerSecond(), Stage.WAITS_ENDED));
        return intact ? settings.verifyEvery() : settings.interval();
    }

    List<String> problems() {
        return Stream.concat(failures.values().stream(), clockProblems.stream()).toList();
    }
}
