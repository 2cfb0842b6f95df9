// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.CsvScanner;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;

/**
 * Iterates over the lines, or the CSV records, of UTF-8 text that are not empty, each without its LF or CRLF and without a byte order mark.
 * Not thread-safe.
 */
final class TextLines extends BodyPieces {
    enum Kind {
        JSON_LINES,
        /** These may be CSV, so quoted line breaks are noted. */
        OTHER_LINES,
        CSV_RECORDS
    }

    private final Kind kind;
    private final CsvScanner csv = new CsvScanner();
    private long index = -1;

    TextLines(InputStream in, Kind kind, int lineMaxBytes, BufferPool pool, LongConsumer memory) {
        super(in, lineMaxBytes, pool, memory);
        this.kind = kind;
    }

    /** @throws KeptlogException PAYLOAD_TOO_LARGE, INVALID_FORMAT */
    boolean next() throws IOException {
        do {
            if (!hasMore()) {
                return false;
            }
            index = kind == Kind.CSV_RECORDS ? csv.line() - 1 : index + 1;
            if (readPiece()) {
                length -= length > 1 && piece[length - 2] == '\r' ? 2 : 1;
            } else {
                csv.finish();
            }
            if (kind == Kind.CSV_RECORDS && csv.problem() != null) {
                throw new KeptlogException(ErrorCode.INVALID_FORMAT, place() + ": " + csv.problem(), place());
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
        if (kind == Kind.CSV_RECORDS) {
            return csv.findEnd(bytes, from, to);
        }
        int stop = from;
        while (stop < to && bytes[stop] != '\n') {
            stop++;
        }
        if (kind == Kind.OTHER_LINES) {
            csv.watch(bytes, from, Math.min(stop + 1, to));
        }
        return stop;
    }

    @Override
    String place() {
        return "lines[" + index + "]";
    }

    @Override
    String kind() {
        return kind == Kind.CSV_RECORDS ? "A record" : "A line";
    }

    /** The line, counted from 1, of the first quoted CSV cell that was split at a line break; 0 if there was none. */
    long firstSplitCell() {
        return kind == Kind.OTHER_LINES ? csv.firstLineBreak() : 0;
    }

    /** How many lines came before this one, empty ones included. */
    long index() {
        return index;
    }
}
