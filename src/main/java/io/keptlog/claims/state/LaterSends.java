// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.ImmutableSortedMap;
import com.google.common.collect.Iterables;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What later sends of its name have done to an unfinished job: unique sends have given way to it, or a send has replaced
 * it while it ran. The log does not say that, so it is kept beside the jobs, where it outlasts their eviction and a
 * reset. Not thread-safe.
 */
public final class LaterSends {
    public static final long NEVER = Long.MAX_VALUE;

    private static final int ENTRY_BYTES = 96;
    private static final int PER_CHANGE = 5_000;

    /**
     * @param offset of the last of those sends
     * @param replaces whether the job gives way to that send as soon as it stops running
     * @param expiresMillis the Unix time before which the job must not expire, or {@link #NEVER}
     */
    public record Send(long offset, boolean replaces, long expiresMillis) {
        /** Returns what this send and another unique one ask for together. */
        public Send plus(@Nullable Send other) {
            return other == null
                    ? this
                    : new Send(Math.max(offset, other.offset), false, Math.max(expiresMillis, other.expiresMillis));
        }
    }

    private final TreeMap<Long, Send> byJob = new TreeMap<>();

    public @Nullable Send of(long offset) {
        return byJob.isEmpty() ? null : byJob.get(offset);
    }

    /** Returns the offset of the send that has replaced this job while it ran, or null. */
    public @Nullable Long replacing(long offset) {
        Send send = of(offset);
        return send != null && send.replaces ? Long.valueOf(send.offset) : null;
    }

    /** Returns the offset of the last send for which this job runs. */
    public long lastSend(long offset) {
        Send send = of(offset);
        return send == null || send.replaces ? offset : send.offset;
    }

    /** Moves the job's expiry to the latest one of the sends that have given way to it. */
    public void extendExpiry(Job job) {
        Send send = of(job.offset);
        if (send != null && job.expiresMillis != 0) {
            job.expiresMillis = send.expiresMillis == NEVER ? 0 : Math.max(job.expiresMillis, send.expiresMillis);
        }
    }

    public void put(long offset, Send send) {
        byJob.put(offset, send);
    }

    /** @param to exclusive */
    void finished(long from, long to) {
        if (!byJob.isEmpty()) {
            byJob.subMap(from, to).clear();
        }
    }

    /** Forgets the jobs and the sends from this offset on, because they come again or other messages get their offsets. */
    void cutAt(long end) {
        byJob.tailMap(end).clear();
        byJob.values().removeIf(send -> send.replaces && send.offset >= end);
        byJob.replaceAll((job, send) -> send.offset < end ? send : new Send(job, false, send.expiresMillis));
    }

    List<Change> snapshot() {
        var changes = new ArrayList<Change>();
        Iterables.partition(byJob.entrySet(), PER_CHANGE)
                .forEach(some -> changes.add(new Change.SentLater(ImmutableSortedMap.copyOf(some))));
        return changes;
    }

    static void write(CodedOutputStream out, SortedMap<Long, Send> sends) throws IOException {
        out.writeUInt32NoTag(sends.size());
        long offset = 0;
        for (Map.Entry<Long, Send> job : sends.entrySet()) {
            Send send = job.getValue();
            out.writeUInt64NoTag(job.getKey() - offset);
            offset = job.getKey();
            out.writeUInt64NoTag(send.offset - offset);
            out.writeBoolNoTag(send.replaces);
            out.writeUInt64NoTag(send.expiresMillis == NEVER ? 0 : send.expiresMillis + 1);
        }
    }

    static SortedMap<Long, Send> read(CodedInputStream in) throws IOException {
        var sends = new TreeMap<Long, Send>();
        long offset = 0;
        for (int left = in.readUInt32(); left > 0; left--) {
            offset += in.readUInt64();
            long last = offset + in.readUInt64();
            boolean replaces = in.readBool();
            long expiry = in.readUInt64();
            sends.put(offset, new Send(last, replaces, expiry == 0 ? NEVER : expiry - 1));
        }
        return sends;
    }

    long heapBytes() {
        return (long) ENTRY_BYTES * byJob.size();
    }
}
