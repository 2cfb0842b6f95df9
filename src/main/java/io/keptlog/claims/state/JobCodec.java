// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.base.Strings;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.claims.DeadLetterCopy;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Packs jobs into a byte array, with about 15 bytes for each job. The same array serves as a page in memory and as the
 * body of a snapshot's record, so the heap holds it only once. The array begins with the bytes 0 and 8, which no other
 * record body does. Numbers are varints. A difference is zigzag-coded, and is relative to the last job that had the
 * same field. The table lists the fields of one job. {@link Job} explains them; "unread" is the opposite of its
 * {@code read}.
 *
 * <pre>
 * flags      the phase in the lowest three bits, then one bit for each field from "key" to "copy" that is present,
 *            then "alone" and "unread", then one bit for a copy that has an owner and one for "returned"; bit 16 is for "batch",
 *            bit 17 says "begun", and bit 18 says "failed for good"
 * offset     the distance from the previous job's offset
 * key        7 bytes; absent if the previous job has the same key
 * due        the due time, as a difference
 * chain      before, after: each as a difference from the job's offset, or 0 for none;
 *            the first job of a chain adds last, followers, untried followers
 * size       the size of the payload; absent if the previous job has the same size
 * delivered  deliveries, mark (4 bytes); a received job adds the user who has received it
 * reason     the reason's number on this page; a new reason adds how many leading characters it shares with the
 *            previous new reason, and the rest of its text
 * copy       the number of the copy's partition on this page; a new partition adds topic, partition, incarnation
 *            and any owner; then the copy's offset as a difference
 * returned   the time at which the job returned from its dead letter topic
 * name       present with bit 14 of the flags: four times the number of leading bytes that the id of the
 *            {@link JobName} shares with the previous one, plus 1 if it replaces, 2 if it can expire and 8,192
 *            if it is exclusive; then the rest
 * expires    present with bit 15 of the flags: the time from which the job must not begin, as a difference
 * batch      of a last job: the number of the other jobs, the number of runs of their ends, and each run; see {@link Batch}
 * </pre>
 */
public final class JobCodec {
    private static final byte PAGE = 8;
    private static final int PHASE_MASK = 7;
    private static final int KEY = 1 << 3;
    private static final int DUE = 1 << 4;
    private static final int CHAIN = 1 << 5;
    private static final int SIZE = 1 << 6;
    private static final int DELIVERED = 1 << 7;
    private static final int REASON = 1 << 8;
    private static final int COPY = 1 << 9;
    private static final int ALONE = 1 << 10;
    private static final int UNREAD = 1 << 11;
    private static final int OWNER = 1 << 12;
    private static final int RETURNED = 1 << 13;
    private static final int NAME = 1 << 14;
    private static final int EXPIRES = 1 << 15;
    private static final int BATCH = 1 << 16;
    private static final int BEGUN = 1 << 17;
    private static final int FAILED_FOR_GOOD = 1 << 18;
    private static final int BUFFER_BYTES = 1 << 10;
    private static final int USUAL_JOB_BYTES = 24;

    private final Map<String, Integer> reasonNumbers = new HashMap<>();
    private final List<String> reasons = new ArrayList<>();
    private final List<DeadLetterCopy.Partition> places = new ArrayList<>();
    private Job previous = new Job(0);
    private long dueMillis;
    private long expiresMillis;
    private long copyOffset;
    private ByteString nameId = ByteString.EMPTY;

    private JobCodec() {}

    public static boolean isPage(byte[] body) {
        return body.length >= 2 && body[0] == 0 && body[1] == PAGE;
    }

    /** @param jobs the jobs to pack, in ascending order of their offsets */
    public static byte[] pack(List<Job> jobs) {
        var bytes = new ByteArrayOutputStream(2 + USUAL_JOB_BYTES * jobs.size());
        var out = CodedOutputStream.newInstance(bytes, Math.min(BUFFER_BYTES, USUAL_JOB_BYTES * jobs.size()));
        var codec = new JobCodec();
        try {
            out.writeRawByte(0);
            out.writeRawByte(PAGE);
            for (Job job : jobs) {
                codec.write(out, job);
            }
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** @throws IllegalArgumentException if the bytes are not a valid page of jobs */
    static List<Job> unpack(byte[] page) {
        var in = CodedInputStream.newInstance(page, 2, page.length - 2);
        var codec = new JobCodec();
        var jobs = new ArrayList<Job>();
        try {
            while (!in.isAtEnd()) {
                jobs.add(codec.read(in));
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("a page of jobs cannot be read: " + e.getMessage(), e);
        }
        return jobs;
    }

    private int flags(Job job) {
        return job.phase.stored()
                | (job.key != previous.key ? KEY : 0)
                | (job.dueMillis != 0 ? DUE : 0)
                | (job.before != Job.NONE || job.after != Job.NONE ? CHAIN : 0)
                | (job.payloadBytes != previous.payloadBytes ? SIZE : 0)
                | (job.mark.isUntouched() ? 0 : DELIVERED)
                | (job.reason.is(Reason.Cause.NONE) ? 0 : REASON)
                | (job.copy != null ? COPY : 0)
                | (job.copy != null && job.copy.place().owner() != null ? OWNER : 0)
                | (job.returnedMillis != 0 ? RETURNED : 0)
                | (job.batch != null ? BATCH : 0)
                | (job.name != null ? NAME : 0)
                | (job.expiresMillis != 0 ? EXPIRES : 0)
                | (job.begun ? BEGUN : 0)
                | (job.failedForGood ? FAILED_FOR_GOOD : 0)
                | (job.alone ? ALONE : 0)
                | (job.read ? 0 : UNREAD);
    }

    private void write(CodedOutputStream out, Job job) throws IOException {
        int flags = flags(job);
        out.writeUInt32NoTag(flags);
        out.writeUInt64NoTag(job.offset - previous.offset);
        if ((flags & KEY) != 0) {
            for (int i = 0; i < Job.KEY_BYTES; i++) {
                out.writeRawByte((byte) (job.key >>> (Byte.SIZE * i)));
            }
        }
        if ((flags & DUE) != 0) {
            out.writeSInt64NoTag(job.dueMillis - dueMillis);
            dueMillis = job.dueMillis;
        }
        if ((flags & CHAIN) != 0) {
            writeLink(out, job, job.before);
            writeLink(out, job, job.after);
            if (job.before == Job.NONE) {
                writeLink(out, job, job.last);
                out.writeUInt32NoTag(job.followers);
                out.writeUInt32NoTag(job.untriedFollowers);
            }
        }
        if ((flags & SIZE) != 0) {
            out.writeUInt32NoTag(job.payloadBytes);
        }
        if ((flags & DELIVERED) != 0) {
            out.writeUInt32NoTag(job.deliveries);
            out.writeFixed32NoTag(job.mark.stored());
            if (job.phase == Phase.RECEIVED) {
                out.writeUInt32NoTag(job.userId);
            }
        }
        if ((flags & REASON) != 0) {
            writeReason(out, job.reason.text());
        }
        if (job.copy != null) {
            writeCopy(out, job.copy);
        }
        if (job.returnedMillis != 0) {
            out.writeUInt64NoTag(job.returnedMillis);
        }
        if (job.name != null) {
            job.name.write(out, nameId);
            nameId = job.name.id();
        }
        if (job.expiresMillis != 0) {
            out.writeSInt64NoTag(job.expiresMillis - expiresMillis);
            expiresMillis = job.expiresMillis;
        }
        if (job.batch != null) {
            job.batch.write(out);
        }
        previous = job;
    }

    private Job read(CodedInputStream in) throws IOException {
        int flags = in.readUInt32();
        var job = new Job(previous.offset + in.readUInt64());
        job.phase = Phase.of(flags & PHASE_MASK, (flags & DUE) != 0);
        job.alone = (flags & ALONE) != 0;
        job.begun = (flags & BEGUN) != 0;
        job.failedForGood = (flags & FAILED_FOR_GOOD) != 0;
        job.read = (flags & UNREAD) == 0;
        if ((flags & KEY) == 0) {
            job.key = previous.key;
        } else {
            for (int i = 0; i < Job.KEY_BYTES; i++) {
                job.key |= Byte.toUnsignedLong(in.readRawByte()) << (Byte.SIZE * i);
            }
        }
        if ((flags & DUE) != 0) {
            dueMillis += in.readSInt64();
            job.dueMillis = dueMillis;
        }
        if ((flags & CHAIN) != 0) {
            job.before = readLink(in, job);
            job.after = readLink(in, job);
            if (job.before == Job.NONE) {
                job.last = readLink(in, job);
                job.followers = in.readUInt32();
                job.untriedFollowers = in.readUInt32();
            }
        }
        job.payloadBytes = (flags & SIZE) != 0 ? in.readUInt32() : previous.payloadBytes;
        if ((flags & DELIVERED) != 0) {
            job.deliveries = in.readUInt32();
            job.mark = Mark.of(in.readFixed32());
            job.userId = job.phase == Phase.RECEIVED ? in.readUInt32() : 0;
        }
        if ((flags & REASON) != 0) {
            job.reason = Reason.ofStored(readReason(in));
        }
        if ((flags & COPY) != 0) {
            job.copy = readCopy(in, (flags & OWNER) != 0);
        }
        job.returnedMillis = (flags & RETURNED) != 0 ? in.readUInt64() : 0;
        if ((flags & NAME) != 0) {
            job.name = JobName.read(in, nameId);
            nameId = job.name.id();
        }
        if ((flags & EXPIRES) != 0) {
            expiresMillis += in.readSInt64();
            job.expiresMillis = expiresMillis;
        }
        job.batch = (flags & BATCH) != 0 ? Batch.read(in) : null;
        previous = job;
        return job;
    }

    private static void writeLink(CodedOutputStream out, Job job, long other) throws IOException {
        out.writeSInt64NoTag(other == Job.NONE ? 0 : other - job.offset);
    }

    private static long readLink(CodedInputStream in, Job job) throws IOException {
        long distance = in.readSInt64();
        return distance == 0 ? Job.NONE : job.offset + distance;
    }

    private void writeReason(CodedOutputStream out, String reason) throws IOException {
        int number = reasonNumbers.computeIfAbsent(reason, unknown -> reasons.size());
        out.writeUInt32NoTag(number);
        if (number == reasons.size()) {
            int shared = reasons.isEmpty()
                    ? 0
                    : Strings.commonPrefix(reasons.getLast(), reason).length();
            out.writeUInt32NoTag(shared);
            out.writeStringNoTag(reason.substring(shared));
            reasons.add(reason);
        }
    }

    private String readReason(CodedInputStream in) throws IOException {
        int number = in.readUInt32();
        if (number == reasons.size()) {
            int shared = in.readUInt32();
            reasons.add((shared == 0 ? "" : reasons.getLast().substring(0, shared)) + in.readString());
        }
        return reasons.get(number);
    }

    private void writeCopy(CodedOutputStream out, DeadLetterCopy copy) throws IOException {
        int number = places.indexOf(copy.place());
        out.writeUInt32NoTag(number < 0 ? places.size() : number);
        if (number < 0) {
            places.add(copy.place());
            ChangeCodec.write(out, copy.place(), copy.place().owner() != null);
        }
        out.writeSInt64NoTag(copy.offset() - copyOffset);
        copyOffset = copy.offset();
    }

    private DeadLetterCopy readCopy(CodedInputStream in, boolean withOwner) throws IOException {
        int number = in.readUInt32();
        if (number == places.size()) {
            places.add(ChangeCodec.place(in, withOwner));
        }
        copyOffset += in.readSInt64();
        return new DeadLetterCopy(places.get(number), copyOffset);
    }
}
