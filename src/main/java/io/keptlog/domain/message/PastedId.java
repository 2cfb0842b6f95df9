// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An id as a person pastes it from a log, a chat or a JSON document.
 *
 * @param asWritten the whole text, without the white space at its ends
 * @param bare the same text, also without the quotes, brackets, punctuation and invisible characters at its ends
 * @param uuid the UUID in the text. It is null if the text has none, or several different ones
 */
public record PastedId(
        String asWritten, String bare, @Nullable UUID uuid) {
    private static final Pattern WRAPPING =
            Pattern.compile("[\"'`“”‘’„«»()\\[\\]{}<>,;:.\\\\\\p{IsWhite_Space}\u200B\u200E\u200F\u2060\uFEFF]");
    private static final Pattern UUID_TEXT =
            Pattern.compile("(?<!\\p{XDigit})\\p{XDigit}{8}(?:-\\p{XDigit}{4}){3}-\\p{XDigit}{12}(?!\\p{XDigit})");

    public static PastedId of(String text) {
        List<UUID> uuids = UUID_TEXT
                .matcher(text)
                .results()
                .map(match -> UUID.fromString(match.group()))
                .distinct()
                .toList();
        return new PastedId(text.strip(), unwrapped(text), uuids.size() == 1 ? uuids.getFirst() : null);
    }

    private static String unwrapped(String text) {
        Matcher wrapping = WRAPPING.matcher(text);
        int from = 0;
        int to = text.length();
        while (from < to && wrapping.region(from, from + 1).matches()) {
            from++;
        }
        while (from < to && wrapping.region(to - 1, to).matches()) {
            to--;
        }
        return text.substring(from, to);
    }

    /**
     * Returns whether the text has words beside its UUID, as {@code followup-UUID} has. Such a text may be the id of a
     * task of its own, so a search is not finished when it has found the UUID's message.
     */
    public boolean hasMoreThanUuid() {
        return uuid != null && !bare.equalsIgnoreCase(uuid.toString());
    }
}
