// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Reads strict JSON (RFC 8259) from a body in memory. The caller pulls one member after another. Strings are copied only if they contain
 * escapes or are not ASCII. Invalid JSON, and JSON that exceeds the depth or the number length of its {@link Rules}, is refused with
 * INVALID_FORMAT and the position of the byte. Memory use does not depend on depth or length. Not thread-safe.
 *
 * <p>The array must have {@link #SLACK_BYTES} after the body, of which the first is 0. No token may contain a 0, so looking ahead needs no
 * bounds checks.
 */
final class JsonScanner {
    static final int SLACK_BYTES = 8;

    private static final VarHandle WORD = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final long ONES = 0x0101_0101_0101_0101L;
    private static final long HIGHS = 0x8080_8080_8080_8080L;
    private static final byte[] TRUE = {'t', 'r', 'u', 'e'};
    private static final byte[] FALSE = {'f', 'a', 'l', 's', 'e'};
    private static final byte[] NULL = {'n', 'u', 'l', 'l'};

    private final byte[] bytes;
    private final int end;
    private final Place place;
    private final Rules rules;
    private final JsonText unescaped = new JsonText();
    private int position;
    private int depth;
    private long bytesBefore;
    private byte[] text;
    private int textBase;
    private int textEnd;
    private boolean numberIsInteger;

    /** @param loneSurrogates whether a string may have half of a surrogate pair, which becomes U+FFFD in its text */
    record Rules(int depthMax, int numberMaxChars, boolean loneSurrogates) {
        static final Rules OF_THE_API = new Rules(Limits.JSON_DEPTH_MAX, Limits.JSON_NUMBER_MAX_CHARS, false);
    }

    JsonScanner(byte[] bytes, int length, Place place) {
        this(bytes, length, place, Rules.OF_THE_API);
    }

    JsonScanner(byte[] bytes, int length, Place place, Rules rules) {
        if (bytes.length < length + SLACK_BYTES || bytes[length] != 0) {
            throw new IllegalArgumentException("no slack after the body");
        }
        this.bytes = bytes;
        this.end = length;
        this.place = place;
        this.rules = rules;
        this.text = bytes;
    }

    /** For a part of a body, so that errors name positions in the whole of it. */
    void startsAt(long positionInBody) {
        bytesBefore = positionInBody;
    }

    // --- structure ---

    /** The first byte of the next token, or 0 at the end. */
    byte peek() {
        byte c = bytes[position];
        while (c == ' ' || c == '\n' || c == '\r' || c == '\t') {
            c = bytes[++position];
        }
        return c;
    }

    /** Enters an object. Returns true when it has a member: its name is then the text, and its value comes next. */
    boolean beginObject() {
        enter((byte) '{');
        if (peek() == '}') {
            leave();
            return false;
        }
        readName();
        return true;
    }

    boolean nextMember() {
        byte c = peek();
        if (c == ',') {
            position++;
            peek();
            readName();
            return true;
        }
        if (c != '}') {
            throw notJson("expected ',' or '}'");
        }
        leave();
        return false;
    }

    private void readName() {
        readString();
        if (peek() != ':') {
            throw notJson("expected ':'");
        }
        position++;
    }

    /** Enters an array. Returns true when it has an element, which comes next. */
    boolean beginArray() {
        enter((byte) '[');
        if (peek() == ']') {
            leave();
            return false;
        }
        return true;
    }

    boolean nextElement() {
        byte c = peek();
        if (c == ',') {
            position++;
            return true;
        }
        if (c != ']') {
            throw notJson("expected ',' or ']'");
        }
        leave();
        return false;
    }

    private void enter(byte open) {
        if (peek() != open) {
            skipValue(); // if it is not valid JSON, report that instead
            throw place.refuse(
                    ErrorCode.INVALID_FORMAT, "The JSON value must be an " + (open == '{' ? "object." : "array."));
        }
        if (++depth > rules.depthMax) {
            throw notAccepted(position, "is nested deeper than " + rules.depthMax + " levels");
        }
        position++;
    }

    /** Whether the depth was the reason for a refusal. */
    boolean isTooDeep() {
        return depth > rules.depthMax;
    }

    private void leave() {
        position++;
        depth--;
    }

    /** Only white space may follow. */
    void requireEnd() {
        peek();
        if (position != end) {
            throw notJson("unexpected data after the value");
        }
    }

    /** Skips a value of any kind. The depth limit bounds the recursion. */
    void skipValue() {
        switch (peek()) {
            case '{' -> {
                for (boolean more = beginObject(); more; more = nextMember()) {
                    skipValue();
                }
            }
            case '[' -> {
                for (boolean more = beginArray(); more; more = nextElement()) {
                    skipValue();
                }
            }
            case '"' -> readString();
            case 't' -> readLiteral(TRUE);
            case 'f' -> readLiteral(FALSE);
            case 'n' -> readNull();
            default -> readNumber();
        }
    }

    void readNull() {
        readLiteral(NULL);
    }

    private void readLiteral(byte[] literal) {
        int stop = position + literal.length;
        if (stop > end || !Arrays.equals(bytes, position, stop, literal, 0, literal.length)) {
            throw notJson("expected a value");
        }
        position = stop;
    }

    // --- strings and numbers ---

    /** Reads a string, which becomes the text. */
    void readString() {
        if (peek() != '"') {
            throw notJson("expected a string");
        }
        int base = position + 1;
        int stop = special(base);
        if (bytes[stop] == '"') {
            text = bytes;
            textBase = base;
            textEnd = stop;
            position = stop + 1;
            return;
        }
        position = unescaped.read(bytes, base, stop, end, this);
        text = unescaped.bytes();
        textBase = 0;
        textEnd = unescaped.length();
    }

    /** The position of the next quote, backslash, control character or non-ASCII byte. Checks eight bytes at a time. */
    private int special(int from) {
        int p = from;
        // Long runs of base64 are skipped with a cheaper test, which also stops at a space or an exclamation mark.
        while (p + 32 <= end && ((unusual(p) | unusual(p + 8) | unusual(p + 16) | unusual(p + 24)) & HIGHS) == 0) {
            p += 32;
        }
        while (true) {
            long word = (long) WORD.get(bytes, p);
            long quote = word ^ ('"' * ONES);
            long backslash = word ^ ('\\' * ONES);
            long hits = (((quote - ONES) & ~quote)
                            | ((backslash - ONES) & ~backslash)
                            | ((word - ' ' * ONES) & ~word)
                            | word)
                    & HIGHS;
            if (hits != 0) {
                return p + (Long.numberOfTrailingZeros(hits) >>> 3);
            }
            p += Long.BYTES;
        }
    }

    /** Some byte of the result has its high bit set if one of eight bytes is below '#', a backslash, or not ASCII. */
    private long unusual(int at) {
        long word = (long) WORD.get(bytes, at);
        return word | (word - '#' * ONES) | ((word ^ ('\\' * ONES)) - ONES);
    }

    /** Reads a number, which becomes the text. */
    void readNumber() {
        peek();
        int digits = bytes[position] == '-' ? position + 1 : position;
        int integerEnd = afterDigits(digits, "expected a value");
        if (bytes[digits] == '0' && integerEnd > digits + 1) {
            throw notJson(digits, "a number must not start with 0");
        }
        int stop = integerEnd;
        if (bytes[stop] == '.') {
            stop = afterDigits(stop + 1, "expected a digit");
        }
        if (bytes[stop] == 'e' || bytes[stop] == 'E') {
            boolean hasSign = bytes[stop + 1] == '+' || bytes[stop + 1] == '-';
            stop = afterDigits(hasSign ? stop + 2 : stop + 1, "expected a digit");
        }
        if (stop - position > rules.numberMaxChars) {
            throw notAccepted(position, "has a number longer than " + rules.numberMaxChars + " characters");
        }
        numberIsInteger = stop == integerEnd;
        text = bytes;
        textBase = position;
        textEnd = stop;
        position = stop;
    }

    private int afterDigits(int from, String problem) {
        int p = from;
        while (bytes[p] >= '0' && bytes[p] <= '9') {
            p++;
        }
        if (p == from) {
            throw notJson(from, problem);
        }
        return p;
    }

    /** Whether the last number had neither a fraction nor an exponent. */
    boolean numberIsInteger() {
        return numberIsInteger;
    }

    boolean textIs(byte[] expected) {
        return Arrays.equals(text, textBase, textEnd, expected, 0, expected.length);
    }

    /** The array that contains the last string or number; valid until the next one is read. */
    byte[] text() {
        return text;
    }

    /** Whether U+FFFD stands in the text for half of a surrogate pair. Such a text must not be stored. */
    @SuppressWarnings("ReferenceEquality")
    boolean textIsAltered() {
        return text != bytes && unescaped.altered;
    }

    int textBase() {
        return textBase;
    }

    int textEnd() {
        return textEnd;
    }

    byte[] body() {
        return bytes;
    }

    /** Whether the text is part of the body, and therefore stays valid. */
    @SuppressWarnings("ReferenceEquality")
    boolean textIsInBody() {
        return text == bytes;
    }

    int position() {
        return position;
    }

    /** Returns to a value that was read before. */
    void seek(int earlier) {
        position = earlier;
    }

    // --- refusals ---

    /** Refuses a value that does not start with this character. */
    void requireKind(char first, String expected) {
        if (peek() != first) {
            skipValue(); // if it is not valid JSON, report that instead
            throw place.refuse(ErrorCode.INVALID_COMMAND, "Must be " + expected + ".");
        }
    }

    void refuseTwice(boolean already) {
        if (already) {
            throw place.refuse(ErrorCode.INVALID_COMMAND, "This member appears more than once.");
        }
    }

    /** For JSON that is valid but beyond what this reader takes. */
    KeptlogException notAccepted(int at, String what) {
        return place.refuse(ErrorCode.INVALID_FORMAT, "The JSON at byte " + (bytesBefore + at) + " " + what + ".");
    }

    KeptlogException notJson(String reason) {
        return notJson(position, reason);
    }

    KeptlogException notJson(int at, String reason) {
        return place.refuse(
                ErrorCode.INVALID_FORMAT,
                at >= end
                        ? "The JSON body ends unexpectedly, after " + (bytesBefore + end) + " bytes."
                        : "Not valid JSON at byte " + (bytesBefore + at) + ": " + reason + ".");
    }

    /**
     * Reads strings that contain escapes or non-ASCII characters. Resolves the escapes into an array that is reused, and checks that the
     * text is valid UTF-8 and that surrogates are paired. Not thread-safe.
     */
    static final class JsonText {
        private static final byte[] EMPTY = new byte[0];
        private static final int REPLACEMENT_CHARACTER = 0xFFFD;

        private byte[] resolved = EMPTY;
        private int length;
        private boolean altered;

        byte[] bytes() {
            return resolved;
        }

        int length() {
            return length;
        }

        /**
         * Continues from the first byte that needs attention.
         *
         * @param base start of the string, after its quote
         * @param stop the first byte that needs attention
         * @param end end of the body
         * @param scanner creates the errors
         * @return the position after the closing quote
         */
        int read(byte[] bytes, int base, int stop, int end, JsonScanner scanner) {
            length = 0;
            altered = false;
            int plain = base;
            int p = stop;
            while (bytes[p] != '"') {
                byte c = bytes[p];
                if (c == '\\') {
                    copy(bytes, plain, p);
                    p = escape(bytes, p, scanner);
                    plain = p;
                } else if (c >= 0 && c < ' ') {
                    throw scanner.notJson(p, "control character in a string");
                } else {
                    int count = c >= 0 ? 1 : sequenceLength(bytes, p, end);
                    if (count == 0) {
                        throw scanner.notJson(p, "string is not valid UTF-8");
                    }
                    p += count;
                }
            }
            copy(bytes, plain, p);
            return p + 1;
        }

        private void copy(byte[] bytes, int from, int to) {
            int more = to - from;
            room(more);
            System.arraycopy(bytes, from, resolved, length, more);
            length += more;
        }

        private void room(int more) {
            if (resolved.length - length < more) {
                byte[] larger = new byte[Math.max(64, (length + more) * 2)];
                System.arraycopy(resolved, 0, larger, 0, length);
                resolved = larger;
            }
        }

        private int escape(byte[] bytes, int at, JsonScanner scanner) {
            int simple = switch (bytes[at + 1]) {
                case '"', '\\', '/' -> bytes[at + 1];
                case 'b' -> '\b';
                case 'f' -> '\f';
                case 'n' -> '\n';
                case 'r' -> '\r';
                case 't' -> '\t';
                case 'u' -> -1;
                default -> throw scanner.notJson(at + 1, "unknown escape sequence");
            };
            if (simple >= 0) {
                put(simple);
                return at + 2;
            }
            int unit = unit(bytes, at, scanner);
            int p = at + 6;
            int codePoint = unit;
            if (Character.isHighSurrogate((char) unit) && bytes[p] == '\\' && bytes[p + 1] == 'u') {
                int low = unit(bytes, p, scanner);
                if (Character.isLowSurrogate((char) low)) {
                    codePoint = Character.toCodePoint((char) unit, (char) low);
                    p += 6;
                }
            }
            if (codePoint >= Character.MIN_SURROGATE && codePoint <= Character.MAX_SURROGATE) {
                if (!scanner.rules.loneSurrogates) {
                    throw scanner.notAccepted(
                            at, "has a surrogate without its other half, which is no Unicode character");
                }
                codePoint = REPLACEMENT_CHARACTER;
                altered = true;
            }
            putCodePoint(codePoint);
            return p;
        }

        /** The four hex digits of an escape. The slack after the body keeps this inside the array. */
        private static int unit(byte[] bytes, int at, JsonScanner scanner) {
            int unit = 0;
            for (int p = at + 2; p < at + 6; p++) {
                int digit = bytes[p] < 0 ? -1 : Character.digit(bytes[p], 16);
                if (digit < 0) {
                    throw scanner.notJson(p, "expected four hex digits");
                }
                unit = unit << 4 | digit;
            }
            return unit;
        }

        private void put(int b) {
            room(1);
            resolved[length++] = (byte) b;
        }

        private void putCodePoint(int c) {
            if (c < 0x80) {
                put(c);
            } else if (c < 0x800) {
                put(0xC0 | c >> 6);
                put(continuation(c));
            } else if (c < 0x10000) {
                put(0xE0 | c >> 12);
                put(continuation(c >> 6));
                put(continuation(c));
            } else {
                put(0xF0 | c >> 18);
                put(continuation(c >> 12));
                put(continuation(c >> 6));
                put(continuation(c));
            }
        }

        private static int continuation(int bits) {
            return 0x80 | (bits & 0x3F);
        }

        /** The length of the UTF-8 sequence that starts here, or 0 when it is invalid (Unicode, table 3-7). */
        private static int sequenceLength(byte[] bytes, int at, int end) {
            int lead = bytes[at] & 0xFF;
            int count = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
            if (lead < 0xC2 || lead > 0xF4 || at + count > end) {
                return 0;
            }
            int second = bytes[at + 1] & 0xFF;
            int lowest = lead == 0xE0 ? 0xA0 : lead == 0xF0 ? 0x90 : 0x80;
            int highest = lead == 0xED ? 0x9F : lead == 0xF4 ? 0x8F : 0xBF;
            if (second < lowest || second > highest) {
                return 0;
            }
            for (int i = 2; i < count; i++) {
                if ((bytes[at + i] & 0xC0) != 0x80) {
                    return 0;
                }
            }
            return count;
        }
    }
}
