// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Senders;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the jobs of the schedules whose partitions this server owns. It keeps nothing that a restart or another broker
 * would need. One thread calls {@link #round}; the other methods are thread-safe.
 */
public final class Scheduler {
    private static final Logger LOG = LoggerFactory.getLogger(Scheduler.class);

    /** The time between two rounds, and so the usual limit of a job's lateness. */
    private static final Duration TICK = Duration.ofMillis(200);

    private static final Duration ASKING_MAX = Duration.ofSeconds(1);
    private static final Duration STOP_WAIT = Duration.ofSeconds(2);
    private static final int FAILURES_MAX = 1_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ProduceService produce;
    private final JobStore store;
    private final InstantSource clock;
    private final AllBrokers.Query<String, Failure[]> everywhere;

    private Map<PartitionRef, PartitionTimers> byPartition = Map.of();
    private volatile List<PartitionTimers> all = List.of();
    private @Nullable CatalogState followed;
    private long lastRound;
    private int clockChanges;
    private final PeriodicTask task = new PeriodicTask("scheduler", TICK, this::round);

    public Scheduler(
            Catalog catalog,
            OpenLogs openLogs,
            ProduceService produce,
            JobStore store,
            InstantSource clock,
            Optional<AllBrokers> brokers) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.produce = produce;
        this.store = store;
        this.clock = clock;
        this.everywhere = brokers.orElse(AllBrokers.ONLY_THIS)
                .register(
                        "schedule-failures",
                        String.class,
                        Failure[].class,
                        nothing -> failuresHere().toArray(Failure[]::new));
    }

    /** Why a schedule could not store its job. It travels between brokers as JSON, so the names must not change. */
    record Failure(int streamId, int topicId, String name, String reason) {}

    public void start() {
        LOG.info("Schedules use the time zone rules {}", TimeZones.version());
        task.start(Duration.ZERO);
    }

    public void stop() {
        task.close();
        awaitPasses(Deadline.in(STOP_WAIT));
    }

    /** Starts a thread for each partition that has something due, so that a slow one delays no other. */
    @SuppressWarnings("ReferenceEquality") // each change of the catalog makes a new state
    void round() {
        long now = clock.millis();
        CatalogState state = catalog.state();
        if (now < lastRound) {
            clockChanges++;
            followed = null;
        }
        lastRound = now;
        // A damaged catalog may lack the change that paused or deleted a schedule.
        if (catalog.damage() != null) {
            return;
        }
        if (state != followed) {
            follow(state);
            followed = state;
        }
        for (PartitionTimers timers : all) {
            timers.passIfDue(now);
        }
    }

    /** Waits for the threads that the rounds have started. */
    void awaitPasses(Deadline deadline) {
        all.forEach(timers -> timers.awaitPass(deadline));
    }

    private void follow(CatalogState state) {
        var next = new HashMap<PartitionRef, PartitionTimers>();
        for (StreamEntry stream : state.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                activeByPartition(state, topic).forEach((partitionId, schedules) -> {
                    PartitionSpec partition = CatalogLookup.partition(topic, partitionId);
                    var plan = new PartitionTimers.Plan(topic, partition, schedules, clockChanges);
                    PartitionTimers timers = byPartition.get(partition.ref());
                    if (timers == null) {
                        timers = new PartitionTimers(plan, openLogs, produce, store, clock);
                    }
                    timers.follow(plan);
                    next.put(partition.ref(), timers);
                });
            }
        }
        byPartition = next;
        all = List.copyOf(next.values());
    }

    private static Map<Integer, List<ScheduleEntry>> activeByPartition(CatalogState state, TopicEntry topic) {
        var active = new HashMap<Integer, List<ScheduleEntry>>();
        for (ScheduleEntry schedule : topic.schedules().values()) {
            ScheduleEntry.Place place = schedule.place();
            if (place != null && !schedule.settings().paused() && Senders.maySend(state, topic, schedule)) {
                active.computeIfAbsent(place.partitionId(), id -> new ArrayList<>())
                        .add(schedule);
            }
        }
        return active;
    }

    List<Failure> failuresHere() {
        return all.stream()
                .flatMap(PartitionTimers::failures)
                .limit(FAILURES_MAX)
                .toList();
    }

    /** Those of all brokers that answer in time. */
    List<Failure> failures() {
        return everywhere.ask("", Deadline.in(ASKING_MAX)).replies().stream()
                .flatMap(Stream::of)
                .toList();
    }
}
