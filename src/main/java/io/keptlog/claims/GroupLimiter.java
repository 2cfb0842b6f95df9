// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.state.RateLimiter;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.LimitUsage;
import io.keptlog.domain.claims.Permit;
import io.keptlog.domain.claims.RateLimit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps all partitions of a group together within the group's {@code rate_limit} and {@code max_in_flight}. It runs on
 * the server that writes the topic's first partition. A claim or a receive acquires a {@link Permit}, takes jobs from
 * any partition, and commits the permit before it replies.
 *
 * <p>The limiter stores nothing. The partitions store their leases and recent deliveries, and a new limiter asks all of
 * them before it gives its first permit. It refuses to commit the permits of an earlier limiter, so it counts every job
 * that reaches a worker. Thread-safe; it never calls a partition while it holds its own lock.
 */
final class GroupLimiter {
    private static final Logger LOG = LoggerFactory.getLogger(GroupLimiter.class);
    /**
     * The longest time for which a caller waits before it checks for room again. It must poll, because nothing signals
     * that a lease has run out or an option has changed.
     */
    private static final long RECHECK_MILLIS = 250;

    private static final int ASKING_MAX_MILLIS = 500;
    /**
     * How long the group is still reported as being at its limit after it last ran out of room. A group that runs at
     * its limit often has room for a moment, and the report must not flicker.
     */
    private static final long AT_LIMIT_MILLIS = 10_000;

    private record Reservation(int jobs, long untilMillis) {}

    private record Question(PartitionSpec partition, InFlightCount count, long grantedBefore) {}

    private final GroupPartition first;
    private final ClaimEnvironment environment;
    private final Set<Semaphore> waiters = ConcurrentHashMap.newKeySet(1);

    // This object's monitor guards all fields below.
    /** The permits that are not committed yet, keyed by their ids, oldest first. */
    private final LinkedHashMap<Long, Reservation> open = new LinkedHashMap<>();
    /** The number of leased jobs in each partition, keyed by the partition's incarnation. */
    private final Map<Long, InFlightCount> counts = new HashMap<>();

    private @Nullable TopicEntry topic;
    private List<PartitionSpec> partitions = List.of();
    private GroupOptions options = GroupOptions.DEFAULT;
    private @Nullable RateLimiter rate;
    private long reserved;
    private long nowMillis;
    private long atLimitUntilMillis;
    /**
     * The monotonic time at which jobs were last granted. A new limiter acts as if that was long ago, because the
     * previous limiter may have been unloaded for being idle.
     */
    private long grantedAtMillis = Long.MIN_VALUE;

    GroupLimiter(GroupPartition first, ClaimEnvironment environment) {
        this.first = first;
        this.environment = environment;
    }

    Permit acquire(int wanted, Deadline deadline) {
        recount(wanted, true, deadline);
        return reserve(wanted);
    }

    private synchronized Permit reserve(int wanted) {
        advance();
        int jobs = Math.clamp(room(), 0, wanted);
        if (jobs == 0) {
            noteIfUsedUp();
            return Permit.NONE;
        }
        var permit = new Permit(environment.random().get().nextLong(), jobs);
        // The permit lasts two write timeouts, because a worker's search through the partitions may begin its last call
        // just as the first timeout ends.
        open.put(
                permit.id(),
                new Reservation(jobs, nowMillis + 2 * environment.writeTimeout().toMillis()));
        reserved += jobs;
        if (rate != null) {
            rate.reserve(jobs);
        }
        return permit;
    }

    synchronized boolean commit(ClaimCall.CommitPermit call) {
        advance();
        Reservation reservation = open.remove(call.id());
        if (reservation == null) {
            return false;
        }
        reserved -= reservation.jobs;
        if (rate != null) {
            rate.commit(reservation.jobs, call.jobs());
        }
        if (call.jobs() > 0) {
            countOf(call.incarnation()).grant(call.jobs());
            grantedAtMillis = nowMillis;
            noteIfUsedUp();
        }
        wakeAll();
        return true;
    }

    boolean awaitRoom(Deadline deadline) {
        var wakes = new Semaphore(0);
        waiters.add(wakes);
        try {
            do {
                wakes.drainPermits();
                recount(1, true, deadline);
                long waitNanos = TimeUnit.MILLISECONDS.toNanos(waitMillis());
                if (waitNanos == 0) {
                    return true;
                }
                Deadline.inNanos(Math.min(waitNanos, deadline.remainingNanos())).tryAcquire(wakes);
            } while (!deadline.passed());
            return false;
        } finally {
            waiters.remove(wakes);
        }
    }

    /** Returns how long to wait before checking for room again, or 0 if the limits have room now. */
    private synchronized long waitMillis() {
        advance();
        if (room() > 0) {
            return 0;
        }
        noteIfUsedUp();
        return rate == null ? RECHECK_MILLIS : Math.clamp(rate.waitMillis(), 1, RECHECK_MILLIS);
    }

    void wakeAll() {
        waiters.forEach(Semaphore::release);
    }

    boolean isAtLimit(Deadline deadline) {
        synchronized (this) {
            advance();
            if (nowMillis < atLimitUntilMillis) {
                return true;
            }
        }
        recount(1, false, deadline);
        synchronized (this) {
            advance();
            noteIfUsedUp();
            return nowMillis < atLimitUntilMillis;
        }
    }

    boolean isStalled(long millis, Deadline deadline) {
        recount(1, false, deadline);
        synchronized (this) {
            advance();
            return leasesLeft() <= 0 && grantedAtMillis <= nowMillis - millis;
        }
    }

    /**
     * Returns whether the limiter may be unloaded, which it may not while deliveries still count against the rate
     * limit. A new limiter would have to date those deliveries by the wall clock, and a reset of the group deletes
     * their records.
     */
    synchronized boolean isIdle() {
        if (rate != null) {
            advance();
        }
        return rate == null || rate.isIdle();
    }

    /**
     * Asks partitions how much of the limits they use. It asks those whose usage is unknown. If the wanted jobs would
     * fill {@code max_in_flight}, it also asks those that have leases, because some leases may have ended.
     */
    private void recount(int wanted, boolean forWorker, Deadline deadline) {
        // Look the group up before taking the lock, because the lookup may read the catalog from the cluster.
        int groupId = first.require().entry().id();
        var asking = Deadline.inNanos(deadline.remainingNanos() / 2);
        for (Question question : questions(wanted)) {
            try {
                answered(
                        question,
                        environment
                                .actions()
                                .get()
                                .callGroup(
                                        question.partition,
                                        groupId,
                                        new ClaimCall.CountUsage(forWorker),
                                        Deadline.inMillis(ASKING_MAX_MILLIS)));
            } catch (KeptlogException e) {
                LOG.debug(
                        "A partition has not said how much of its group's limits it uses: partition={} group={}: {}",
                        question.partition.ref(),
                        groupId,
                        e.reason());
                synchronized (this) {
                    question.count.failed(environment.nowMillis());
                }
            }
            if (asking.passed()) {
                return;
            }
        }
    }

    private synchronized List<Question> questions(int wanted) {
        advance();
        boolean roomIsShort = leasesLeft() - reserved <= wanted;
        var questions = new ArrayList<Question>();
        for (PartitionSpec partition : partitions) {
            InFlightCount count = countOf(partition.incarnation());
            if (count.needsAsking(roomIsShort, nowMillis)) {
                questions.add(new Question(partition, count, count.granted()));
            }
        }
        // Partitions that have been silent come last, so that they cannot use up the time for asking the others.
        questions.sort(Comparator.comparingLong(question -> question.count.silentMillis(nowMillis)));
        return questions;
    }

    private synchronized void answered(Question question, LimitUsage usage) {
        advance();
        if (question.count.answered(question.grantedBefore, usage.inFlight()) && rate != null) {
            usage.recent().forEach(rate::addEarlier);
        }
    }

    private InFlightCount countOf(long incarnation) {
        return counts.computeIfAbsent(incarnation, _ -> new InFlightCount());
    }

    /**
     * Updates the limiter from the clock and the catalog, and drops expired permits. The topic's entry is compared by
     * identity, because even an equal new entry may mean that the limits were switched off for a while.
     */
    @SuppressWarnings("ReferenceEquality")
    private void advance() {
        nowMillis = environment.nowMillis();
        GroupPartition.Group group = first.find();
        if (group != null && group.topic() != topic) {
            topic = group.topic();
            partitions = topic.specs();
            options = group.entry().options();
            counts.keySet()
                    .retainAll(
                            partitions.stream().map(PartitionSpec::incarnation).collect(Collectors.toSet()));
            counts.values().forEach(InFlightCount::invalidate);
            atLimitUntilMillis = 0;
        }
        RateLimit limit = options.rateLimit();
        if (limit == null) {
            rate = null;
        } else if (rate == null) {
            rate = new RateLimiter(limit, nowMillis);
        } else {
            rate.advance(limit, nowMillis);
        }
        while (!open.isEmpty() && open.firstEntry().getValue().untilMillis < nowMillis) {
            reserved -= open.pollFirstEntry().getValue().jobs;
            // The broker that held the expired permit may have granted leases before it died, so ask all partitions
            // again.
            counts.values().forEach(InFlightCount::invalidate);
        }
    }

    private long room() {
        return lacksAnAnswer()
                ? 0
                : Math.min(leasesLeft() - reserved, rate == null ? Long.MAX_VALUE : rate.room(reserved));
    }

    /**
     * Returns whether permits must wait for a partition whose usage is unknown. If the group has only a rate limit, a
     * partition that has been silent for the limit's whole time span need not be waited for.
     */
    private boolean lacksAnAnswer() {
        RateLimit limit = options.rateLimit();
        long patienceMillis = limit == null || options.maxInFlight() > 0
                ? InFlightCount.SILENCE_MAX_MILLIS
                : Math.min(InFlightCount.SILENCE_MAX_MILLIS, limit.spanMillis());
        return partitions.stream()
                .map(partition -> countOf(partition.incarnation()))
                .anyMatch(count -> !count.isKnown() && count.silentMillis(nowMillis) < patienceMillis);
    }

    private long leasesLeft() {
        return options.maxInFlight() == 0
                ? Long.MAX_VALUE
                : options.maxInFlight()
                        - counts.values().stream()
                                .mapToLong(count -> count.jobs(nowMillis))
                                .sum();
    }

    private void noteIfUsedUp() {
        if (leasesLeft() <= 0 || (rate != null && rate.isUsedUp(reserved))) {
            atLimitUntilMillis = nowMillis + AT_LIMIT_MILLIS;
        }
    }
}
