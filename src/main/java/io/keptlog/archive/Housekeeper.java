// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Cleans an archive up once a day, and reads it back slowly. Each has a thread of its own, so neither delays the other or a commit. */
final class Housekeeper {
    private static final Logger LOG = LoggerFactory.getLogger(Housekeeper.class);

    private static final Duration CLEAN_EVERY = Duration.ofDays(1);
    private static final Duration RETRY_AFTER = Duration.ofMinutes(10);

    private final Committer committer;
    private final ArchiveSettings settings;
    private final InstantSource clock;
    private final CountDownLatch stopped;
    private final Map<String, String> failures = new ConcurrentHashMap<>();

    Housekeeper(Committer committer, ArchiveSettings settings, InstantSource clock, CountDownLatch stopped) {
        this.committer = committer;
        this.settings = settings;
        this.clock = clock;
        this.stopped = stopped;
    }

    /** Returns the pause before its next run. */
    private interface Chore {
        Duration run() throws IOException;
    }

    /** Call after the first commit. */
    void start() {
        start("clean-up", this::clean);
        if (settings.verifyBytesPerSecond() > 0) {
            start("verification", this::verify);
        }
    }

    private void start(String name, Chore chore) {
        Thread.ofPlatform().daemon().name("archive-" + name).start(() -> {
            Duration pause = Duration.ZERO;
            while (!Deadline.in(pause).await(stopped)) {
                try {
                    pause = chore.run();
                    failures.remove(name);
                } catch (IOException | RuntimeException | Error e) {
                    pause = RETRY_AFTER.compareTo(settings.verifyEvery()) < 0 ? RETRY_AFTER : settings.verifyEvery();
                    if (stopped.getCount() > 0) {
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
        long deleted = committer.clean(new Pace(0, stopped));
        if (deleted > 0) {
            LOG.info("Archive cleaned up: deleted_objects={}", deleted);
        }
        return CLEAN_EVERY;
    }

    private Duration verify() throws IOException {
        Duration left = settings.verifyEvery().minusMillis(Math.abs(clock.millis() - committer.verifiedMillis()));
        if (left.isPositive()) {
            return left;
        }
        // What was found damaged is replaced first, and then everything is read again.
        boolean intact =
                committer.damagedObjects() == 0 && committer.verify(new Pace(settings.verifyBytesPerSecond(), stopped));
        return intact ? settings.verifyEvery() : settings.interval();
    }

    Collection<String> problems() {
        return failures.values();
    }
}
