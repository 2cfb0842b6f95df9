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
 * Keeps retention from deleting messages too early after a broker's machine was paused, for example by a hypervisor.
 * When the machine resumes, its clock is behind, so the broker gives new messages timestamps that are too old. The
 * broker notices this only when it compares its clock with another machine's, and its time then leaps ahead of its
 * monotonic clock.
 *
 * <p>The broker records the range of timestamps from before the leap in the metadata store. For a message with a
 * timestamp in that range, retention on every broker counts the age from the time of the leap. Setting all clocks
 * forward also looks like a pause, but the only effect is that some messages are kept longer. Thread-safe, but only one
 * thread at a time may call {@link #exchange}.
 */
public final class Pauses {
    private static final Logger LOG = LoggerFactory.getLogger(Pauses.class);
    private static final String PATH = ClusterMetadata.ROOT + "/pauses";
    private static final int KEPT_MAX = 1_000;

    /**
     * How far a noted range of dates reaches back before the last trusted time. A session can outlast the pause, and
     * the broker may then keep reaching the metadata store for a while before it hears another clock.
     */
    private static final Duration UNNOTICED_MAX = Duration.ofMinutes(1);

    private final ClusterMetadata metadata;
    private final ChangeWatch changes;
    private final MajorityClock clock;

    // This object's monitor guards the fields below. It is never held during a request to the metadata store.
    private final List<Pause> unsaved = new ArrayList<>();
    private List<Pause> saved = List.of();

    /**
     * The last reading of the clock that a majority of clocks had confirmed while this broker had its session. A leap
     * is measured against it.
     */
    private @Nullable Reading trusted;

    /**
     * Messages dated from {@code fromMicros} to {@code toMicros} may have been appended as late as
     * {@code noticedMicros}. The record is stored as JSON, so the names of its components must not change.
     */
    record Pause(long fromMicros, long toMicros, long noticedMicros) {}

    public Pauses(ClusterMetadata metadata, MajorityClock clock) {
        this.metadata = metadata;
        this.changes = metadata.watch(PATH);
        this.clock = clock;
    }

    /**
     * Returns a function from a message's date to the latest time at which the message can really have been appended,
     * both in microseconds. See {@link io.keptlog.storage.PartitionLogs#latestAppendTimes}.
     */
    synchronized LongUnaryOperator latestAppendTimes() {
        var _ = noticeLeap();
        List<Pause> all = Stream.concat(saved.stream(), unsaved.stream()).toList();
        return date -> all.stream()
                .filter(pause -> pause.fromMicros <= date && date <= pause.toMicros)
                .mapToLong(Pause::noticedMicros)
                .reduce(date, Math::max);
    }

    /** Notes a pause if the clock has leapt ahead since the last trusted reading, and returns the present time. */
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
     * Stores the pauses that this broker has noticed, and reads those of the other brokers. Call this whenever the
     * metadata store has confirmed or renewed the session.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE; call this method again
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
            take(metadata.update(
                    PATH,
                    stored -> JsonMapper.shared()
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
