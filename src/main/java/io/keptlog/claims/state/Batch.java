// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.claims.JobEnd;
import java.io.IOException;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * A last job's record of the other jobs of its batch: their number, and how they have ended. The record lives in the
 * last job, because the group's {@link JobHistory} may forget those ends first. A job that is still unfinished is noted
 * as done, so an acknowledgement changes nothing here. Immutable.
 */
public final class Batch {
    private static final int END_BITS = 3;
    private static final int END_MASK = (1 << END_BITS) - 1;

    /** The number of other jobs, which have the offsets just before the last job. */
    public final int total;

    /**
     * The runs of neighbouring jobs with the same end, in the order of their offsets. Each holds its length, and below
     * that the {@link JobEnd#stored} number. The jobs behind the last run are done.
     */
    private final int[] runs;

    private Batch(int total, int[] runs) {
        this.total = total;
        this.runs = runs;
    }

    /** Returns a batch in which no job has ended without being done. */
    public static Batch ofSize(int total) {
        return new Batch(total, new int[0]);
    }

    /** @param ends the {@link JobEnd#stored} number of each job */
    static Batch of(byte[] ends) {
        var runs = IntStream.builder();
        for (int from = 0, to = 0; from < ends.length; from = to) {
            while (to < ends.length && ends[to] == ends[from]) {
                to++;
            }
            if (to < ends.length || ends[from] != JobEnd.DONE.stored()) {
                runs.add((to - from) << END_BITS | ends[from]);
            }
        }
        return new Batch(ends.length, runs.build().toArray());
    }

    /** Returns a new array with the {@link JobEnd#stored} number of each job. */
    byte[] ends() {
        var ends = new byte[total];
        Arrays.fill(ends, (byte) JobEnd.DONE.stored());
        int from = 0;
        for (int run : runs) {
            int to = from + (run >>> END_BITS);
            Arrays.fill(ends, from, to, (byte) (run & END_MASK));
            from = to;
        }
        return ends;
    }

    /** @param index counts from the batch's first job */
    JobEnd endOf(int index) {
        int to = 0;
        for (int run : runs) {
            to += run >>> END_BITS;
            if (index < to) {
                return JobEnd.ofStored(run & END_MASK);
            }
        }
        return JobEnd.DONE;
    }

    /** Returns how many jobs have this end. */
    int count(JobEnd end) {
        int unlisted = total - Arrays.stream(runs).map(run -> run >>> END_BITS).sum();
        return (end == JobEnd.DONE ? unlisted : 0)
                + Arrays.stream(runs)
                        .filter(run -> (run & END_MASK) == end.stored())
                        .map(run -> run >>> END_BITS)
                        .sum();
    }

    void write(CodedOutputStream out) throws IOException {
        out.writeUInt32NoTag(total);
        out.writeUInt32NoTag(runs.length);
        for (int run : runs) {
            out.writeUInt32NoTag(run);
        }
    }

    static Batch read(CodedInputStream in) throws IOException {
        int total = in.readUInt32();
        var runs = new int[in.readUInt32()];
        for (int i = 0; i < runs.length; i++) {
            runs[i] = in.readUInt32();
        }
        return new Batch(total, runs);
    }
}
