// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Usage;
import io.keptlog.domain.claims.TaskTotals;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** A histogram of the durations of jobs for each group, from its first finished job on. Thread-safe. */
public final class JobDurations {
    private static final int GROUPS_MAX = 1_000;
    private static final Duration[] BUCKETS =
            TaskTotals.BOUNDS_MILLIS.stream().mapToObj(Duration::ofMillis).toArray(Duration[]::new);

    private record Group(String stream, String topic, String name) {}

    private final MeterRegistry registry;
    private final Map<Group, Timer> timers = new ConcurrentHashMap<>();

    /** Those that the previous count did not have. */
    private Set<Group> absent = Set.of();

    public JobDurations(MeterRegistry registry) {
        this.registry = registry;
    }

    public void record(String stream, String topic, String name, long millis) {
        var group = new Group(stream, topic, name);
        Timer timer = timers.size() < GROUPS_MAX ? timers.computeIfAbsent(group, this::register) : timers.get(group);
        if (timer != null) {
            timer.record(millis, TimeUnit.MILLISECONDS);
        }
    }

    private Timer register(Group group) {
        return Timer.builder("keptlog.group.job.duration")
                .description(
                        "Time from a claim or receive to its acknowledgement or delete, from a group's first one on. One acknowledgement of several jobs counts once")
                .tags("stream", group.stream, "topic", group.topic, "group", group.name)
                .serviceLevelObjectives(BUCKETS)
                .register(registry);
    }

    /** Removes the groups that two counts in a row did not have. A new group can miss one. */
    public synchronized void retain(Usage usage) {
        Set<Group> present = usage.consumers().stream()
                .filter(Usage.Consumer::group)
                .map(one -> new Group(one.stream(), one.topic(), one.name()))
                .collect(Collectors.toSet());
        absent.stream()
                .filter(group -> !present.contains(group))
                .forEach(group -> timers.computeIfPresent(group, (same, timer) -> {
                    registry.remove(timer);
                    return null;
                }));
        absent = timers.keySet().stream()
                .filter(group -> !present.contains(group))
                .collect(Collectors.toSet());
    }
}
