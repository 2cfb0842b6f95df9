// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_32;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Misuse;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Turns an input into bytes that can be split at line feeds: unpacks gzip, converts UTF-16 and UTF-32 to UTF-8, and drops a byte order mark.
 * Refuses what is not text. It decides by the first bytes, and waits for no more than one line.
 */
final class TextInput {
    private static final int HEAD_BYTES = 8192;
    private static final int GZIP_BUFFER_BYTES = 1 << 16;
    /** Enough for UTF-16 in a file that was compressed twice. */
    private static final int LAYERS_MAX = 3;
    /** In random bytes, one in ten is a control character that text does not have. */
    private static final int BYTES_PER_CONTROL_MAX = 50;

    // The first bytes of an input are compared as ISO 8859-1.
    private static final String GZIP = "\037\213";
    private static final String UTF_8_MARK = "\357\273\277";
    private static final List<Format> REFUSED = List.of(
            new Format("\\x28\\xb5\\x2f\\xfd|[\\x50-\\x5f]\\x2a\\x4d\\x18", "compressed with zstd", "zstd -dc"),
            new Format("\\xfd7zXZ\\x00", "compressed with xz", "xz -dc"),
            new Format("BZh[1-9](1AY&SY|\\x17rE8P)", "compressed with bzip2", "bzip2 -dc"),
            new Format("\\x04\\x22\\x4d\\x18|\\x02\\x21\\x4c\\x18", "compressed with lz4", "lz4 -dc"),
            new Format("\\x1f\\x9d", "compressed with compress", "gzip -dc"),
            new Format("PK(\\x03\\x04|\\x05\\x06)", "a zip archive", "unzip -p"),
            new Format("7z\\xbc\\xaf\\x27\\x1c", "a 7z archive", "7z e -so"),
            new Format("(?s).{257}ustar( {2})?\\x00", "a tar archive", "tar -xOf"),
            new Format("%PDF-[0-9]", "a PDF document", ""));

    /** @param tool writes the text in such a file to standard output; empty if there is none */
    private record Format(String magic, String name, String tool) {}

    private TextInput() {}

    /**
     * @param notes gets a sentence for everything that the user may not expect
     * @throws Misuse the input is not text
     */
    static InputStream open(
            InputStream input, String source, EventOptions.@Nullable Split split, Consumer<String> notes)
            throws IOException {
        InputStream in = input;
        for (int layers = 0; layers <= LAYERS_MAX; layers++) {
            in = new BufferedInputStream(in, HEAD_BYTES);
            byte[] head = peek(in);
            String start = new String(head, ISO_8859_1);
            Optional<Charset> wide = wideCharset(head, start);
            if (start.startsWith(GZIP)) {
                notes.accept("Unpacking " + source + " (gzip).");
                in = new GZIPInputStream(in, GZIP_BUFFER_BYTES);
            } else if (wide.isPresent()) {
                notes.accept("Converting " + source + " from " + wide.get() + " to UTF-8.");
                in = new Utf8Converter(in, wide.get());
            } else {
                requireText(head, start, source);
                noteLineEnds(start, source, split, notes);
                if (start.startsWith(UTF_8_MARK)) {
                    in.readNBytes(UTF_8_MARK.length());
                }
                boolean byLines = split == null || split == EventOptions.Split.lines;
                boolean json = start.startsWith("{") || start.startsWith("[");
                return byLines && !json ? new CsvWatch(in, source, notes) : in;
            }
        }
        throw notText(source, "compressed many times", "");
    }

    private static byte[] peek(InputStream in) throws IOException {
        byte[] head = new byte[HEAD_BYTES];
        int length = 0;
        in.mark(HEAD_BYTES);
        for (boolean enough = false; !enough && length < HEAD_BYTES; ) {
            int got = in.read(head, length, HEAD_BYTES - length);
            enough = got < 0 || new String(head, length, got, ISO_8859_1).contains("\n");
            length += Math.max(0, got);
        }
        in.reset();
        return Arrays.copyOf(head, length);
    }

    private static Optional<Charset> wideCharset(byte[] head, String start) {
        if (start.startsWith("\377\376\0\0") || start.startsWith("\0\0\376\377")) {
            return Optional.of(UTF_32);
        }
        if (start.startsWith("\377\376") || start.startsWith("\376\377")) {
            return Optional.of(UTF_16);
        }
        // Without a mark, only text that is mostly ASCII can be told from binary data.
        return List.of(UTF_16LE, UTF_16BE).stream()
                .filter(charset -> {
                    String text = new String(head, charset);
                    return text.chars().noneMatch(TextInput::isUnusualControl)
                            && 2 * text.chars().filter(c -> c <= '~').count() > text.length();
                })
                .findFirst();
    }

    private static void requireText(byte[] head, String start, String source) throws Misuse {
        for (Format format : REFUSED) {
            if (Pattern.compile(format.magic()).matcher(start).lookingAt()) {
                throw notText(source, format.name(), format.tool());
            }
        }
        // Text in Latin-1 is not UTF-8 either, and some logs separate their fields with control characters.
        boolean isUtf8 = !UTF_8.newDecoder()
                .decode(ByteBuffer.wrap(head), CharBuffer.allocate(head.length), false)
                .isError();
        long controls = start.chars().filter(TextInput::isUnusualControl).count();
        if (start.contains("\0") || (!isUtf8 && controls * BYTES_PER_CONTROL_MAX > head.length)) {
            throw notText(source, "binary data", "");
        }
    }

    /** Bell to carriage return, and escape, are usual in logs. */
    private static boolean isUnusualControl(int c) {
        return c < '\007' || (c > '\r' && c < ' ' && c != '\033');
    }

    /** @param split null for plain messages, which keep the CR */
    private static void noteLineEnds(
            String start, String source, EventOptions.@Nullable Split split, Consumer<String> notes) {
        if (split == null && start.contains("\r\n")) {
            notes.accept("Lines of " + source + " end with CRLF. The CR stays a part of each message.");
        } else if (split != EventOptions.Split.array
                && split != EventOptions.Split.csv
                && start.contains("\r")
                && !start.contains("\n")) {
            notes.accept("Lines of " + source + " seem to end with CR, but only LF ends a message.");
        }
    }

    private static Misuse notText(String source, String what, String tool) {
        return new Misuse("Nothing was sent: " + source + " is " + what + ", not lines of text. "
                + (tool.isEmpty()
                        ? ""
                        : "To send the lines in it, use '" + tool + " FILE | keptlog produce STREAM TOPIC'. ")
                + "Use --whole to send it as one message, or --raw to split its bytes at each line feed.");
    }
}
