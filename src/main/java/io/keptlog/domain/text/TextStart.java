// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.Arrays;

/** Reads the first bytes of an input, and tells from them whether it can be split into lines. */
public final class TextStart {
    public static final int MARK_BYTES = 3;
    /** Completes "The input …" for one that {@link #isBinary is binary}. */
    public static final String NOT_TEXT =
            "is not text. It may be compressed, an archive, a spreadsheet, a PDF, or UTF-16"
                    + " without a byte order mark. Unpack it, or save it as text in UTF-8";

    private static final byte[] MARK = {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF};
    /** Unlike other binary files, a PDF can begin with many lines of plain text. */
    private static final byte[] PDF = "%PDF-".getBytes(UTF_8);

    private TextStart() {}

    /** Returns the first bytes, and leaves them to be read again. It waits for no more than one line of UTF-8. */
    public static byte[] peek(BufferedInputStream in, int maxBytes) throws IOException {
        byte[] head = new byte[maxBytes];
        in.mark(maxBytes);
        int length = 0;
        boolean hasLine = false;
        while (length < maxBytes && !hasLine) {
            int got = in.read(head, length, maxBytes - length);
            if (got < 0) {
                break;
            }
            hasLine = new String(head, length, got, ISO_8859_1).contains("\n");
            length += got;
        }
        in.reset();
        return Arrays.copyOf(head, length);
    }

    /** The length of UTF-8's byte order mark if the text begins with it, otherwise 0. */
    public static int markLength(byte[] text, int length) {
        return startsWith(text, length, MARK) ? MARK_BYTES : 0;
    }

    /**
     * Whether these first bytes are no text in UTF-8, Latin-1 or a similar encoding. Text has no zero byte, and only in UTF-8
     * may it have unusual control characters, with which some logs separate their fields.
     */
    public static boolean isBinary(byte[] head, int length) {
        boolean hasControl = false;
        for (int i = 0; i < length; i++) {
            if (head[i] == 0) {
                return true;
            }
            hasControl |= isUnusualControl(head[i]);
        }
        return (hasControl && !isUtf8(head, length)) || startsWith(head, length, PDF);
    }

    /** Bell to carriage return, and escape, are usual in logs. Old programs for Windows end a file with Ctrl-Z. */
    private static boolean isUnusualControl(byte one) {
        return one > 0 && one < ' ' && (one < '\007' || one > '\r') && one != '\032' && one != '\033';
    }

    /** The bytes may end inside a character. */
    private static boolean isUtf8(byte[] head, int length) {
        return !UTF_8.newDecoder()
                .decode(ByteBuffer.wrap(head, 0, length), CharBuffer.allocate(length), false)
                .isError();
    }

    private static boolean startsWith(byte[] text, int length, byte[] start) {
        return length >= start.length && Arrays.equals(text, 0, start.length, start, 0, start.length);
    }
}
