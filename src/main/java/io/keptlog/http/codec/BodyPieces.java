// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;

/** Cuts a body of any length into pieces while it arrives, and holds one piece at a time. Not thread-safe. */
abstract class BodyPieces implements AutoCloseable {
    /** What surrounds a piece does not count towards the limit: a byte order mark, a CR, and its delimiter. */
    private static final int UNCOUNTED_MAX_BYTES = 5;

    private final InputStream in;
    private final int pieceMaxBytes;
    private final BufferPool pool;
    private final LongConsumer memory;
    private final byte[] buffer;
    private int position;
    private int buffered;
    private long consumed;

    /** Followed by the slack that a {@link JsonScanner} needs. */
    byte[] piece;

    int length;

    /** @param memory is told before a long piece takes this many more bytes */
    BodyPieces(InputStream in, int pieceMaxBytes, BufferPool pool, LongConsumer memory) {
        this.in = in;
        this.pieceMaxBytes = pieceMaxBytes;
        this.pool = pool;
        this.memory = memory;
        this.buffer = pool.take(Limits.NDJSON_READ_BYTES);
        this.piece = pool.take(JsonScanner.SLACK_BYTES);
    }

    /** The position of the next delimiter, or {@code to} if there is none. Sees each byte of a piece once, in order. */
    abstract int findDelimiter(byte[] bytes, int from, int to);

    /** Names the current piece in an error, such as {@code lines[3]}. */
    abstract String place();

    /** Begins a sentence, such as "A line". */
    abstract String kind();

    /** Reads the next piece with its delimiter. Returns false if the body has ended instead of a delimiter. */
    final boolean readPiece() throws IOException {
        length = 0;
        boolean delimited = false;
        while (!delimited && hasMore()) {
            int stop = findDelimiter(buffer, position, buffered);
            delimited = stop < buffered;
            append(stop - position + (delimited ? 1 : 0));
        }
        piece[length] = 0;
        return delimited;
    }

    final boolean hasMore() throws IOException {
        while (position == buffered) {
            position = 0;
            buffered = in.read(buffer, 0, buffer.length);
        }
        return buffered >= 0;
    }

    /** The next byte, which is not consumed; −1 at the end. */
    final int peek() throws IOException {
        return hasMore() ? Byte.toUnsignedInt(buffer[position]) : -1;
    }

    /** Consumes the byte that {@link #peek} has returned. */
    final void skip() {
        position++;
        consumed++;
    }

    final long consumed() {
        return consumed;
    }

    private void append(int count) {
        requireShort(length + count - UNCOUNTED_MAX_BYTES);
        int needed = length + count + JsonScanner.SLACK_BYTES;
        if (needed > piece.length) {
            int wanted = Math.clamp(
                    2L * piece.length, needed, pieceMaxBytes + UNCOUNTED_MAX_BYTES + JsonScanner.SLACK_BYTES);
            memory.accept(BufferPool.lengthFor(wanted) - piece.length);
            byte[] larger = pool.take(wanted);
            System.arraycopy(piece, 0, larger, 0, length);
            pool.give(piece);
            piece = larger;
        }
        System.arraycopy(buffer, position, piece, length, count);
        length += count;
        position += count;
        consumed += count;
    }

    /** @throws KeptlogException PAYLOAD_TOO_LARGE */
    final void requireShort(int bytes) {
        if (bytes > pieceMaxBytes) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    place() + ": " + kind() + " can have at most " + pieceMaxBytes + " bytes.",
                    place());
        }
    }

    @Override
    public final void close() {
        pool.give(buffer);
        pool.give(piece);
    }
}
