// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/**
 * Splits an input into chunks of complete lines. A chunk ends where a read ends, so that the lines of a slow pipe are sent at once and
 * those of a file in large requests. For one thread.
 */
final class LineChunks {
    private static final int CHUNK_BYTES = 1 << 20;

    private final InputStream in;
    private final int lineMaxBytes;
    private final boolean keepsCr;
    private byte[] held = new byte[CHUNK_BYTES];
    private int filled;

    /** @param keepsCr whether the CR of a CRLF stays a part of its line */
    LineChunks(InputStream in, int lineMaxBytes, boolean keepsCr) {
        this.keepsCr = keepsCr;
        this.in = in;
        this.lineMaxBytes = lineMaxBytes;
    }

    /** Complete lines. The last line of an input may have no LF. */
    record Chunk(byte[] bytes, long lines) {}

    /**
     * Waits for the next lines. At the end of the input there are none.
     *
     * @throws IOException the input cannot be read, or a line is too long
     */
    Chunk next() throws IOException {
        while (true) {
            if (filled == held.length) {
                grow();
            }
            int got = in.read(held, filled, held.length - filled);
            if (got < 0) {
                var rest = new Chunk(Arrays.copyOf(held, filled), filled == 0 ? 0 : 1);
                filled = 0;
                return rest;
            }
            int begin = filled;
            filled += got;
            int lines = 0;
            int end = -1;
            for (int i = begin; i < filled; i++) {
                if (held[i] == '\n') {
                    lines++;
                    end = i + 1;
                }
            }
            if (end > 0) {
                return cut(end, lines);
            }
        }
    }

    /** Returns the position of the next LF, or the length of the array. */
    static int endOfLine(byte[] lines, int begin) {
        int end = begin;
        while (end < lines.length && lines[end] != '\n') {
            end++;
        }
        return end;
    }

    private Chunk cut(int end, int lines) {
        int kept = 0;
        for (int i = 0; i < end; i++) {
            // The last byte is an LF, so every CR has a successor.
            if (keepsCr || held[i] != '\r' || held[i + 1] != '\n') {
                held[kept++] = held[i];
            }
        }
        byte[] whole = Arrays.copyOf(held, kept);
        System.arraycopy(held, end, held, 0, filled - end);
        filled -= end;
        return new Chunk(whole, lines);
    }

    private void grow() throws IOException {
        if (held.length >= lineMaxBytes) {
            throw new IOException("it is longer than " + lineMaxBytes + " bytes, which no server accepts");
        }
        held = Arrays.copyOf(held, Math.min(lineMaxBytes, held.length * 2));
    }
}
