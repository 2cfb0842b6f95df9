// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.storage.carry.CarryLog.Entry;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first message of each batch in a carry log. The carried records follow it unchanged, in the same frame. A batch has all carried messages of a range of
 * the partition's offsets, and so replaces what earlier batches have in that range.
 *
 * <p>The id of this message is the incarnation of the carry log and its own offset there, which tells it from a carried record. Its payload is varints:
 *
 * <pre>
 * first offset of the range, length of the range
 * for each record: distance from the previous offset or the start of the range, difference from the previous append time in
 *                  microseconds (zigzag), time of delivery in Unix milliseconds or 0, length
 * </pre>
 *
 * @param toOffset exclusive
 * @param entries ascending
 */
record BatchDirectory(long fromOffset, long toOffset, List<Entry> entries) {
    private static final int BUFFER_BYTES = 1 << 10;

    /** @param position the offset that it will have in the carry log */
    void addTo(BatchBuilder batch, long incarnation, long position) {
        var bytes = new ByteArrayOutputStream();
        var out = CodedOutputStream.newInstance(bytes, BUFFER_BYTES);
        try {
            out.writeUInt64NoTag(fromOffset);
            out.writeUInt64NoTag(toOffset - fromOffset);
            long offset = fromOffset;
            long appendMicros = 0;
            for (Entry entry : entries) {
                out.writeUInt64NoTag(entry.offset() - offset);
                out.writeSInt64NoTag(entry.appendMicros() - appendMicros);
                out.writeUInt64NoTag(entry.deliverAtMillis());
                out.writeUInt32NoTag(entry.recordBytes());
                offset = entry.offset();
                appendMicros = entry.appendMicros();
            }
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        batch.begin();
        batch.payload(bytes.toByteArray(), 0, bytes.size());
        batch.end(incarnation, position, 0);
    }

    /** Null if this message is a carried record. */
    static @Nullable BatchDirectory read(RecordReader message, long incarnation) {
        if (message.idHigh() != incarnation || message.idLow() != message.offset()) {
            return null;
        }
        var in = CodedInputStream.newInstance(message.records()
                .asSlice(message.payloadPosition(), message.payloadLength())
                .toArray(ValueLayout.JAVA_BYTE));
        try {
            long fromOffset = in.readUInt64();
            long toOffset = fromOffset + in.readUInt64();
            var entries = new ArrayList<Entry>();
            long offset = fromOffset;
            long appendMicros = 0;
            while (!in.isAtEnd()) {
                offset += in.readUInt64();
                appendMicros += in.readSInt64();
                entries.add(new Entry(offset, appendMicros, in.readUInt64(), in.readUInt32()));
            }
            return new BatchDirectory(fromOffset, toOffset, entries);
        } catch (IOException e) {
            throw new IllegalArgumentException("a directory of carried messages cannot be read: " + e.getMessage(), e);
        }
    }
}
