// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.aws;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.CharMatcher;
import com.google.common.collect.ImmutableMap;
import io.keptlog.http.edge.RequestId;
import io.keptlog.http.groups.ShortReply;
import jakarta.servlet.http.HttpServletResponse;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;

/**
 * Writes one reply of AWS's query protocol. A map becomes elements, without its null values, and a list becomes {@code member}s. The JDK's writer
 * would not do, because it leaves carriage returns and forbidden characters as they are.
 */
public final class XmlWriter {
    /** XML cannot carry these characters, not even escaped. */
    public static final CharMatcher FORBIDDEN = CharMatcher.inRange('\0', '\u001F')
            .and(CharMatcher.noneOf("\t\n\r"))
            .or(CharMatcher.inRange('\uFFFE', '\uFFFF'));

    /** Replaces the characters that XML does not allow. */
    public static final char REPLACEMENT = '\uFFFD';

    private final HttpServletResponse response;
    private final ShortReply body;
    private final Writer out;
    private final Writer escaped = new Escaping();
    private final String action;

    /** A list without an element around it: each value has the list's name. */
    public record Repeated(List<?> values) {}

    /** A value that is too long to be held as a string. */
    public interface LongText {
        void writeTo(Writer text) throws IOException;
    }

    private XmlWriter(HttpServletResponse response, String namespace, String action) throws IOException {
        this.response = response;
        this.action = action;
        response.setContentType(MediaType.TEXT_XML_VALUE);
        body = new ShortReply(response);
        out = new BufferedWriter(new OutputStreamWriter(body, UTF_8));
        out.write("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<" + action + "Response xmlns=\"" + namespace + "\">");
    }

    /** A map whose keys are data. */
    public static Object entries(Map<String, ?> map) {
        return Map.of("entry", pairs(map, "key", "value"));
    }

    public static Repeated pairs(Map<?, ?> map, String keyName, String valueName) {
        return new Repeated(map.entrySet().stream()
                .map(entry -> ImmutableMap.of(keyName, entry.getKey(), valueName, entry.getValue()))
                .toList());
    }

    /** @param action one that the service knows. Like the names of all elements, it is not escaped */
    public static void reply(HttpServletResponse response, String namespace, String action, Map<String, ?> result)
            throws IOException {
        XmlWriter xml = beginResult(response, namespace, action);
        xml.content(result);
        xml.endResult();
    }

    /** For a result that is written piece by piece, with {@link #element}. */
    public static XmlWriter beginResult(HttpServletResponse response, String namespace, String action)
            throws IOException {
        var xml = new XmlWriter(response, namespace, action);
        xml.out.write("<" + action + "Result>");
        return xml;
    }

    public void endResult() throws IOException {
        out.write("</" + action + "Result>");
        element("ResponseMetadata", Map.of("RequestId", RequestId.ensure(response)));
        finish();
    }

    public static void refuse(HttpServletResponse response, String namespace, AwsError error, String message)
            throws IOException {
        error.setOn(response);
        var xml = new XmlWriter(response, namespace, "Error");
        String fault = error.status() < HttpServletResponse.SC_INTERNAL_SERVER_ERROR ? "Sender" : "Receiver";
        xml.element("Error", ImmutableMap.of("Type", fault, "Code", error.code(), "Message", message));
        xml.element("RequestId", RequestId.ensure(response));
        xml.finish();
    }

    private void finish() throws IOException {
        out.write("</" + action + "Response>\n");
        out.flush();
        body.finish();
    }

    public void element(String name, @Nullable Object value) throws IOException {
        if (value instanceof Repeated repeated) {
            for (Object each : repeated.values()) {
                element(name, each);
            }
        } else if (value != null) {
            out.write("<" + name + ">");
            content(value);
            out.write("</" + name + ">");
        }
    }

    private void content(Object value) throws IOException {
        if (value instanceof Map<?, ?> members) {
            for (var member : members.entrySet()) {
                element(member.getKey().toString(), member.getValue());
            }
        } else if (value instanceof List<?> list) {
            element("member", new Repeated(list));
        } else if (value instanceof LongText text) {
            text.writeTo(escaped);
        } else {
            escaped.write(value.toString());
        }
    }

    private final class Escaping extends Writer {
        @Override
        public void write(char[] chars, int offset, int length) throws IOException {
            int written = offset;
            for (int at = offset; at < offset + length; at++) {
                String escape = switch (chars[at]) {
                    case '&' -> "&amp;";
                    case '<' -> "&lt;";
                    case '>' -> "&gt;";
                    // A parser would read it as a line feed.
                    case '\r' -> "&#xD;";
                    default -> FORBIDDEN.matches(chars[at]) ? String.valueOf(REPLACEMENT) : null;
                };
                if (escape != null) {
                    out.write(chars, written, at - written);
                    out.write(escape);
                    written = at + 1;
                }
            }
            out.write(chars, written, offset + length - written);
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    }
}
