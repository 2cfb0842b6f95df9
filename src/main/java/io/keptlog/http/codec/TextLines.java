// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;

/** Iterates over the lines of UTF-8 text that are not empty, each without its LF or CRLF and without a byte order mark. Not thread-safe. */
final class TextLines extends BodyPieces {
    private long index = -1;

    TextLines(InputStream in, int lineMaxBytes, BufferPool pool, LongConsumer memory) {
        super(in, lineMaxBytes, pool, memory);
    }

    /** @throws KeptlogException PAYLOAD_TOO_LARGE */
    boolean next() throws IOException {
        do {
            if (!hasMore()) {
                return false;
            }
            index++;
            if (readPiece()) {
                length -= length > 1 && piece[length - 2] == '\r' ? 2 : 1;
            }
            // Files that were joined have a mark in the middle.
            int mark = Utf8Text.markLength(piece, length);
            if (mark > 0) {
                length -= mark;
                System.arraycopy(piece, mark, piece, 0, length);
            }
        } while (length == 0);
        requireShort(length);
        piece[length] = 0;
        return true;
    }

    @Override
    int findDelimiter(byte[] bytes, int from, int to) {
        int stop = from;
        while (stop < to && bytes[stop] != '\n') {
            stop++;
        }
        return stop;
    }

    @Override
    String place() {
        return "lines[" + index + "]";
    }

    @Override
    String kind() {
        return "A line";
    }

    /** How many lines came before this one, empty ones included. */
    long index() {
        return index;
    }
}
