// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLogs;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Answers for the tasks of a queue, by adding up what all brokers have counted. Thread-safe. */
public final class TaskFigures {
    public static final long STEP_SECONDS = TimeUnit.MILLISECONDS.toSeconds(TaskTally.STEP_MILLIS);

    private static final Duration ASKING_MAX = Duration.ofSeconds(2);

    private final TaskRegistry registry;
    private final Catalog catalog;
    private final InstantSource clock;
    private final long startedMillis;
    /** It is null on a single node. */
    private final @Nullable Takeovers takeovers;

    private final AllBrokers.Query<Question, Share> everywhere;

    /** Like {@link Share}, this record travels between brokers as JSON, so the names of its components must not change. */
    record Question(QueueTally.Id queue, @Nullable String task, boolean withSteps, long untilMillis) {}

    /** @param takeovers see {@link Takeovers#of}. It is empty on a single node */
    record Share(long startedMillis, List<Long> takeovers, Map<String, TaskSums> tasks) {}

    /**
     * @param others the sum of the tasks beyond the limit, or null if there were none
     * @param steps the numbers of the last hour's steps, oldest first
     * @param recentSeconds the length of those steps together, which is at least 1
     * @param countedSince from when on no job is missing, in seconds since 1970
     * @param complete false if a broker did not answer, or a partition has no owner
     */
    public record Figures(
            SortedMap<String, TaskSums> tasks,
            @Nullable TaskSums others,
            List<Long> steps,
            long recentSeconds,
            long countedSince,
            boolean complete) {}

    public TaskFigures(
            TaskRegistry registry,
            Catalog catalog,
            PartitionLogs logs,
            Optional<AllBrokers> brokers,
            InstantSource clock) {
        this.registry = registry;
        this.catalog = catalog;
        this.clock = clock;
        startedMillis = clock.millis();
        takeovers = brokers.isPresent() ? new Takeovers(logs) : null;
        everywhere =
                brokers.orElse(AllBrokers.ONLY_THIS).register("task-figures", Question.class, Share.class, this::here);
    }

    /** Runs one round of the background work. */
    public void cleanUp() {
        registry.cleanUp();
        if (takeovers != null) {
            takeovers.look(clock.millis());
        }
    }

    private Share here(Question asked) {
        var tasks = new HashMap<String, TaskSums>();
        QueueTally queue = registry.find(asked.queue);
        if (queue != null) {
            synchronized (queue) {
                queue.tasks.forEach((name, task) -> {
                    if (asked.task == null || asked.task.equals(name)) {
                        tasks.put(name, task.sums(asked.untilMillis, asked.withSteps, asked.task != null));
                    }
                });
            }
        }
        TopicEntry topic = catalog.state().findTopic(asked.queue.streamId(), asked.queue.topicId());
        return new Share(
                startedMillis,
                takeovers == null || topic == null ? List.of() : takeovers.of(topic, clock.millis()),
                tasks);
    }

    /** @param task the only task that is wanted, which then has its reasons too; or null for all tasks */
    public Figures of(GroupView group, @Nullable String task, boolean withSteps) {
        long nowMillis = clock.millis();
        var question = new Question(QueueTally.Id.of(group.topic(), group.entry()), task, withSteps, nowMillis);
        long createdMillis = TimeUnit.MICROSECONDS.toMillis(group.entry().createdAtMicros());
        return total(
                everywhere.ask(question, Deadline.in(ASKING_MAX)),
                takeovers == null ? 0 : group.topic().partitions().size(),
                createdMillis,
                nowMillis);
    }

    /** @param owners how many takeovers the shares have if every partition has an owner */
    static Figures total(AllBrokers.Replies<Share> shares, int owners, long createdMillis, long nowMillis) {
        var tasks = new TreeMap<String, TaskSums>();
        long startedMillis = nowMillis;
        var beginnings = new ArrayList<>(List.of(createdMillis));
        int owned = 0;
        for (Share share : shares.replies()) {
            share.tasks.forEach((name, sums) -> tasks.merge(name, sums, TaskSums::plus));
            startedMillis = Math.min(startedMillis, share.startedMillis);
            beginnings.add(share.startedMillis);
            beginnings.addAll(share.takeovers);
            owned += share.takeovers.size();
        }
        long lastStep = nowMillis / TaskTally.STEP_MILLIS;
        long hourBeganMillis = (lastStep + 1) * TaskTally.STEP_MILLIS - LastHour.MILLIS;
        long fromMillis = Math.clamp(Math.max(startedMillis, createdMillis), hourBeganMillis, nowMillis);
        // Steps can lie before the start if the clock was set back.
        long firstStep = tasks.values().stream()
                .mapToLong(TaskSums::firstStep)
                .reduce(fromMillis / TaskTally.STEP_MILLIS, Math::min);
        if (firstStep < fromMillis / TaskTally.STEP_MILLIS) {
            fromMillis = firstStep * TaskTally.STEP_MILLIS;
        }
        TaskSums others = tasks.remove(QueueTally.OTHERS);
        return new Figures(
                tasks,
                others,
                LongStream.rangeClosed(firstStep, lastStep).boxed().toList(),
                Math.max(1, TimeUnit.MILLISECONDS.toSeconds(nowMillis - fromMillis)),
                TimeUnit.MILLISECONDS.toSeconds(Math.min(Collections.max(beginnings), nowMillis)),
                shares.complete() && owned >= owners);
    }
}
