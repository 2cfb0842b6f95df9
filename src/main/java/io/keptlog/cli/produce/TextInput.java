// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.domain.SavedText;
import io.keptlog.domain.text.TextLines;
import io.keptlog.domain.text.TextStart;
import io.keptlog.domain.text.Utf8Converter;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.util.function.Consumer;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Turns an input into bytes that can be split at line feeds: unpacks gzip, converts to UTF-8 what a byte order mark names, and drops the mark.
 * Refuses what is not text. It decides by the first bytes, and waits for no more than one line.
 */
final class TextInput {
    private static final int HEAD_BYTES = 8192;
    private static final String GZIP_MAGIC = "\u001f\u008b\b";
    private static final int GZIP_BUFFER_BYTES = 1 << 16;
    /** Enough for UTF-16 in a file that was compressed twice. */
    private static final int LAYERS_MAX = 3;

    private static final int CONVERTED_CHARS = 1 << 18;

    private TextInput() {}

    /**
     * @param linesByDefault whether the user has not said how to split the input, and no option needs each line to be JSON
     * @param notes gets a sentence for everything that the user may not expect
     * @throws Misuse the input is not text, or is not made of lines
     */
    static InputStream open(
            InputStream input,
            String source,
            EventOptions.@Nullable Split split,
            boolean linesByDefault,
            Consumer<String> notes)
            throws IOException {
        InputStream in = input;
        for (int layers = 0; layers <= LAYERS_MAX; layers++) {
            var buffered = new BufferedInputStream(in, HEAD_BYTES);
            in = buffered;
            byte[] head = TextStart.peek(buffered, HEAD_BYTES);
            String start = new String(head, ISO_8859_1);
            Charset marked = SavedText.markedCharset(head, head.length);
            if (start.startsWith(GZIP_MAGIC)) {
                notes.accept("Unpacking " + source + " (gzip).");
                in = new GZIPInputStream(in, GZIP_BUFFER_BYTES);
            } else if (marked != null && !marked.equals(UTF_8)) {
                notes.accept("Converting " + source + " from " + marked + " to UTF-8.");
                in = new Utf8Converter(in, marked, CONVERTED_CHARS);
            } else if (TextStart.isBinary(head, head.length)) {
                throw notText(source);
            } else {
                in.readNBytes(TextStart.markLength(head, head.length));
                if (split != null && split != EventOptions.Split.lines) {
                    return in;
                }
                requireLines(head, source, linesByDefault);
                String text = start.substring(TextStart.markLength(head, head.length));
                boolean json = text.startsWith("{") || text.startsWith("[");
                return json ? in : new CsvWatch(in, source, linesByDefault, notes);
            }
        }
        throw notText(source);
    }

    private static void requireLines(byte[] head, String source, boolean linesByDefault) throws Misuse {
        if (TextLines.endsLinesWithCr(head, head.length)) {
            throw new Misuse(
                    "Nothing was sent: the lines of " + source + " end in CR alone. Use --split csv for CSV, and"
                            + " convert other text with tr '\\r' '\\n'. --whole sends it as one message.");
        }
        if (linesByDefault && TextLines.beginsWithIndentedJson(head)) {
            throw new Misuse(
                    "Nothing was sent: " + source + " is JSON that spans lines. Use --split array for the"
                            + " elements of an array, --whole for one document, or --raw to split the bytes at each line feed.");
        }
    }

    private static Misuse notText(String source) {
        return new Misuse("Nothing was sent: " + source + " " + TextStart.NOT_TEXT
                + ". Use --whole to send it as one message, or --raw to split its bytes at each line feed.");
    }
}
