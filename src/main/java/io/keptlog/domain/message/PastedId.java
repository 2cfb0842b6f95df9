// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import com.google.common.base.CharMatcher;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An id as a person pastes it from a log, a chat or a JSON document.
 *
 * @param asWritten the whole text, without the white space at its ends
 * @param bare the same text, also without the quotes, brackets, punctuation and invisible characters at its ends
 * @param uuid the UUID in the text. It is null if the text has none, or several different ones
 */
public record PastedId(String asWritten, String bare, @Nullable UUID uuid) {
    private static final CharMatcher WRAPPING = CharMatcher.anyOf("\"'`“”‘’„«»()[]{}<>,;:.\\")
            .or(CharMatcher.whitespace())
            .or(CharMatcher.anyOf("\u200B\u200E\u200F\u2060\uFEFF"));

    private static final Pattern UUID_TEXT =
            Pattern.compile("(?<!\\p{XDigit})\\p{XDigit}{8}(?:-\\p{XDigit}{4}){3}-\\p{XDigit}{12}(?!\\p{XDigit})");

    public static PastedId of(String text) {
        List<UUID> uuids = UUID_TEXT
                .matcher(text)
                .results()
                .map(match -> UUID.fromString(match.group()))
                .distinct()
                .toList();
        return new PastedId(text.strip(), WRAPPING.trimFrom(text), uuids.size() == 1 ? uuids.getFirst() : null);
    }

    /**
     * Returns whether the text has words beside its UUID, as {@code followup-UUID} has. Such a text may be the id of a
     * task of its own, so a search is not finished when it has found the UUID's message.
     */
    public boolean hasMoreThanUuid() {
        return uuid != null && !bare.equalsIgnoreCase(uuid.toString());
    }
}
