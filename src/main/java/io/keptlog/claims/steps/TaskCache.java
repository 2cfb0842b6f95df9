// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import com.google.common.cache.CacheBuilder;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the task and the append time of the jobs that the server's groups have read lately, so that counting a job
 * needs no second read of its message. Neighbouring jobs share a block, which makes one lookup serve many of them. The
 * cache may forget any job. Thread-safe.
 */
public final class TaskCache {
    /** Stands for the task of a job that has none. */
    static final String NO_TASK = "";

    private static final int BLOCK_JOBS = 64;
    private static final int BLOCK_BYTES = 1 << 10;
    private static final int BLOCKS_MAX = 8_192;
    /** The cache takes this part of the memory for claims, on top of that memory. */
    private static final int MEMORY_PART = 16;

    private static final int NAMES_MAX = 2_000;

    /**
     * Identifies a loaded group in one partition, because offsets can be reused while the partition is elsewhere. It also knows the
     * first range of neighbouring jobs without a task, which ends for good at the first other message. So a group without tasks needs no blocks.
     */
    static final class Owner {
        // Only steps write these, and they write the start once, before the end.
        private volatile long withoutTaskFrom;
        private volatile long withoutTaskTo;

        boolean knowsOfNoTaskAt(long offset) {
            return offset < withoutTaskTo && offset >= withoutTaskFrom;
        }

        /** Returns whether the job without a task at this offset has joined the range. */
        private boolean addWithoutTask(long offset) {
            if (withoutTaskTo == 0) {
                withoutTaskFrom = offset;
            } else if (offset != withoutTaskTo) {
                return false;
            }
            withoutTaskTo = offset + 1;
            return true;
        }
    }

    private record Key(Owner owner, long number) {}

    private static final class Block {
        final @Nullable String[] tasks = new String[BLOCK_JOBS];
        final long[] appendMillis = new long[BLOCK_JOBS];
    }

    private final Map<Key, Block> blocks;
    /** The names by their stored bytes, so that all jobs of a task share one string. */
    private final Map<ByteBuffer, String> names = new ConcurrentHashMap<>();

    public TaskCache(long claimsMemoryBytes) {
        blocks = CacheBuilder.newBuilder()
                .maximumSize(Math.min(Math.ceilDiv(claimsMemoryBytes, MEMORY_PART * BLOCK_BYTES), BLOCKS_MAX))
                .<Key, Block>build()
                .asMap();
    }

    private String taskOf(RecordReader message) {
        ByteBuffer stored = TaskName.stored(message);
        if (stored == null) {
            return NO_TASK;
        }
        String known = names.get(stored);
        if (known != null) {
            return known;
        }
        String name = TaskName.parse(stored);
        if (name == null) {
            return NO_TASK;
        }
        if (names.size() >= NAMES_MAX) {
            // The blocks go too, because they would keep the forgotten names in the heap.
            names.clear();
            blocks.clear();
        }
        names.put(ByteBuffer.allocate(stored.remaining()).put(stored).flip(), name);
        return name;
    }

    /**
     * Reads and writes the jobs of one group in one partition. Use it briefly, on one thread. Threads that write the
     * same job write the same values.
     */
    final class Cursor {
        private final Owner owner;
        private long number = -1;
        private @Nullable Block block;

        Cursor(Owner owner) {
            this.owner = owner;
        }

        /** Works like {@link #remember}, but must be called inside a step. */
        void rememberInStep(long offset, RecordReader message) {
            String task = taskOf(message);
            if (!task.equals(NO_TASK) || !owner.addWithoutTask(offset)) {
                remember(offset, message, task);
            }
        }

        void remember(long offset, RecordReader message) {
            remember(offset, message, taskOf(message));
        }

        private void remember(long offset, RecordReader message, String task) {
            Block found = blockOf(offset);
            found.appendMillis[slot(offset)] = TimeUnit.MICROSECONDS.toMillis(message.timestampMicros());
            found.tasks[slot(offset)] = task;
        }

        /** Returns null if the job is not remembered. */
        @Nullable
        Known find(long offset) {
            Block found = blockOf(offset);
            String task = found.tasks[slot(offset)];
            long appendMillis = found.appendMillis[slot(offset)];
            // Another thread's two writes can become visible in either order.
            return task == null || appendMillis == 0 ? null : new Known(task, appendMillis);
        }

        private Block blockOf(long offset) {
            if (offset / BLOCK_JOBS != number) {
                number = offset / BLOCK_JOBS;
                var key = new Key(owner, number);
                // Unlike a lookup, computeIfAbsent always takes a lock.
                block = blocks.get(key);
                block = block != null ? block : blocks.computeIfAbsent(key, absent -> new Block());
            }
            return Objects.requireNonNull(block);
        }
    }

    record Known(String task, long appendMillis) {}

    private static int slot(long offset) {
        return (int) (offset % BLOCK_JOBS);
    }
}
