// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.message.ScheduledJob;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What a partition knows about batches that may be sent again, at one point of its log. The caller adds the checksum and that point. Without
 * idempotency keys, the bytes are those of {@link ProducerCodec}. Otherwise this comes before them, little-endian:
 *
 * <pre>
 *  0  u64  zero, which is no producer's id
 *  8  u64  append time of the newest key that was dropped early, milliseconds since the epoch
 * 16  u32  window, seconds
 * 20  u32  number of full blocks, which a {@link KeyBlockStore} has
 * 24  u32  number of keys after them
 * 28       per full block: u64 id, u32 CRC32C; then the keys after them ({@link KeyBlock})
 * </pre>
 *
 * @param producers in the order of their last appends
 * @param scheduled the last jobs of schedules, which {@link ScheduledJobs} puts before all other bytes
 */
public record ProducerSnapshot(
        List<ProducerState> producers, IdempotencyKeys.Snapshot keys, List<ScheduledJob> scheduled) {
    private static final int HEAD_BYTES = 28;
    private static final int BLOCK_NAME_BYTES = 12;

    public static final ProducerSnapshot EMPTY = new ProducerSnapshot(List.of(), IdempotencyKeys.Snapshot.NONE);
    /** Size of the largest snapshot. */
    public static final int BYTES_MAX = HEAD_BYTES
            + IdempotencyKeys.BLOCKS_MAX * BLOCK_NAME_BYTES
            + KeyBlock.BYTES_MAX
            + ProducerCodec.BYTES_MAX
            + ScheduledJobs.BYTES_MAX;

    public ProducerSnapshot(List<ProducerState> producers, IdempotencyKeys.Snapshot keys) {
        this(producers, keys, List.of());
    }

    public boolean isEmpty() {
        return producers.isEmpty() && keys.isEmpty() && scheduled.isEmpty();
    }

    private List<KeyBlock> fullBlocks() {
        return keys.blocks().stream().filter(KeyBlock::isFull).toList();
    }

    /** Saves the full blocks that no earlier snapshot has saved. Only one snapshot of a log may do this at a time. */
    public <X extends Exception> byte[] encode(KeyBlockStore<X> store) throws X {
        return ScheduledJobs.encode(scheduled, encodeKeysAndProducers(store));
    }

    private <X extends Exception> byte[] encodeKeysAndProducers(KeyBlockStore<X> store) throws X {
        byte[] ofProducers = ProducerCodec.encode(producers);
        if (keys.isEmpty()) {
            return ofProducers;
        }
        List<KeyBlock> full = fullBlocks();
        KeyBlock rest = full.size() < keys.blocks().size() ? keys.blocks().getLast() : new KeyBlock(false);
        byte[] ofRest = rest.encode();
        ByteBuffer out = ByteBuffer.allocate(
                        HEAD_BYTES + full.size() * BLOCK_NAME_BYTES + ofRest.length + ofProducers.length)
                .order(ByteOrder.LITTLE_ENDIAN);
        out.putLong(0)
                .putLong(keys.droppedMillis())
                .putInt(keys.windowSeconds())
                .putInt(full.size())
                .putInt(rest.size());
        for (KeyBlock block : full) {
            if (block.savedAs() == KeyBlock.NOT_SAVED) {
                byte[] bytes = block.encode();
                block.saved(store.save(block.duplicate(0).baseOffset(), bytes), crc(bytes));
            }
            out.putLong(block.savedAs()).putInt(block.savedCrc());
        }
        return out.put(ofRest).put(ofProducers).array();
    }

    /** The ids of the blocks that it names, once it is encoded. */
    public List<Long> blockIds() {
        return fullBlocks().stream().map(KeyBlock::savedAs).toList();
    }

    /** These blocks are being deleted, so the next snapshot must save them again. */
    public void blocksDeleted(Collection<Long> ids) {
        fullBlocks().stream()
                .filter(block -> ids.contains(block.savedAs()))
                .forEach(block -> block.saved(KeyBlock.NOT_SAVED, 0));
    }

    /** Returns null if the bytes are not a snapshot, or if one of its blocks is missing or damaged. */
    public static <X extends Exception> @Nullable ProducerSnapshot decode(byte[] bytes, KeyBlockStore<X> store)
            throws X {
        ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        List<ScheduledJob> scheduled = ScheduledJobs.decode(in);
        if (scheduled == null) {
            return null;
        }
        IdempotencyKeys.Snapshot keys = in.remaining() >= HEAD_BYTES && in.getLong(in.position()) == 0
                ? keys(in.position(in.position() + Long.BYTES), store)
                : IdempotencyKeys.Snapshot.NONE;
        ProducerStates producers =
                keys == null ? null : ProducerCodec.decode(Arrays.copyOfRange(bytes, in.position(), bytes.length));
        return keys == null || producers == null ? null : new ProducerSnapshot(producers.list(), keys, scheduled);
    }

    private static <X extends Exception> IdempotencyKeys.@Nullable Snapshot keys(ByteBuffer in, KeyBlockStore<X> store)
            throws X {
        long droppedMillis = in.getLong();
        int windowSeconds = in.getInt();
        long full = Integer.toUnsignedLong(in.getInt());
        long rest = Integer.toUnsignedLong(in.getInt());
        if (rest >= KeyBlock.KEYS_MAX
                || in.remaining() < full * BLOCK_NAME_BYTES + rest * KeyBlock.WORDS * Long.BYTES) {
            return null;
        }
        store.prefetch(IntStream.range(0, (int) full)
                .mapToObj(i -> in.getLong(in.position() + i * BLOCK_NAME_BYTES))
                .toList());
        var blocks = new ArrayList<KeyBlock>();
        while (blocks.size() < full) {
            long id = in.getLong();
            int crc = in.getInt();
            byte[] saved = store.load(id);
            if (saved == null || saved.length != KeyBlock.BYTES_MAX || crc(saved) != crc) {
                return null;
            }
            KeyBlock block = KeyBlock.decode(ByteBuffer.wrap(saved).order(ByteOrder.LITTLE_ENDIAN), KeyBlock.KEYS_MAX);
            block.saved(id, crc);
            blocks.add(block);
        }
        if (rest > 0) {
            blocks.add(KeyBlock.decode(in, (int) rest));
        }
        return new IdempotencyKeys.Snapshot(blocks, windowSeconds, droppedMillis);
    }

    private static int crc(byte[] bytes) {
        var crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
