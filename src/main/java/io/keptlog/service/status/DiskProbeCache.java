// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.DiskProbeResult.DiskWarning;
import io.keptlog.domain.DiskProbeResult.Verdict;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the latest result of the disk probe. Each probe runs on a thread of its own, so that nobody waits long for a slow disk. A
 * later request repeats it if the result is older than a minute; only one probe runs at a time, and other callers get the previous result.
 * Thread-safe.
 */
public final class DiskProbeCache {
    /** How long a request for the result waits for a probe. */
    private static final int DISK_PROBE_WAIT_MILLIS = 2_000;
    /** Time between two probes: every user who may read servers can request one. */
    private static final int DISK_PROBE_EVERY_SECONDS = 60;

    private static final Logger LOG = LoggerFactory.getLogger(DiskProbeCache.class);
    private static final Duration EVERY = Duration.ofSeconds(DISK_PROBE_EVERY_SECONDS);

    private final @Nullable Supplier<DiskProbeResult> probe;
    private final InstantSource clock;
    private final AtomicBoolean probing = new AtomicBoolean();
    private final CountDownLatch first = new CountDownLatch(1);
    private volatile @Nullable DiskProbeResult last;

    /** @param probe empty if this server stores nothing on a disk of its own */
    public DiskProbeCache(Optional<Supplier<DiskProbeResult>> probe, InstantSource clock) {
        this.probe = probe.orElse(null);
        this.clock = clock;
        if (probe.isEmpty()) {
            first.countDown();
        } else {
            var _ = Thread.ofPlatform().daemon().name("disk-watch").start(() -> probeFirst(probe.get()));
        }
    }

    private void probeFirst(Supplier<DiskProbeResult> disk) {
        try {
            DiskProbeResult result = disk.get();
            last = result;
            for (DiskWarning warning : result.doubts()) {
                LOG.warn("The disk of the data directory: {}", warning.reason());
            }
            if (result.verdict() != Verdict.PLAUSIBLE) {
                LOG.warn("Acknowledged messages are only as durable as this disk; GET /durability shows the details");
            }
        } finally {
            first.countDown();
        }
    }

    private void probeAgain(Supplier<DiskProbeResult> disk) {
        try {
            last = disk.get();
        } finally {
            probing.set(false);
        }
    }

    public void awaitFirst(Duration atMost) {
        Deadline.in(atMost).await(first);
    }

    /** The latest result; empty if there is no disk, or until the first probe is done. */
    public Optional<DiskProbeResult> last() {
        return Optional.ofNullable(last);
    }

    /** A result that is at most a minute old, or the previous one while a probe is under way. */
    public Optional<DiskProbeResult> fresh() {
        awaitFirst(Duration.ofMillis(DISK_PROBE_WAIT_MILLIS));
        DiskProbeResult seen = last;
        if (probe != null
                && seen != null
                && Duration.between(seen.time(), clock.instant()).abs().compareTo(EVERY) > 0
                && probing.compareAndSet(false, true)) {
            Supplier<DiskProbeResult> disk = probe;
            Deadline.inMillis(DISK_PROBE_WAIT_MILLIS)
                    .join(Thread.ofPlatform().daemon().name("disk-watch").start(() -> probeAgain(disk)));
        }
        return last();
    }
}
