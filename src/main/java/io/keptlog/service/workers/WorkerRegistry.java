// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Expiry;
import com.github.benmanes.caffeine.cache.Ticker;
import com.google.common.hash.Hashing;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Worker;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The workers that have lately claimed from this server, and the claims that it has given them. Only the groups know which of these claims are still
 * open. Thread-safe; limited; lost when the process ends.
 */
public final class WorkerRegistry {
    private static final int WORKERS_MAX = 10_000;
    /** A claim counts once more for each {@link #OFFSETS_PER_CLAIM} of its messages. */
    private static final int CLAIMS_MAX = 20_000;

    private static final int OFFSETS_PER_CLAIM = 32;
    /** A claim can wait for 60 s of this. */
    private static final Duration REMEMBERED = Duration.ofSeconds(90);

    private final Cache<Member, Activity> workers;
    private final Cache<String, Held> claims;
    private final InstantSource clock;

    private record Member(ClaimId.Group group, Worker worker) {}

    private static final class Activity {
        private final AtomicInteger waiting = new AtomicInteger();
        private volatile long lastSeenMillis;
    }

    /**
     * @param seenMillis of the claim, or of its last extension
     * @param open how many of the messages are neither acknowledged nor released
     */
    record Held(
            ClaimId.Group group,
            Worker worker,
            int partitionId,
            long[] offsets,
            long sinceMillis,
            long seenMillis,
            long leaseMillis,
            int open) {
        Held changed(long nowMillis, long lease, int stillOpen) {
            return new Held(group, worker, partitionId, offsets, sinceMillis, nowMillis, lease, stillOpen);
        }
    }

    record Seen(Worker worker, int waiting, long lastSeenMillis) {}

    record Snapshot(List<Seen> workers, List<Held> claims) {}

    record Census(List<Group> groups) {
        /** @param workers their fingerprints, so that one that calls several brokers is counted once */
        record Group(ClaimId.Group id, Set<Long> workers) {}
    }

    public WorkerRegistry(InstantSource clock, Ticker ticker) {
        this.clock = clock;
        workers = Caffeine.newBuilder()
                .maximumSize(WORKERS_MAX)
                .expireAfterAccess(REMEMBERED)
                .ticker(ticker)
                .executor(Runnable::run)
                .build();
        claims = Caffeine.newBuilder()
                .maximumWeight(CLAIMS_MAX)
                .<String, Held>weigher((id, held) -> 1 + held.offsets.length / OFFSETS_PER_CLAIM)
                .expireAfter(Expiry.<String, Held>writing((id, held) -> Duration.ofMillis(held.leaseMillis)))
                .ticker(ticker)
                .executor(Runnable::run)
                .build();
    }

    <T extends @Nullable Object> T whileWaiting(ClaimId.Group group, Worker worker, Supplier<T> claim) {
        Activity activity = workers.get(new Member(group, worker), first -> new Activity());
        activity.lastSeenMillis = clock.millis();
        activity.waiting.incrementAndGet();
        try {
            return claim.get();
        } finally {
            activity.waiting.decrementAndGet();
            activity.lastSeenMillis = clock.millis();
        }
    }

    void granted(
            ClaimId.Group group, Worker worker, String claimId, int partitionId, long[] offsets, long leaseMillis) {
        long now = clock.millis();
        claims.put(claimId, new Held(group, worker, partitionId, offsets, now, now, leaseMillis, offsets.length));
    }

    public void extended(String claimId, long leaseMillis) {
        claims.asMap().computeIfPresent(claimId, (id, held) -> held.changed(clock.millis(), leaseMillis, held.open));
    }

    /** So many messages of the claim were acknowledged or released. */
    public void finished(String claimId, int messages) {
        claims.asMap()
                .computeIfPresent(
                        claimId,
                        (id, held) -> held.open <= messages
                                ? null
                                : held.changed(clock.millis(), held.leaseMillis, held.open - messages));
    }

    /** Null if another broker, or this one before a restart, has given out the claim, or if its lease has run out. */
    public long @Nullable [] offsetsOf(String claimId) {
        Held held = claims.getIfPresent(claimId);
        return held == null ? null : held.offsets;
    }

    /** The workers of all groups that have claimed lately, or whose lease still runs. */
    Census census() {
        Map<ClaimId.Group, Set<Long>> byGroup = Stream.concat(
                        workers.asMap().keySet().stream(),
                        claims.asMap().values().stream().map(held -> new Member(held.group, held.worker)))
                .distinct()
                .collect(Collectors.groupingBy(
                        Member::group, Collectors.mapping(one -> fingerprint(one.worker), Collectors.toSet())));
        return new Census(byGroup.entrySet().stream()
                .map(one -> new Census.Group(one.getKey(), one.getValue()))
                .toList());
    }

    private static long fingerprint(Worker worker) {
        return Hashing.farmHashFingerprint64()
                .hashUnencodedChars(worker.userId() + " " + worker.address() + " " + worker.userAgent())
                .asLong();
    }

    Snapshot snapshot(ClaimId.Group group) {
        return new Snapshot(
                workers.asMap().entrySet().stream()
                        .filter(one -> one.getKey().group.equals(group))
                        .map(one -> new Seen(
                                one.getKey().worker, one.getValue().waiting.get(), one.getValue().lastSeenMillis))
                        .toList(),
                claims.asMap().values().stream()
                        .filter(held -> held.group.equals(group))
                        .toList());
    }
}
