// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Iterates over the lines of UTF-8 text that are not empty, each without its LF or CRLF and without a byte order mark. Not thread-safe. */
public sealed class TextLines extends Splitter permits CsvRecords {
    /** A first line that only opens objects or arrays, or that has members and ends where another value must follow. */
    private static final Pattern OPENS_JSON =
            Pattern.compile("\\s*+(?:\\[[ \\t\\[]*+|(?:\\[[ \\t]*+)?\\{[ \\t]*+(?:\"[^\\n]*[,{\\[][ \\t]*+)?)\\r?\\n");

    private final @Nullable CsvScanner watch;
    private boolean hasLineFeed;
    long index = -1;

    /** @param mayBeCsv whether to look for {@link #firstSplitCell} */
    public TextLines(InputStream in, boolean mayBeCsv, int lineMaxBytes, BufferPool pool, LongConsumer memory) {
        super(in, lineMaxBytes, pool, memory);
        watch = mayBeCsv ? new CsvScanner() : null;
    }

    @Override
    public final boolean next() throws IOException {
        do {
            if (!hasMore()) {
                return false;
            }
            if (readLine()) {
                length -= length > 1 && piece[length - 2] == '\r' ? 2 : 1;
            }
            // Files that were joined have a mark in the middle.
            int mark = TextStart.markLength(piece, length);
            if (mark > 0) {
                length -= mark;
                System.arraycopy(piece, mark, piece, 0, length);
            }
        } while (length == 0);
        requireShort(length);
        piece[length] = 0;
        return true;
    }

    /** Also sets the index. Returns whether the piece has a line end. */
    boolean readLine() throws IOException {
        index++;
        hasLineFeed = readPiece();
        if (watch != null) {
            watch.watch(piece, 0, length);
            if (!hasLineFeed) {
                watch.finish();
            }
        }
        return hasLineFeed;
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
    final String place() {
        return "lines[" + index + "]";
    }

    @Override
    String kind() {
        return "A line";
    }

    /** Whether a line has only the white space of JSON. */
    public static boolean isBlank(byte[] line, int length) {
        for (int i = 0; i < length; i++) {
            if (line[i] != ' ' && line[i] != '\t' && line[i] != '\r') {
                return false;
            }
        }
        return true;
    }

    /** Whether these first bytes of UTF-8 begin a JSON value that goes on in the next line. */
    public static boolean beginsWithIndentedJson(byte[] head) {
        int mark = TextStart.markLength(head, head.length);
        return OPENS_JSON
                .matcher(new String(head, mark, head.length - mark, ISO_8859_1))
                .lookingAt();
    }

    /** Whether text that has no LF has a CR before its last byte, so that its lines end in CR alone. */
    public static boolean endsLinesWithCr(byte[] text, int length) {
        var bytes = new String(text, 0, length, ISO_8859_1);
        int cr = bytes.indexOf('\r');
        return cr >= 0 && cr < length - 1 && bytes.indexOf('\n') < 0;
    }

    /** Whether this line is the whole input, and consists of lines that end in CR alone. */
    public final boolean hasOnlyCrEnds() {
        return index == 0 && !hasLineFeed && endsLinesWithCr(piece, length);
    }

    /** The line, counted from 1, of the first quoted CSV cell that was split at a line break; 0 if there was none. */
    public final long firstSplitCell() {
        return watch == null ? 0 : watch.firstLineBreak();
    }

    /** How many lines came before this one, empty ones included. */
    public final long index() {
        return index;
    }
}
