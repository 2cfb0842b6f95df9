// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.storage.journal.JournalChanges;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The archived form of a journal, either the catalog or the consumer offsets: a snapshot and the records after it, as opaque bytes. Each list has {@link
 * Block}s, in which each part or record follows its length as a u32.
 *
 * @param snapshot null in a change that only adds records to the copy before it
 */
public record JournalCopy(@Nullable List<byte[]> snapshot, List<byte[]> records) {
    public static final JournalCopy EMPTY = new JournalCopy(List.of(), List.of());

    public JournalCopy {
        snapshot = snapshot == null ? null : List.copyOf(snapshot);
        records = List.copyOf(records);
    }

    public static JournalCopy of(JournalChanges changes) {
        return new JournalCopy(
                changes.snapshot() == null ? null : compress(changes.snapshot()), compress(changes.records()));
    }

    private static List<byte[]> compress(List<byte[]> records) {
        List<byte[]> blocks = new ArrayList<>();
        for (int from = 0, to = 0; from < records.size(); from = to) {
            int length = 0;
            while (to < records.size() && length < Block.CONTENT_BYTES) {
                length += Integer.BYTES + records.get(to++).length;
            }
            ByteBuffer content = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
            records.subList(from, to)
                    .forEach(record -> content.putInt(record.length).put(record));
            ByteBuffer block = ByteBuffer.allocate(Block.bound(length));
            Block.write(content, block);
            blocks.add(Arrays.copyOf(block.array(), block.position()));
        }
        return blocks;
    }

    public JournalChanges decompress() throws DamagedArchiveException {
        return new JournalChanges(snapshot == null ? null : decompress(snapshot), decompress(records));
    }

    private static List<byte[]> decompress(List<byte[]> blocks) throws DamagedArchiveException {
        List<byte[]> records = new ArrayList<>();
        var reader = new Block.Reader();
        for (byte[] block : blocks) {
            for (ByteBuffer content = reader.next(ByteBuffer.wrap(block)); content.hasRemaining(); ) {
                int length = content.remaining() < Integer.BYTES ? -1 : content.getInt();
                if (length < 0 || length > content.remaining()) {
                    throw new DamagedArchiveException("A record of a journal has an impossible length.");
                }
                byte[] record = new byte[length];
                content.get(record);
                records.add(record);
            }
        }
        return records;
    }

    /** Returns this journal with the change applied. If the change is empty, it returns this same instance. */
    public JournalCopy plus(JournalCopy change) {
        if (change.snapshot != null) {
            return change;
        }
        return change.records.isEmpty()
                ? this
                : new JournalCopy(
                        snapshot,
                        Stream.concat(records.stream(), change.records.stream()).toList());
    }

    /**
     * Returns the change that turns the earlier journal into this one. Blocks are compared by identity, so if this
     * journal was not derived from the earlier one, the result is the whole journal.
     */
    JournalCopy since(JournalCopy earlier) {
        int known = earlier.records.size();
        boolean continues = Objects.equals(snapshot, earlier.snapshot)
                && known <= records.size()
                && records.subList(0, known).equals(earlier.records);
        return continues ? new JournalCopy(null, records.subList(known, records.size())) : this;
    }
}
