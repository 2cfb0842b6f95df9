// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/**
 * A pooled buffer for text, numbers and base64, written to the reply's stream whenever it is full. {@link #finish} writes the rest; {@link
 * #close} only returns the buffer to the pool. Not thread-safe.
 */
final class ReplyBuffer implements AutoCloseable {
    private static final int BUFFER_BYTES = 32 * 1024;
    /** Stored bytes that are encoded at once; a multiple of 3 whose base64 fits into the buffer. */
    private static final int CHUNK_BYTES = 12 * 1024;

    private static final Base64.Encoder ENCODER = Base64.getEncoder();

    private final BufferPool pool;
    private final OutputStream out;
    private byte[] bytes;
    private byte[] chunk;
    private int length;

    ReplyBuffer(BufferPool pool, OutputStream out) {
        this.pool = pool;
        this.out = out;
        this.bytes = pool.take(BUFFER_BYTES);
        this.chunk = pool.take(CHUNK_BYTES);
    }

    /** Writes the buffer to the stream unless so many bytes fit. They then fit, unless they are more than the whole buffer. */
    void room(int more) throws IOException {
        if (!fits(more)) {
            out.write(bytes, 0, length);
            length = 0;
        }
    }

    void put(byte[] text) throws IOException {
        if (text.length > bytes.length) {
            raw(MemorySegment.ofArray(text), 0, text.length);
            return;
        }
        room(text.length);
        System.arraycopy(text, 0, bytes, length, text.length);
        length += text.length;
    }

    void put(String ascii) throws IOException {
        if (ascii.length() > bytes.length) {
            raw(MemorySegment.ofArray(ascii.getBytes(StandardCharsets.US_ASCII)), 0, ascii.length());
            return;
        }
        room(ascii.length());
        for (int i = 0; i < ascii.length(); i++) {
            bytes[length++] = (byte) ascii.charAt(i);
        }
    }

    void put(char ascii) throws IOException {
        room(1);
        bytes[length++] = (byte) ascii;
    }

    /** Four bytes, little-endian. */
    void u32(int value) throws IOException {
        room(Integer.BYTES);
        u32At(length, value);
        length += Integer.BYTES;
    }

    /** Replaces four bytes that are still in the buffer. */
    void u32At(int position, int value) {
        for (int i = 0; i < Integer.BYTES; i++) {
            bytes[position + i] = (byte) (value >>> (i * Byte.SIZE));
        }
    }

    /** Returns the position in the buffer at which the next byte goes. */
    int position() {
        return length;
    }

    /** Returns whether so many bytes can be added before the buffer is written to the stream. */
    boolean fits(int more) {
        return bytes.length - length >= more;
    }

    /** Adds a record that {@link #fits}. */
    void record(RecordReader message) {
        message.copyRecord(bytes, length);
        length += message.recordLength();
    }

    /** Eight bytes, little-endian. */
    void u64(long value) throws IOException {
        u32((int) value);
        u32((int) (value >>> Integer.SIZE));
    }

    /** An unsigned decimal number. */
    void number(long value) throws IOException {
        room(Decimal.U64_MAX_CHARS);
        length = Decimal.put(value, bytes, length);
    }

    /** An unsigned 128-bit decimal number. */
    void number(long high, long low) throws IOException {
        room(Decimal.U128_MAX_CHARS);
        length = Decimal.put(high, low, bytes, length);
    }

    /** Stored bytes as base64, with padding and without quotes. */
    void base64(MemorySegment source, long position, int sourceLength) throws IOException {
        long from = position;
        int left = sourceLength;
        while (left > 0) {
            int count = Math.min(left, CHUNK_BYTES);
            room((count + 2) / 3 * 4);
            MemorySegment.copy(source, ValueLayout.JAVA_BYTE, from, chunk, 0, count);
            ByteBuffer encoded = ENCODER.encode(ByteBuffer.wrap(chunk, 0, count));
            int chars = encoded.remaining();
            System.arraycopy(encoded.array(), 0, bytes, length, chars);
            length += chars;
            from += count;
            left -= count;
        }
    }

    /** Stored bytes without encoding. */
    void raw(MemorySegment source, long position, int sourceLength) throws IOException {
        long from = position;
        int left = sourceLength;
        while (left > 0) {
            if (length == bytes.length) {
                room(bytes.length);
            }
            int count = Math.min(left, bytes.length - length);
            MemorySegment.copy(source, ValueLayout.JAVA_BYTE, from, bytes, length, count);
            length += count;
            from += count;
            left -= count;
        }
    }

    void finish() throws IOException {
        out.write(bytes, 0, length);
        length = 0;
    }

    @Override
    public void close() {
        if (bytes.length > 0) {
            pool.give(bytes);
            pool.give(chunk);
            bytes = new byte[0];
            chunk = bytes;
        }
    }
}
