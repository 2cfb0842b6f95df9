// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/** The records of failures in {@link DetailFiles} (docs/formats.md). */
final class FailureCodec {
    /** Partition, incarnation, time, and the numbers of offsets and of the reason's bytes. */
    private static final int FIXED_BYTES = Integer.BYTES + 2 * Long.BYTES + 2 * Short.BYTES;

    private static final int TIME_AT = Integer.BYTES + Long.BYTES;

    private FailureCodec() {}

    /** @param deflater can serve many records, because making one costs more than compressing a stack trace */
    static byte[] encode(int partitionId, long incarnation, long[] offsets, Failure failure, Deflater deflater)
            throws IOException {
        var deflated = new ByteArrayOutputStream();
        deflater.reset();
        try (var out = new DeflaterOutputStream(deflated, deflater)) {
            out.write(failure.detail().getBytes(UTF_8));
        }
        byte[] reason = failure.reason().getBytes(UTF_8);
        int length = FIXED_BYTES + offsets.length * Long.BYTES + reason.length + deflated.size();
        ByteBuffer record = ByteBuffer.allocate(length)
                .putInt(partitionId)
                .putLong(incarnation)
                .putLong(failure.timeMillis())
                .putShort((short) offsets.length);
        for (long offset : offsets) {
            record.putLong(offset);
        }
        return record.putShort((short) reason.length)
                .put(reason)
                .put(deflated.toByteArray())
                .array();
    }

    /** Identifies a job of a group. Brokers send it to each other as JSON, so the names must not change. */
    record Job(int partitionId, long incarnation, long offset) {}

    /** Returns the jobs that a record names, and leaves its position at the reason. */
    static List<Job> jobs(ByteBuffer record) {
        int partitionId = record.getInt();
        long incarnation = record.getLong();
        int count = record.position(TIME_AT + Long.BYTES).getShort();
        var jobs = new ArrayList<Job>(count);
        while (jobs.size() < count) {
            jobs.add(new Job(partitionId, incarnation, record.getLong()));
        }
        return jobs;
    }

    /** @param rest the record from its reason on, with the detail still compressed */
    private record Stored(long timeMillis, ByteBuffer rest) {}

    /**
     * Returns the newest failures of each job, beginning with the newest. It reads the files once for all jobs.
     *
     * @param limit the most failures of one job
     * @param maxChars the list ends with the job whose details reach this length
     */
    static List<List<Failure>> find(FailureIndex index, String groupName, List<Job> jobs, int limit, long maxChars)
            throws IOException {
        Map<Job, List<Stored>> wanted = new HashMap<>();
        jobs.forEach(job -> wanted.put(job, new ArrayList<>(0)));
        int[] room = {wanted.size() * limit};
        index.search(groupName, wanted.keySet(), record -> {
            long timeMillis = record.getLong(TIME_AT);
            Stored stored = null;
            for (Job job : jobs(record)) {
                List<Stored> ofJob = wanted.get(job);
                if (ofJob != null && ofJob.size() < limit && (stored == null || !endsWith(ofJob, stored))) {
                    stored = stored != null ? stored : new Stored(timeMillis, record.slice());
                    ofJob.add(stored);
                    room[0]--;
                }
            }
            return room[0] > 0;
        });
        List<List<Failure>> found = new ArrayList<>();
        for (long chars = 0; found.size() < jobs.size() && chars < maxChars; ) {
            List<Failure> ofJob = new ArrayList<>();
            for (Stored stored : Objects.requireNonNull(wanted.get(jobs.get(found.size())))) {
                ofJob.add(texts(stored.timeMillis, stored.rest.duplicate()));
                chars += ofJob.getLast().reason().length()
                        + ofJob.getLast().detail().length();
            }
            found.add(ofJob);
        }
        return found;
    }

    /** A release may name an offset twice, and is still one failure. */
    @SuppressWarnings("ReferenceEquality")
    private static boolean endsWith(List<Stored> failures, Stored stored) {
        return !failures.isEmpty() && failures.getLast() == stored;
    }

    private static Failure texts(long timeMillis, ByteBuffer rest) throws IOException {
        byte[] reason = new byte[rest.getShort()];
        rest.get(reason);
        try (var detail = new InflaterInputStream(
                new ByteArrayInputStream(rest.array(), rest.arrayOffset() + rest.position(), rest.remaining()))) {
            return new Failure(
                    timeMillis,
                    new String(reason, UTF_8),
                    new String(detail.readNBytes(Failure.DETAIL_MAX_BYTES), UTF_8));
        }
    }
}
