// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.domain.message.Slice.StoredBlock;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.JobMessages;
import io.keptlog.service.read.EventPage;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.jspecify.annotations.Nullable;

/** Writes replies in the {@link BinaryForm}, by copying stored bytes. Thread-safe. All methods leave the pages and the stream open. */
public final class RecordsWriter {
    private final BufferPool pool;

    public RecordsWriter(BufferPool pool) {
        this.pool = pool;
    }

    /** The bytes that {@link #writePages} writes. */
    public static long lengthOf(List<EventPage> pages, Set<StoredCompression> codecs) {
        long length = 2L * Integer.BYTES;
        for (EventPage page : pages) {
            for (EventPage.Part part : page.parts()) {
                for (RecordRun run : part.slice().runs()) {
                    length += BinaryForm.SECTION_HEAD_BYTES + sectionLength(run, blockFor(run, codecs));
                }
            }
            if (!page.gaps().isEmpty()) {
                length += BinaryForm.SECTION_HEAD_BYTES + summary(page).length();
            }
            length += BinaryForm.SECTION_HEAD_BYTES + page.cursor().length();
        }
        return length;
    }

    /** @param codecs those that the client can inflate */
    public void writePages(List<EventPage> pages, Set<StoredCompression> codecs, OutputStream out) throws IOException {
        try (var reply = new Reply(out)) {
            reply.begin();
            for (EventPage page : pages) {
                for (EventPage.Part part : page.parts()) {
                    for (RecordRun run : part.slice().runs()) {
                        reply.run(part.partitionId(), run, blockFor(run, codecs));
                    }
                }
                if (!page.gaps().isEmpty()) {
                    reply.text(BinaryForm.SUMMARY, summary(page));
                }
                reply.text(BinaryForm.CURSOR, page.cursor());
            }
            reply.finish();
        }
    }

    public void writeClaim(Claimed claimed, OutputStream out) throws IOException {
        try (var reply = new Reply(out)) {
            reply.begin();
            reply.text(BinaryForm.SUMMARY, writeJobs(claimed, reply));
            reply.finish();
        }
    }

    /**
     * Writes the jobs of all claims, and then a summary with these members and the list {@code claims}. Each claim must
     * be of another partition, because only that tells the client whose jobs they are.
     */
    public void writeClaims(EventWriter.WorkMembers members, List<Claimed> claims, OutputStream out)
            throws IOException {
        try (var reply = new Reply(out)) {
            reply.begin();
            var summary = new StringJoiner(",", EventWriter.beforeClaims(members), "]}");
            for (Claimed claimed : claims) {
                summary.add(writeJobs(claimed, reply));
            }
            reply.text(BinaryForm.SUMMARY, summary.toString());
            reply.finish();
        }
    }

    /** Returns the claim as JSON, without its events. */
    private static String writeJobs(Claimed claimed, Reply reply) throws IOException {
        List<Gap> missing = claimed.messages().forEach(new JobRuns(claimed, reply));
        return "{" + EventWriter.claimMembers(claimed) + "," + EventWriter.claimGaps(claimed, missing) + "}";
    }

    /** Writes the jobs of one claim. Neighbours with the same time and delivery count share a run while its head is in the buffer. */
    private static final class JobRuns implements JobMessages.Visitor<IOException> {
        private static final int HEAD_BYTES = BinaryForm.SECTION_HEAD_BYTES + BinaryForm.RUN_HEAD_BYTES;
        private static final int LENGTH_AT = Integer.BYTES;
        private static final int COUNT_AT = BinaryForm.SECTION_HEAD_BYTES + Integer.BYTES;

        private final int partitionId;
        private final long[] offsets;
        private final int[] deliveries;
        private final Reply reply;
        private final ReplyBuffer buffer;

        /** The position of the last run's head in the buffer. It means nothing while {@link #count} is 0. */
        private int headAt;

        /** The number of jobs in the last run, or 0 if no job can join it. */
        private int count;

        private int firstIndex;
        private long timeMicros;

        JobRuns(Claimed claimed, Reply reply) {
            this.partitionId = claimed.partitionId();
            this.offsets = claimed.grant().offsets();
            this.deliveries = claimed.grant().deliveries();
            this.reply = reply;
            this.buffer = reply.buffer;
        }

        @Override
        public void visitOriginal(int index, RecordReader message) throws IOException {
            if (!joinsLastRun(index, message)) {
                buffer.room(HEAD_BYTES + message.recordLength());
                if (!buffer.fits(HEAD_BYTES + message.recordLength())) {
                    visit(index, message, message.attributes());
                    return;
                }
                headAt = buffer.position();
                firstIndex = index;
                timeMicros = message.timestampMicros();
                writeHead(index, message, message.recordLength());
            }
            buffer.record(message);
            buffer.u32At(headAt + LENGTH_AT, buffer.position() - headAt - BinaryForm.SECTION_HEAD_BYTES);
            buffer.u32At(headAt + COUNT_AT, ++count);
        }

        private boolean joinsLastRun(int index, RecordReader message) {
            return count > 0
                    && offsets[index] == offsets[firstIndex] + count
                    && deliveries[index] == deliveries[firstIndex]
                    && message.timestampMicros() == timeMicros
                    && buffer.fits(message.recordLength());
        }

        @Override
        public void visit(int index, RecordReader message, EventAttributes attributes) throws IOException {
            MemorySegment record = message.recordWith(attributes);
            writeHead(index, message, record.byteSize());
            reply.bytes(record);
        }

        private void writeHead(int index, RecordReader message, long recordBytes) throws IOException {
            count = 0;
            reply.section(BinaryForm.RUN, BinaryForm.RUN_HEAD_BYTES + recordBytes);
            reply.position(partitionId, 1, offsets[index], message.timestampMicros(), deliveries[index]);
        }
    }

    private static String summary(EventPage page) {
        return "{" + EventWriter.gaps(page.gaps()) + "}";
    }

    /** Null if the records themselves are to be sent. A few records of a block are shorter than the block. */
    private static @Nullable StoredBlock blockFor(RecordRun run, Set<StoredCompression> codecs) {
        StoredBlock block = run.block();
        return block != null
                        && codecs.contains(block.compression())
                        && sectionLength(run, block) < sectionLength(run, null)
                ? block
                : null;
    }

    private static long sectionLength(RecordRun run, @Nullable StoredBlock block) {
        return block == null
                ? BinaryForm.RUN_HEAD_BYTES + run.records().byteSize()
                : BinaryForm.BLOCK_HEAD_BYTES + block.bytes().byteSize();
    }

    /** Only {@link #finish} writes the checksum, so no client takes a failed reply for complete. */
    private final class Reply implements AutoCloseable {
        private final CRC32C crc = new CRC32C();
        private final ReplyBuffer buffer;

        Reply(OutputStream out) {
            buffer = new ReplyBuffer(pool, new CheckedOutputStream(out, crc));
        }

        void begin() throws IOException {
            buffer.u32(BinaryForm.REPLY_MAGIC | BinaryForm.VERSION << BinaryForm.VERSION_SHIFT);
        }

        void run(int partitionId, RecordRun run, @Nullable StoredBlock block) throws IOException {
            section(block == null ? BinaryForm.RUN : BinaryForm.BLOCK, sectionLength(run, block));
            position(partitionId, run.count(), run.firstOffset(), run.appendTimeMicros(), 0);
            if (block == null) {
                bytes(run.records());
                return;
            }
            buffer.u32(block.compression() == StoredCompression.LZ4 ? BinaryForm.LZ4 : BinaryForm.ZSTD);
            buffer.u32((int) (run.firstOffset() - block.firstOffset()));
            buffer.u32(block.originalLength());
            bytes(block.bytes());
        }

        void section(int type, long length) throws IOException {
            buffer.u32(type);
            buffer.u32(Math.toIntExact(length));
        }

        void position(int partitionId, int count, long firstOffset, long timeMicros, int deliveries)
                throws IOException {
            buffer.u32(partitionId);
            buffer.u32(count);
            buffer.u64(firstOffset);
            buffer.u64(timeMicros);
            buffer.u32(deliveries);
        }

        void bytes(MemorySegment bytes) throws IOException {
            buffer.raw(bytes, 0, (int) bytes.byteSize());
        }

        void text(int type, String ascii) throws IOException {
            section(type, ascii.length());
            buffer.put(ascii);
        }

        void finish() throws IOException {
            buffer.finish();
            buffer.u32((int) crc.getValue());
            buffer.finish();
        }

        @Override
        public void close() {
            buffer.close();
        }
    }
}
