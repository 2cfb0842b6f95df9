// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Worker;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The records of endings in {@link DetailFiles} (docs/formats.md). One record has many endings of one partition, so
 * that an acknowledgement takes about ten bytes.
 */
final class EndingCodec {
    private EndingCodec() {}

    static byte[] encode(long incarnation, List<Ending> endings) throws IOException {
        var bytes = new ByteArrayOutputStream();
        var out = CodedOutputStream.newInstance(bytes);
        out.writeFixed64NoTag(incarnation);
        var workers = new HashMap<Worker, Integer>();
        long millis = 0;
        long offset = 0;
        for (Ending ending : endings) {
            out.writeSInt64NoTag(ending.timeMillis() - millis);
            millis = ending.timeMillis();
            out.writeUInt32NoTag(ending.end().stored());
            write(out, ending.worker(), workers);
            out.writeUInt32NoTag(ending.runs().size());
            for (Ending.Run run : ending.runs()) {
                out.writeSInt64NoTag(run.fromOffset() - offset);
                offset = run.toOffset();
                out.writeUInt64NoTag(offset - run.fromOffset());
                out.writeUInt32NoTag(run.deliveries());
            }
        }
        out.flush();
        return bytes.toByteArray();
    }

    private static void write(CodedOutputStream out, @Nullable Worker worker, Map<Worker, Integer> known)
            throws IOException {
        int next = known.size() + 1;
        int number = worker == null ? 0 : known.computeIfAbsent(worker, first -> next);
        out.writeUInt32NoTag(number);
        if (worker != null && number == next) {
            out.writeUInt32NoTag(worker.userId());
            out.writeStringNoTag(worker.address());
            out.writeStringNoTag(worker.userAgent());
        }
    }

    /** Returns the incarnation of the partition that a record is about. */
    static long incarnation(ByteBuffer record) throws IOException {
        return CodedInputStream.newInstance(record).readFixed64();
    }

    /** Returns the Unix time of a record's oldest ending. */
    static long firstMillis(ByteBuffer record) throws IOException {
        var in = CodedInputStream.newInstance(record);
        in.skipRawBytes(Long.BYTES);
        return in.readSInt64();
    }

    /** Returns the endings of a record, beginning with the oldest. */
    static List<Ending> decode(ByteBuffer record) throws IOException {
        var in = CodedInputStream.newInstance(record);
        in.skipRawBytes(Long.BYTES);
        var endings = new ArrayList<Ending>();
        var workers = new ArrayList<Worker>();
        long millis = 0;
        long offset = 0;
        while (!in.isAtEnd()) {
            millis += in.readSInt64();
            JobEnd end = JobEnd.ofStored(in.readUInt32());
            int worker = in.readUInt32();
            if (worker > workers.size()) {
                workers.add(new Worker(in.readUInt32(), in.readString(), in.readString()));
            }
            var runs = new ArrayList<Ending.Run>(1);
            for (int left = in.readUInt32(); left > 0; left--) {
                long from = offset + in.readSInt64();
                offset = from + in.readUInt64();
                runs.add(new Ending.Run(from, offset, in.readUInt32()));
            }
            endings.add(new Ending(millis, end, runs, worker == 0 ? null : workers.get(worker - 1)));
        }
        return endings;
    }
}
