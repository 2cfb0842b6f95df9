// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import com.google.common.collect.ObjectArrays;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Splits the body of a shared request into its calls. It checks all of them before any runs. For one thread. */
final class CallParser {
    static final int CALLS_MAX = 64;
    private static final int HEAD_MAX_BYTES = 8 << 10;
    /** Of the headers, and of the parameters, as in a request of its own. */
    private static final int FIELDS_MAX = 100;

    private static final int LENGTH_MAX_DIGITS = 9;
    private static final String OWN_HEADERS = "keptlog-";
    private static final List<String> HEADERS =
            List.of("accept", "content-encoding", "content-type", "idempotency-key");
    private static final CharMatcher DIGIT = CharMatcher.inRange('0', '9');
    private static final CharMatcher VISIBLE = CharMatcher.inRange('!', '~');
    private static final Splitter PARAMETERS = Splitter.on('&').omitEmptyStrings();

    private final byte[] bytes;
    private final List<Call> calls = new ArrayList<>();
    private int position;

    private CallParser(byte[] bytes) {
        this.bytes = bytes;
    }

    /** @throws KeptlogException INVALID_FORMAT, PAYLOAD_TOO_LARGE */
    static List<Call> parse(byte[] body) {
        var parser = new CallParser(body);
        while (parser.findNext()) {
            if (parser.calls.size() == CALLS_MAX) {
                throw new KeptlogException(
                        ErrorCode.PAYLOAD_TOO_LARGE, "A request can carry at most " + CALLS_MAX + " calls.");
            }
            parser.calls.add(parser.call());
        }
        if (parser.calls.isEmpty()) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "The body must have at least one call.");
        }
        return parser.calls;
    }

    /** Line ends may follow a body. */
    private boolean findNext() {
        while (position < bytes.length && (bytes[position] == '\n' || bytes[position] == '\r')) {
            position++;
        }
        return position < bytes.length;
    }

    private Call call() {
        int start = position;
        int headEnd = Math.min(bytes.length, position + HEAD_MAX_BYTES);
        String first = line(headEnd);
        int space = first.indexOf(' ');
        String target = first.substring(0, Math.max(0, space));
        String digits = first.substring(space + 1).strip();
        if (!target.startsWith("/")
                || !VISIBLE.matchesAllOf(target)
                || digits.isEmpty()
                || digits.length() > LENGTH_MAX_DIGITS
                || !DIGIT.matchesAllOf(digits)) {
            throw malformed("must begin with its percent-encoded path, a space, and the length of its body in bytes");
        }
        Map<String, String> headers = new LinkedHashMap<>();
        for (String line = line(headEnd); !line.isEmpty(); line = line(headEnd)) {
            addHeader(line, headers);
        }
        int length = Integer.parseInt(digits);
        if (length > bytes.length - position) {
            throw malformed("has a shorter body than its first line says");
        }
        int mark = target.indexOf('?');
        String query = mark < 0 ? null : target.substring(mark + 1);
        position += length;
        return new Call(
                mark < 0 ? target : target.substring(0, mark),
                query,
                query == null ? Map.of() : parameters(query),
                headers,
                Arrays.copyOfRange(bytes, position - length, position),
                position - start);
    }

    private String line(int headEnd) {
        int start = position;
        for (int at = start; at < headEnd; at++) {
            int next = Byte.toUnsignedInt(bytes[at]);
            if (next == '\n' || (next == '\r' && at + 1 < headEnd && bytes[at + 1] == '\n')) {
                position = next == '\n' ? at + 1 : at + 2;
                return new String(bytes, start, at - start, ISO_8859_1);
            }
            if (Character.isISOControl(next) && next != '\t' && next <= Byte.MAX_VALUE) {
                throw malformed("has a control character before its body");
            }
        }
        throw malformed("needs an empty line before its body, within " + HEAD_MAX_BYTES + " bytes");
    }

    private void addHeader(String line, Map<String, String> headers) {
        int colon = line.indexOf(':');
        String name = line.substring(0, Math.max(0, colon)).toLowerCase(Locale.ROOT);
        if (!HEADERS.contains(name) && !(name.startsWith(OWN_HEADERS) && VISIBLE.matchesAllOf(name))) {
            throw malformed("can only have the headers " + String.join(", ", HEADERS) + " and " + OWN_HEADERS + "*");
        }
        if (headers.put(name, line.substring(colon + 1).strip()) != null) {
            throw malformed("has a header more than once");
        }
        if (headers.size() > FIELDS_MAX) {
            throw malformed("has more than " + FIELDS_MAX + " headers");
        }
    }

    private Map<String, String[]> parameters(String query) {
        Map<String, String[]> parameters = new LinkedHashMap<>();
        List<String> pairs = PARAMETERS.splitToList(query);
        if (pairs.size() > FIELDS_MAX) {
            throw malformed("has more than " + FIELDS_MAX + " parameters");
        }
        for (String pair : pairs) {
            int equals = pair.indexOf('=');
            String name = decoded(equals < 0 ? pair : pair.substring(0, equals));
            String value = equals < 0 ? "" : decoded(pair.substring(equals + 1));
            parameters.merge(name, new String[] {value}, (earlier, one) -> ObjectArrays.concat(earlier, value));
        }
        return parameters;
    }

    private String decoded(String text) {
        if (text.indexOf('%') < 0) {
            return text.replace('+', ' ');
        }
        try {
            byte[] utf8 = URLDecoder.decode(text, ISO_8859_1).getBytes(ISO_8859_1);
            return UTF_8.newDecoder().decode(ByteBuffer.wrap(utf8)).toString();
        } catch (IllegalArgumentException | CharacterCodingException e) {
            throw malformed("has a query that is not percent-encoded UTF-8");
        }
    }

    private KeptlogException malformed(String rule) {
        String field = "calls[" + calls.size() + "]";
        return new KeptlogException(ErrorCode.INVALID_FORMAT, "'" + field + "' " + rule + ". No call was made.", field);
    }
}
