// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.ScheduledJob;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the last job of each schedule in one partition. Like the rest of {@link ProducerStates}, this is rebuilt from
 * a snapshot and the log's frames, but its entries never expire. Not thread-safe. If there are any jobs, the snapshot
 * begins with these little-endian bytes, whose first two numbers tell them from the other contents of a snapshot:
 *
 * <pre>
 *  0  u64  zero, which is no producer's id
 *  8  u64  all bits set, which is no time of an idempotency key
 * 16  u32  number of jobs
 * 20       per job: u64 id, u64 time, u32 times, u32 missed, u64 offset, u64 epoch
 * </pre>
 */
final class ScheduledJobs {
    private static final int HEAD_BYTES = 20;
    private static final int JOB_BYTES = 40;
    private static final long MARK = -1;

    static final int BYTES_MAX = HEAD_BYTES + ScheduleStamp.SLOTS * JOB_BYTES;

    private final Map<Integer, ScheduledJob> bySlot = new TreeMap<>();

    void put(ScheduledJob job) {
        bySlot.put(job.stamp().slot(), job);
    }

    @Nullable
    ScheduledJob find(long id) {
        ScheduledJob job = bySlot.get(ScheduleStamp.slotOf(id));
        return job != null && job.stamp().id() == id ? job : null;
    }

    /**
     * Decides whether a job is stored, or is treated as a repeat of the schedule's last job. It is stored if its time
     * is later than the last job's, or if that job was made while the clock was far ahead.
     */
    ProducerVerdict decide(ScheduleStamp stamp, long nowMillis) {
        ScheduledJob last = find(stamp.id());
        return last == null
                        || stamp.timeMillis() > last.stamp().timeMillis()
                        || ScheduleStamp.isFarAhead(last.stamp().timeMillis(), nowMillis)
                ? ProducerVerdict.NEW
                : new ProducerVerdict(1, last.offset(), last.offset() + 1, last.epoch());
    }

    List<ScheduledJob> list() {
        return List.copyOf(bySlot.values());
    }

    /** Returns a snapshot that has these jobs, followed by the given bytes. */
    static byte[] encode(List<ScheduledJob> jobs, byte[] rest) {
        if (jobs.isEmpty()) {
            return rest;
        }
        ByteBuffer out = ByteBuffer.allocate(HEAD_BYTES + jobs.size() * JOB_BYTES + rest.length)
                .order(ByteOrder.LITTLE_ENDIAN);
        out.putLong(0).putLong(MARK).putInt(jobs.size());
        for (ScheduledJob job : jobs) {
            ScheduleStamp stamp = job.stamp();
            out.putLong(stamp.id())
                    .putLong(stamp.timeMillis())
                    .putInt((int) stamp.times())
                    .putInt((int) stamp.missed());
            out.putLong(job.offset()).putLong(job.epoch());
        }
        return out.put(rest).array();
    }

    /**
     * Reads the jobs at the beginning of a snapshot, and advances the buffer past them. Returns null if the snapshot
     * ends too early.
     */
    static @Nullable List<ScheduledJob> decode(ByteBuffer in) {
        if (in.remaining() < HEAD_BYTES || in.getLong(0) != 0 || in.getLong(Long.BYTES) != MARK) {
            return List.of();
        }
        long count = Integer.toUnsignedLong(in.position(2 * Long.BYTES).getInt());
        if (in.remaining() < count * JOB_BYTES) {
            return null;
        }
        var jobs = new ArrayList<ScheduledJob>();
        while (jobs.size() < count) {
            var stamp = new ScheduleStamp(
                    in.getLong(),
                    in.getLong(),
                    Integer.toUnsignedLong(in.getInt()),
                    Integer.toUnsignedLong(in.getInt()));
            jobs.add(new ScheduledJob(stamp, in.getLong(), in.getLong()));
        }
        return jobs;
    }
}
