// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.CrashGuard;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.TaskCache;
import io.keptlog.claims.steps.TaskCounter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The entry point of this package, like Kafka's group coordinator. It keeps a {@link PartitionClaims} for each group in
 * each partition that this server writes, and runs their background work. A group is loaded from its stored records at
 * its first call, and is unloaded when it is idle. Thread-safe.
 */
public final class ClaimCoordinator implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClaimCoordinator.class);
    private static final Duration TICK = Duration.ofMillis(500);
    private static final Duration CLOSE_MAX = Duration.ofSeconds(1);

    private record Key(long incarnation, int groupId) {}

    private final ClaimEnvironment environment;
    private final ClaimMemory memory;
    private final JobTimer timer;
    private final Ending.Listener endings;
    private final TaskCounter.Shared figures;
    private final RepeatedCalls repeats = new RepeatedCalls();
    private final Map<Key, PartitionClaims> groups = new ConcurrentHashMap<>();
    private final Set<PartitionClaims> ticking = ConcurrentHashMap.newKeySet();
    private final PeriodicTask ticks = new PeriodicTask("claims", TICK, this::tickInBackground);
    private volatile boolean closed;

    public ClaimCoordinator(ClaimEnvironment environment) {
        this(environment, JobTimer.Listener.NONE, Ending.Listener.NONE, TaskEvent.Listener.NONE);
    }

    public ClaimCoordinator(
            ClaimEnvironment environment,
            JobTimer.Listener durations,
            Ending.Listener endings,
            TaskEvent.Listener tasks) {
        this.figures = new TaskCounter.Shared(new TaskCache(environment.memoryBytes()), tasks);
        this.endings = endings;
        this.timer = new JobTimer(environment.clock(), durations);
        this.environment = environment;
        this.memory = new ClaimMemory(environment.memoryBytes());
    }

    /** Starts the background work, which ends leases and moves dead letters even if nobody calls. */
    public void start() {
        ticks.start(TICK);
    }

    /**
     * Carries out a call on one group in a partition that this server writes, and loads the group first if necessary.
     *
     * @param log the partition's local log, never a log that forwards to another broker
     * @throws KeptlogException in the same cases as {@link ClaimRouter#call}
     */
    public <R> R call(PartitionLog log, ClaimLog records, int groupId, ClaimCall<R> call, Deadline deadline) {
        var key = new Key(log.spec().incarnation(), groupId);
        while (true) {
            PartitionClaims claims = groups.get(key);
            if (claims == null || !claims.serves(log, records)) {
                claims = replace(
                        key,
                        claims,
                        new PartitionClaims(
                                log, records, groupId, environment, memory, timer, endings, repeats, figures),
                        deadline);
            }
            if (closed) {
                throw KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
            }
            try {
                if (claims != null) {
                    R reply = claims.call(call, deadline);
                    timer.saw(log.spec(), groupId, call, reply);
                    return reply;
                }
            } catch (StepExecutor.Unloaded e) {
                groups.remove(key, claims);
            } catch (KeptlogException e) {
                if (claims != null && claims.isUnloaded()) {
                    groups.remove(key, claims);
                }
                throw e;
            }
            if (deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group is being loaded again. Nothing was changed.", 1);
            }
        }
    }

    /**
     * Unloads {@code old} and registers {@code fresh} in its place. Returns {@code fresh}, or null if another thread
     * has replaced the group first or {@code old} could not be unloaded in time.
     */
    private @Nullable PartitionClaims replace(
            Key key, @Nullable PartitionClaims old, PartitionClaims fresh, Deadline deadline) {
        if (old == null) {
            return groups.putIfAbsent(key, fresh) == null ? fresh : null;
        }
        old.unload(false, deadline);
        return old.isUnloaded() && groups.replace(key, old, fresh) ? fresh : null;
    }

    /** Runs each group's background work on its own thread, so that a slow dead letter topic delays no other group. */
    private void tickInBackground() {
        groups.forEach((key, claims) -> {
            if (claims.needsTick() && ticking.add(claims)) {
                Thread.ofVirtual().name("claims-tick").start(() -> {
                    try {
                        tick(key, claims);
                    } finally {
                        ticking.remove(claims);
                    }
                });
            }
        });
    }

    /** Runs one round of the background work on the caller's thread. Use it on a coordinator that was not started. */
    public void tick() {
        groups.forEach(this::tick);
    }

    private void tick(Key key, PartitionClaims claims) {
        try {
            // A broker that wakes from a pause must not end jobs by a group's former settings.
            var _ = environment.catalog().current();
            claims.tick();
        } catch (KeptlogException | StepExecutor.Unloaded e) {
            // The partition has moved or cannot be written. The next client call meets the same error and reports it.
            LOG.debug("Background work of a group failed: group={}: {}", key.groupId, e.getMessage());
        }
        if (claims.isUnloaded()) {
            groups.remove(key, claims);
        }
    }

    /**
     * Unloads all groups. Call this before the store of consumer offsets is closed, because each group records its
     * clean stop in that store. A group that cannot do so is suspended after a reboot; see {@link CrashGuard}.
     */
    @Override
    public void close() {
        closed = true;
        ticks.close();
        var deadline = Deadline.in(CLOSE_MAX);
        for (PartitionClaims claims : groups.values()) {
            try {
                claims.unload(environment.bootId() != null, deadline);
            } catch (KeptlogException e) {
                LOG.warn("A group could not put its clean stop on record: {}", e.reason());
            }
        }
    }
}
