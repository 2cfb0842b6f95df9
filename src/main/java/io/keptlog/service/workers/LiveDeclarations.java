// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Ticker;
import com.google.common.hash.Hashing;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.FormatGate;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Format;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What the live workers of each group declare. A worker repeats its declaration, and the broker that gets it tells all
 * others, so that a broker can fail without taking the declarations of its workers along.
 *
 * <p>All of this is in memory, and whatever is lost only delays a drop: a broker calls nothing abandoned until it has
 * itself heard the group's workers for {@link #LIVE}. Thread-safe and limited.
 */
public final class LiveDeclarations {
    /** A worker repeats its declaration this often. */
    public static final Duration REPEAT = Duration.ofSeconds(15);
    /** A declaration counts for this long. */
    public static final Duration LIVE = Duration.ofSeconds(90);

    /** After a longer silence of all workers, as in an outage, each of them gets the whole of {@link #LIVE} to return. */
    private static final Duration SILENCE_MAX = REPEAT.multipliedBy(3);
    /** A worker that has stopped stays in the list of workers for a while, and must be recognised until it has left it. */
    private static final Duration WORKERS_REMEMBERED = Duration.ofMinutes(5);

    private static final Duration ASKING_MAX = Duration.ofSeconds(1);
    /** The names and workers of all groups together. */
    private static final int ENTRIES_MAX = 50_000;

    private final Cache<ClaimId.Group, Heard> groups;
    private final WorkerService workers;
    private final FormatGate gate;
    private final Ticker ticker;
    private final AllBrokers.Query<Notice, Boolean> tell;
    private final AllBrokers.Query<ClaimId.Group, Summary> ask;

    public LiveDeclarations(WorkerService workers, FormatGate gate, AllBrokers brokers, Ticker ticker) {
        this.workers = workers;
        this.gate = gate;
        this.ticker = ticker;
        groups = Caffeine.newBuilder()
                .maximumWeight(ENTRIES_MAX)
                .<ClaimId.Group, Heard>weigher((group, heard) -> heard.names.size() + heard.workers.size())
                .expireAfterWrite(WORKERS_REMEMBERED)
                .ticker(ticker)
                .executor(Runnable::run)
                .build();
        tell = brokers.register("declared", Notice.class, Boolean.class, this::remember);
        ask = brokers.register("declarations", ClaimId.Group.class, Summary.class, this::summary);
    }

    /** One declaration. It travels between brokers as JSON, so the names of its components must not change. */
    record Notice(ClaimId.Group group, long worker, Set<Long> names) {}

    /**
     * What one broker has heard of a group. It travels between brokers as JSON.
     *
     * @param settled whether the broker has heard workers for {@link #LIVE} without a long silence
     */
    record Summary(boolean settled, Set<Long> names, Set<Long> workers) {}

    /**
     * All times come from the ticker.
     *
     * @param names when each fingerprint was last heard, and so is {@code workers}
     * @param namesSince since when each of the names has been live without a break
     */
    private record Heard(
            long sinceNanos,
            long lastNanos,
            Map<Long, Long> names,
            Map<Long, Long> namesSince,
            Map<Long, Long> workers) {}

    /** Notes what a worker declares. Call this before its declaration is stored, so that no other worker drops it at once. */
    public void declared(
            TopicEntry topic, GroupEntry group, Worker worker, Set<String> options, Set<String> schedules) {
        var names = new HashSet<Long>();
        options.forEach(key -> names.add(ofOption(key)));
        schedules.forEach(name -> names.add(ofSchedule(name)));
        var notice = new Notice(new NamedGroup(topic, group).id(), ofWorker(worker), names);
        if (gate.isOpen(Format.BEGUN_JOBS)) {
            // A broker that misses the notice asks the others before it drops anything.
            var _ = tell.ask(notice, Deadline.in(ASKING_MAX));
        } else {
            var _ = remember(notice);
        }
    }

    private boolean remember(Notice notice) {
        groups.asMap().compute(notice.group, (group, old) -> {
            long now = ticker.read();
            Heard before = old == null ? new Heard(now, now, Map.of(), Map.of(), Map.of()) : old;
            var names = recent(before.names, now, LIVE);
            var known = recent(before.workers, now, WORKERS_REMEMBERED);
            var namesSince = new HashMap<>(before.namesSince);
            namesSince.keySet().retainAll(names.keySet());
            for (Long name : notice.names) {
                names.put(name, now);
                namesSince.putIfAbsent(name, now);
            }
            known.put(notice.worker, now);
            long since = isOlder(before.lastNanos, now, SILENCE_MAX) ? now : before.sinceNanos;
            return new Heard(since, now, names, namesSince, known);
        });
        return true;
    }

    private Summary summary(ClaimId.Group group) {
        Heard heard = groups.getIfPresent(group);
        long now = ticker.read();
        return heard == null
                ? new Summary(false, Set.of(), Set.of())
                : new Summary(
                        isOlder(heard.sinceNanos, now, LIVE) && !isOlder(heard.lastNanos, now, SILENCE_MAX),
                        recent(heard.names, now, LIVE).keySet(),
                        heard.workers.keySet());
    }

    private static Map<Long, Long> recent(Map<Long, Long> heardAt, long nowNanos, Duration age) {
        var recent = new HashMap<>(heardAt);
        recent.values().removeIf(nanos -> isOlder(nanos, nowNanos, age));
        return recent;
    }

    private static boolean isOlder(long nanos, long nowNanos, Duration age) {
        return nowNanos - nanos >= age.toNanos();
    }

    /** Returns whether this broker knows of a live worker that declares this schedule of the topic. */
    public boolean declaresSchedule(TopicEntry topic, String name) {
        return topic.groups().values().stream()
                .anyMatch(group ->
                        summary(new NamedGroup(topic, group).id()).names.contains(ofSchedule(name)));
    }

    /** Returns whether this broker has heard the group's workers declare this schedule for so long, without a break. */
    public boolean hasDeclaredScheduleFor(TopicEntry topic, GroupEntry group, String name, Duration time) {
        Heard heard = groups.getIfPresent(new NamedGroup(topic, group).id());
        if (heard == null) {
            return false;
        }
        long now = ticker.read();
        Long last = heard.names.get(ofSchedule(name));
        Long since = heard.namesSince.get(ofSchedule(name));
        return last != null && since != null && !isOlder(last, now, LIVE) && isOlder(since, now, time);
    }

    /** Returns those of these options that the group's workers have abandoned. */
    public Set<String> abandonedOptions(TopicEntry topic, GroupEntry group, Set<String> keys) {
        return abandoned(topic, group, keys.stream().collect(Collectors.toMap(key -> key, LiveDeclarations::ofOption)));
    }

    /** A schedule belongs to the topic, so the workers of all its queues must have abandoned it too. */
    public Set<String> abandonedSchedules(TopicEntry topic, GroupEntry own, Set<String> names) {
        Set<String> left = names;
        for (GroupEntry group : topic.groups().values()) {
            boolean mayDeclare = group.id() == own.id()
                    || group.options().queue() != null
                    || !summary(new NamedGroup(topic, group).id()).workers.isEmpty();
            if (mayDeclare) {
                left = abandoned(
                        topic,
                        group,
                        left.stream().collect(Collectors.toMap(name -> name, LiveDeclarations::ofSchedule)));
            }
        }
        return left;
    }

    /**
     * A name is abandoned if the group has had live workers for {@link #LIVE}, and none declares it. A worker that claims
     * without declaring might want any name. Those of 0.9.0 are such workers, because they declare only at their start.
     */
    private Set<String> abandoned(TopicEntry topic, GroupEntry group, Map<String, Long> fingerprints) {
        ClaimId.Group id = new NamedGroup(topic, group).id();
        if (fingerprints.isEmpty() || !gate.isOpen(Format.BEGUN_JOBS)) {
            return Set.of();
        }
        Summary here = summary(id);
        if (!here.settled || here.names.containsAll(fingerprints.values())) {
            return Set.of();
        }
        AllBrokers.Replies<Summary> all = ask.ask(id, Deadline.in(ASKING_MAX));
        List<Summary> brokers = all.replies();
        WorkerService.Listing live = workers.list(new GroupName(
                new Identifier.Numeric(topic.streamId()),
                new Identifier.Numeric(topic.id()),
                new Identifier.Numeric(group.id())));
        boolean allDeclare = live.workers().stream()
                .map(row -> ofWorker(row.worker()))
                .allMatch(worker -> brokers.stream().anyMatch(broker -> broker.workers.contains(worker)));
        if (!all.complete() || !live.complete() || !allDeclare) {
            return Set.of();
        }
        return fingerprints.entrySet().stream()
                .filter(name -> brokers.stream().noneMatch(broker -> broker.names.contains(name.getValue())))
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private static long ofOption(String key) {
        return fingerprint("option " + key);
    }

    private static long ofSchedule(String name) {
        return fingerprint("schedule " + name);
    }

    /** Leaves out the address, because a worker's requests can come through different proxies. */
    private static long ofWorker(Worker worker) {
        return fingerprint(worker.userId() + " " + worker.userAgent());
    }

    private static long fingerprint(String text) {
        return Hashing.farmHashFingerprint64().hashUnencodedChars(text).asLong();
    }
}
