// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.domain.claims.TaskTotals;
import io.keptlog.service.figures.QueueTally.Names;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Counts the tasks of all queues on this server, and limits their number. When all places are taken, a new task gets
 * the place of one that has been idle for an hour, or else one from a stream, topic or group that has more places than
 * its own. So nobody can keep the tasks of others out.
 *
 * <p>Thread-safe. Counting takes only the queue's lock. Adding and removing tasks takes this object's lock, which comes
 * second.
 */
public final class TaskRegistry implements TaskEvent.Listener {
    static final int QUEUE_TASKS_MAX = 100;

    private static final int TASKS_MIN = 2 * QUEUE_TASKS_MAX;
    private static final int TASKS_MAX = 1_000;
    private static final long HEAP_BYTES_PER_TASK = 1 << 20;
    /** The search for a place looks at all tasks, so a queue that found none waits this long before it searches again. */
    private static final long FULL_MILLIS = 10_000;

    private final Supplier<CatalogState> catalog;
    private final InstantSource clock;
    private final int tasksMax;
    private final Map<QueueTally.Id, QueueTally> queues = new ConcurrentHashMap<>();

    private record Place(QueueTally queue, String task, long usedAtMillis) {}

    public TaskRegistry(Supplier<CatalogState> catalog, InstantSource clock, long heapBytes) {
        this.catalog = catalog;
        this.clock = clock;
        this.tasksMax = Math.clamp(heapBytes / HEAP_BYTES_PER_TASK, TASKS_MIN, TASKS_MAX);
    }

    @Override
    public void count(TopicEntry topic, GroupEntry group, int partitionId, List<TaskEvent> events) {
        QueueTally queue = queues.computeIfAbsent(QueueTally.Id.of(topic, group), QueueTally::new);
        synchronized (queue) {
            long nowMillis = clock.millis();
            for (TaskEvent event : events) {
                TaskTally task = queue.tasks.get(event.task());
                if (task == null) {
                    task = Math.abs(nowMillis - queue.fullAtMillis) < FULL_MILLIS
                            ? queue.tasks.get(QueueTally.OTHERS)
                            : addTask(queue, event.task(), nowMillis);
                }
                if (task != null) {
                    task.count(event, partitionId, nowMillis);
                }
            }
        }
    }

    @Nullable
    QueueTally find(QueueTally.Id id) {
        return queues.get(id);
    }

    /** Returns where the task is counted, or null if its queue has been removed or has no place at all. */
    private synchronized @Nullable TaskTally addTask(QueueTally queue, String task, long nowMillis) {
        if (!queue.equals(queues.get(queue.id))) {
            return null;
        }
        boolean hasPlace = makeRoom(queue, nowMillis);
        if (!hasPlace) {
            queue.fullAtMillis = nowMillis;
        }
        return hasPlace || queue.places() > 0
                ? queue.tasks.computeIfAbsent(hasPlace ? task : QueueTally.OTHERS, name -> new TaskTally(nowMillis))
                : null;
    }

    private boolean makeRoom(QueueTally queue, long nowMillis) {
        boolean isFull = queue.places() >= QUEUE_TASKS_MAX;
        if (!isFull && queues.values().stream().mapToInt(QueueTally::places).sum() < tasksMax) {
            return true;
        }
        Optional<Place> given = longestIdle(isFull ? Stream.of(queue) : queues.values().stream())
                .filter(place -> nowMillis - place.usedAtMillis >= LastHour.MILLIS)
                .or(() -> isFull ? Optional.empty() : longestIdle(largestRival(queue).stream()));
        given.ifPresent(place -> {
            place.queue.tasks.remove(place.task);
            if (place.queue.places() == 0 && !place.queue.equals(queue)) {
                queues.remove(place.queue.id);
            }
        });
        return given.isPresent();
    }

    private static Optional<Place> longestIdle(Stream<QueueTally> among) {
        return among.flatMap(queue -> queue.tasks.entrySet().stream()
                        .filter(task -> !task.getKey().equals(QueueTally.OTHERS))
                        .map(task -> new Place(queue, task.getKey(), task.getValue().usedAtMillis)))
                .min(Comparator.comparingLong(Place::usedAtMillis));
    }

    /** Returns the largest queue whose side would still have as many places as that of this queue, after giving it one. */
    private Optional<QueueTally> largestRival(QueueTally queue) {
        Multiset<List<Integer>> places = HashMultiset.create();
        queues.values().forEach(one -> holders(one).forEach(holder -> places.add(holder, one.places())));
        List<List<Integer>> own = holders(queue);
        return queues.values().stream()
                .filter(rival -> {
                    List<List<Integer>> other = holders(rival);
                    int level = 0;
                    while (level < own.size() - 1 && own.get(level).equals(other.get(level))) {
                        level++;
                    }
                    return places.count(other.get(level)) > places.count(own.get(level)) + 1;
                })
                .max(Comparator.comparingInt(QueueTally::places));
    }

    /** Returns the ids of the queue's stream, topic and group. */
    private static List<List<Integer>> holders(QueueTally queue) {
        List<Integer> path = List.of(queue.id.streamId(), queue.id.topicId(), queue.id.groupId());
        return List.of(path.subList(0, 1), path.subList(0, 2), path);
    }

    /** Forgets the deleted groups, and those that have found no place. */
    synchronized void cleanUp() {
        CatalogState state = catalog.get();
        queues.values()
                .removeIf(queue -> queue.id.namesIn(state) == null || (queue.places() == 0 && queue.fullAtMillis != 0));
    }

    /** Returns a copy of the totals of all tasks, under the present names of their groups. */
    public List<TaskTotals> totals() {
        CatalogState state = catalog.get();
        var totals = new ArrayList<TaskTotals>();
        for (QueueTally queue : queues.values()) {
            Names names = queue.id.namesIn(state);
            if (names != null) {
                synchronized (queue) {
                    queue.tasks.forEach((name, task) -> totals.add(task.totals(names, name)));
                }
            }
        }
        return totals;
    }
}
