// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;

/** Iterates over the lines of UTF-8 text that are not empty, each without its LF or CRLF and without a byte order mark. Not thread-safe. */
final class TextLines implements AutoCloseable {
    /** A byte order mark and a CR do not count towards the limit. */
    private static final int DROPPED_MAX_BYTES = 4;

    private final InputStream in;
    private final int lineMaxBytes;
    private final BufferPool pool;
    private final LongConsumer memory;
    private final byte[] buffer;
    private int position;
    private int buffered;
    private byte[] line;
    private int length;
    private long index = -1;

    /** @param memory is told before a long line takes this many more bytes */
    TextLines(InputStream in, int lineMaxBytes, BufferPool pool, LongConsumer memory) {
        this.in = in;
        this.lineMaxBytes = lineMaxBytes;
        this.pool = pool;
        this.memory = memory;
        this.buffer = pool.take(Limits.NDJSON_READ_BYTES);
        this.line = pool.take(JsonScanner.SLACK_BYTES);
    }

    /** @throws KeptlogException PAYLOAD_TOO_LARGE */
    boolean next() throws IOException {
        do {
            if (buffered < 0) {
                return false;
            }
            index++;
            length = 0;
            if (readLine() && length > 0 && line[length - 1] == '\r') {
                length--;
            }
            // Files that were joined have a mark in the middle.
            int mark = Utf8Text.markLength(line, length);
            if (mark > 0) {
                length -= mark;
                System.arraycopy(line, mark, line, 0, length);
            }
        } while (length == 0);
        requireShort(length);
        line[length] = 0;
        return true;
    }

    /** Returns whether the line ended with LF. */
    private boolean readLine() throws IOException {
        while (buffered >= 0) {
            int stop = position;
            while (stop < buffered && buffer[stop] != '\n') {
                stop++;
            }
            append(stop - position);
            if (stop < buffered) {
                position = stop + 1;
                return true;
            }
            position = 0;
            buffered = in.read(buffer, 0, buffer.length);
        }
        return false;
    }

    private void append(int count) {
        requireShort(length + count - DROPPED_MAX_BYTES);
        int needed = length + count + JsonScanner.SLACK_BYTES;
        if (needed > line.length) {
            int wanted =
                    Math.clamp(2L * line.length, needed, lineMaxBytes + DROPPED_MAX_BYTES + JsonScanner.SLACK_BYTES);
            memory.accept(BufferPool.lengthFor(wanted) - line.length);
            byte[] larger = pool.take(wanted);
            System.arraycopy(line, 0, larger, 0, length);
            pool.give(line);
            line = larger;
        }
        System.arraycopy(buffer, position, line, length, count);
        length += count;
    }

    private void requireShort(int bytes) {
        if (bytes > lineMaxBytes) {
            String place = "lines[" + index + "]";
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    place + ": A line can have at most " + lineMaxBytes + " bytes.",
                    place);
        }
    }

    /** The line, followed by the slack that a {@link JsonScanner} needs. */
    byte[] bytes() {
        return line;
    }

    int length() {
        return length;
    }

    /** How many lines came before this one, empty ones included. */
    long index() {
        return index;
    }

    @Override
    public void close() {
        pool.give(buffer);
        pool.give(line);
    }
}
