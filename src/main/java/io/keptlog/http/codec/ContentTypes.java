// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads content types as senders write them. Any text is accepted, because an event keeps even an invalid one. */
final class ContentTypes {
    static final String JSON = "application/json";
    static final String TEXT = "text/plain";
    static final String CSV = "text/csv";
    static final String CLOUDEVENTS_BATCH = "application/cloudevents-batch+json";

    private static final Set<String> NDJSON = Set.of(
            "application/x-ndjson",
            "application/ndjson",
            "application/jsonl",
            "application/jsonlines",
            "application/x-jsonlines");
    private static final Pattern CHARSET =
            Pattern.compile(";\\s*+charset\\s*+=\\s*+\"?([^\";\\s]*+)\"?", Pattern.CASE_INSENSITIVE);

    private ContentTypes() {}

    /** Type and subtype in lower case; empty if there is no content type. */
    static String essence(@Nullable String contentType) {
        if (contentType == null) {
            return "";
        }
        int parameters = contentType.indexOf(';');
        return (parameters < 0 ? contentType : contentType.substring(0, parameters))
                .strip()
                .toLowerCase(Locale.ROOT);
    }

    static boolean isNdjson(String essence) {
        return NDJSON.contains(essence);
    }

    static boolean isJson(String essence) {
        return essence.equals(JSON) || essence.endsWith("+json") || essence.equals("text/json");
    }

    /** Whether the sender has not chosen a type; {@code curl -d} calls everything a form. */
    static boolean saysNothing(String essence) {
        return essence.isEmpty() || essence.equals("application/x-www-form-urlencoded");
    }

    static @Nullable String charset(@Nullable String contentType) {
        Matcher found = CHARSET.matcher(Objects.requireNonNullElse(contentType, ""));
        return found.find() ? found.group(1) : null;
    }

    /** The same type for text that was converted to UTF-8. */
    static String inUtf8(String contentType) {
        return CHARSET.matcher(contentType)
                .replaceFirst(found -> found.group(1).equalsIgnoreCase("utf-8") ? "$0" : "; charset=utf-8");
    }
}
