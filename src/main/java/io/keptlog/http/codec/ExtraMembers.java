// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A second pass over a valid produce body in which {@link SendMessagesParser} has skipped a member that Iggy's clients do not send. Holds the
 * members of one object at a time.
 */
public final class ExtraMembers {
    private static final int MEMBERS_PER_OBJECT_MAX = 1000;

    /** The known members of the objects, by the name of the member that contains them. */
    private static final Map<String, List<String>> KNOWN = Map.of(
            "partitioning", List.of("kind", "value"),
            "messages", List.of("id", "payload", "user_headers"),
            "user_headers", List.of("key", "value"),
            "key", List.of("kind", "value"),
            "value", List.of("kind", "value"));

    /** Decides about the extras. */
    @FunctionalInterface
    public interface Visitor {
        /**
         * @param path of an object that has at least one extra, with a dot at its end
         * @param members all of them: a string's text, null, or other values as JSON
         * @param extras the names of those that have no effect
         */
        void visit(String path, List<String> known, Map<String, @Nullable String> members, List<String> extras);
    }

    private final byte[] body;
    private final int length;

    /** @param body has {@link JsonScanner#SLACK_BYTES} more after {@code length} */
    ExtraMembers(byte[] body, int length) {
        this.body = body;
        this.length = length;
    }

    public void visit(Visitor visitor) {
        var json = new JsonScanner(body, length, new Place());
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            String name = text(json);
            value(json, name, KNOWN.get(name), visitor);
        }
    }

    private void value(JsonScanner json, String path, @Nullable List<String> known, Visitor visitor) {
        if (known != null && json.peek() == '{') {
            object(json, path + ".", known, visitor);
        } else if (known != null && json.peek() == '[') {
            int index = 0;
            for (boolean more = json.beginArray(); more; more = json.nextElement()) {
                value(json, path + "[" + index++ + "]", known, visitor);
            }
        } else {
            json.skipValue();
        }
    }

    private void object(JsonScanner json, String path, List<String> known, Visitor visitor) {
        Map<String, @Nullable String> members = new LinkedHashMap<>();
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            String name = text(json);
            byte first = json.peek();
            int start = json.position();
            value(json, path + name, known.contains(name) ? KNOWN.get(name) : null, visitor);
            members.put(
                    name,
                    switch (first) {
                        case 'n' -> null;
                        case '"' -> text(json);
                        default -> new String(body, start, json.position() - start, UTF_8);
                    });
            if (members.size() > MEMBERS_PER_OBJECT_MAX) {
                throw new Place()
                        .refuse(
                                ErrorCode.INVALID_COMMAND,
                                "An object in the body can have at most " + MEMBERS_PER_OBJECT_MAX + " members.");
            }
        }
        // A message that a poll returned has a header, and may have a key. Programs send such messages on as they are.
        boolean polled = members.containsKey("header");
        List<String> extras = members.keySet().stream()
                .filter(name -> !known.contains(name) && !name.equals("size"))
                .filter(name -> !(polled && (name.equals("header") || name.equals("key"))))
                .toList();
        if (!extras.isEmpty()) {
            visitor.visit(path, known, members, extras);
        }
    }

    private static String text(JsonScanner json) {
        return new String(json.text(), json.textBase(), json.textEnd() - json.textBase(), UTF_8);
    }
}
