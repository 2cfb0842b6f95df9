// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.service.send.EventSink;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A send with batches for several partitions, in the {@link BinaryForm}. Creating it checks the body's checksum and the head of every batch. The
 * records are checked batch by batch, so that a bad one fails only its own batch. Several threads may read batches until it is closed.
 */
public final class MultiBatchBody implements AutoCloseable {
    static final int BATCHES_MAX = 1_000;

    private static final int BATCH_HEAD_BYTES = 36;
    private static final int CHOSEN_BY_SERVER = -1;

    private final RequestBody body;
    private final RandomIds randomIds;
    private final List<Batch> batches;

    /**
     * @param partitionId null if the server chooses, which needs an idempotency key
     * @param producer with an idempotency key, only its id and epoch count
     * @param fingerprint with an idempotency key, the sender's hash of the content
     * @param from where the records begin in the body
     */
    public record Batch(
            int index,
            @Nullable Long partitionId,
            ProducerStamp producer,
            byte @Nullable [] idempotencyKey,
            long fingerprint,
            long count,
            int from,
            int recordBytes) {}

    /** @throws KeptlogException INVALID_FORMAT, CHECKSUM_MISMATCH, UNSUPPORTED_MEDIA_TYPE; the caller must then close the body */
    MultiBatchBody(RequestBody body, RandomIds randomIds) {
        this.body = body;
        this.randomIds = randomIds;
        RecordsParser.requireIntact(
                body.bytes(),
                body.length(),
                BinaryForm.BATCHES_MAGIC,
                "With split=batches, the body must begin with KLB, a version and a count.");
        this.batches = parse(ByteBuffer.wrap(body.bytes(), 0, body.length() - Integer.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .position(Integer.BYTES));
    }

    private static List<Batch> parse(ByteBuffer in) {
        long count = u32(in);
        if (count < 1 || count > BATCHES_MAX) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "A body must have from 1 to " + BATCHES_MAX + " batches, not " + count + ".");
        }
        List<Batch> batches = new ArrayList<>((int) count);
        for (int index = 0; index < count; index++) {
            batches.add(batch(in, index));
        }
        if (in.hasRemaining()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT, "The body has " + in.remaining() + " bytes after its last batch.");
        }
        return batches;
    }

    private static Batch batch(ByteBuffer in, int index) {
        if (in.remaining() < BATCH_HEAD_BYTES) {
            throw invalid(index, "The body ends within the head of this batch.");
        }
        int partition = in.getInt();
        int epoch = in.getInt();
        long producerId = in.getLong();
        long sequence = in.getLong();
        long count = u32(in);
        long keyBytes = u32(in);
        long recordBytes = u32(in);
        if (keyBytes + recordBytes > in.remaining()) {
            throw invalid(index, "The idempotency key and the records do not fit the body.");
        }
        if (producerId == 0 || count == 0) {
            throw invalid(index, "The producer id and the count of records must not be 0.");
        }
        if (partition == CHOSEN_BY_SERVER && keyBytes == 0) {
            throw invalid(index, "A batch without an idempotency key must name its partition.");
        }
        byte[] key = new byte[(int) keyBytes];
        int from = in.get(key).position();
        in.position(from + (int) recordBytes);
        return new Batch(
                index,
                partition == CHOSEN_BY_SERVER ? null : Long.valueOf(Integer.toUnsignedLong(partition)),
                new ProducerStamp(producerId, epoch, keyBytes == 0 ? sequence : 0),
                keyBytes == 0 ? null : key,
                sequence,
                count,
                from,
                (int) recordBytes);
    }

    private static long u32(ByteBuffer in) {
        return Integer.toUnsignedLong(in.getInt());
    }

    private static KeptlogException invalid(int index, String reason) {
        String field = "batches[" + index + "]";
        return new KeptlogException(ErrorCode.INVALID_FORMAT, field + ": " + reason + " Nothing was stored.", field);
    }

    public List<Batch> batches() {
        return batches;
    }

    /**
     * Groups the batches into those that are stored one after the other.
     *
     * @param follows whether neighbours with idempotency keys and the same producer belong together. Otherwise each batch is alone
     * @throws KeptlogException INVALID_FORMAT: two chains name the same partition
     */
    public List<List<Batch>> chains(boolean follows) {
        List<List<Batch>> chains = new ArrayList<>();
        Map<Long, Integer> chainOfPartition = new HashMap<>();
        int first = 0;
        for (Batch batch : batches) {
            if (batch.partitionId != null
                    && chainOfPartition.computeIfAbsent(batch.partitionId, id -> chains.size()) != chains.size()) {
                throw invalid(
                        batch.index,
                        "Partition " + batch.partitionId
                                + " already has a batch in this request, so their order would be undefined.");
            }
            int next = batch.index + 1;
            if (!follows || next == batches.size() || !belongTogether(batch, batches.get(next))) {
                chains.add(batches.subList(first, next));
                first = next;
            }
        }
        return chains;
    }

    private static boolean belongTogether(Batch one, Batch next) {
        return one.idempotencyKey != null && next.idempotencyKey != null && one.producer.equals(next.producer);
    }

    public int length() {
        return body.length();
    }

    /**
     * Gives the events of one batch to the sink.
     *
     * @throws KeptlogException names the cause and the event; also what the sink throws
     */
    public void read(Batch batch, EventForm form, EventSink sink) {
        new EventSplitter(form, sink, randomIds, body.length())
                .records(body.bytes(), batch.from, batch.from + batch.recordBytes, batch.count);
    }

    @Override
    public void close() {
        body.close();
    }
}
