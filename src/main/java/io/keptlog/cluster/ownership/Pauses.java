// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.ClockWitnesses.Reading;
import io.keptlog.cluster.support.MajorityClock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongUnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/**
 * The dates that brokers have given to messages after a pause of their machines. Nothing in such a machine shows the pause until it hears
 * another clock, and then the broker's time leaps ahead of its monotonic clock. The dates from before the leap are noted in the metadata store, and the retention of every broker
 * counts them from the leap. A false note, as when all clocks are set, only keeps some messages longer. Thread-safe, but only one thread at a time may call {@link #exchange}.
 */
public final class Pauses {
    private static final Logger LOG = LoggerFactory.getLogger(Pauses.class);
    private static final String PATH = ClusterMetadata.ROOT + "/pauses";
    private static final int KEPT_MAX = 1_000;

    /** A session can outlast the pause, and then the broker may reach the store for a while before it hears another clock. */
    private static final Duration UNNOTICED_MAX = Duration.ofMinutes(1);

    private final ClusterMetadata metadata;
    private final ChangeWatch changes;
    private final MajorityClock clock;

    // Guarded by this object's monitor, which no request to the store holds.
    private final List<Pause> unsaved = new ArrayList<>();
    private List<Pause> saved = List.of();

    /** The last agreed time at which this broker had its session. */
    private @Nullable Reading trusted;

    /** Stored as JSON, so the names of the components must not change. */
    record Pause(long fromMicros, long toMicros, long noticedMicros) {}

    public Pauses(ClusterMetadata metadata, MajorityClock clock) {
        this.metadata = metadata;
        this.changes = metadata.watch(PATH);
        this.clock = clock;
    }

    /** See {@link io.keptlog.storage.PartitionLogs#latestAppendTimes}. */
    synchronized LongUnaryOperator latestAppendTimes() {
        var unused = noticeLeap();
        List<Pause> all = Stream.concat(saved.stream(), unsaved.stream()).toList();
        return date -> all.stream()
                .filter(pause -> pause.fromMicros <= date && date <= pause.toMicros)
                .mapToLong(Pause::noticedMicros)
                .reduce(date, Math::max);
    }

    /** Returns the present time. */
    private Reading noticeLeap() {
        Duration notFollowed = !clock.isConfirmed() && clock.isFarBehindStore()
                ? clock.storeLead().orElse(Duration.ZERO)
                : Duration.ZERO;
        var now = new Reading(clock.instant().plus(notFollowed), System.nanoTime());
        Reading before = trusted;
        if (before != null) {
            Instant expected = before.at(now.atNanos());
            Instant latest = expected.plus(MajorityClock.TOLERANCE);
            if (now.time().isAfter(latest)) {
                LOG.warn(
                        "This machine was paused, or the clocks were set. Retention counts the age of its newest messages from now: leap_s={}",
                        Duration.between(expected, now.time()).toSeconds());
                unsaved.add(new Pause(micros(before.time().minus(UNNOTICED_MAX)), micros(latest), micros(now.time())));
                trusted = null;
            }
        }
        return now;
    }

    private static long micros(Instant time) {
        return ChronoUnit.MICROS.between(Instant.EPOCH, time);
    }

    /**
     * Stores this broker's notes, and reads those of the others. Call it whenever the store has confirmed or renewed the session.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: call it again
     */
    public void exchange() {
        List<Pause> own;
        synchronized (this) {
            Reading now = noticeLeap();
            trusted = clock.isConfirmed() ? now : trusted;
            own = List.copyOf(unsaved);
        }
        if (!own.isEmpty()) {
            metadata.create(PATH, JsonMapper.shared().writeValueAsBytes(List.of()));
            take(metadata.update(PATH, stored -> JsonMapper.shared()
                    .writeValueAsBytes(Stream.concat(own.stream(), parse(stored).stream())
                            .distinct()
                            .limit(KEPT_MAX)
                            .toList())));
        }
        changes.readIfChanged(() -> Optional.ofNullable(metadata.get(PATH)).ifPresent(value -> take(value.bytes())));
    }

    private synchronized void take(byte[] stored) {
        saved = parse(stored);
        unsaved.removeAll(saved);
    }

    private static List<Pause> parse(byte[] stored) {
        return List.of(JsonMapper.shared().readValue(stored, Pause[].class));
    }
}
