// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Ascii;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Secrets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A key of a definitions file, with its text or the entries below it.
 *
 * @param text with its variables replaced; null for a mapping, and for a key that the file does not have
 * @param written the text as the file has it, which is safe to show
 */
record Entry(String name, int line, @Nullable String text, String written, Map<String, Entry> members) {
    /** A shorter value is no secret, and replacing it would garble a message. */
    private static final int HIDDEN_MIN_CHARS = 8;

    static Entry empty(String name, int line) {
        return new Entry(name, line, null, "", Map.of());
    }

    boolean has(String key) {
        return members.containsKey(key);
    }

    /** An empty entry on this line if there is no such member. */
    Entry get(String key) {
        Entry member = members.get(key);
        return member == null ? empty(key, line) : member;
    }

    Collection<Entry> each(String key) {
        return get(key).members.values();
    }

    @Nullable
    String text(String key) {
        return get(key).text;
    }

    /** A new map of the members that are texts. */
    Map<String, String> texts() {
        var texts = new TreeMap<String, String>();
        members.forEach((key, member) -> {
            if (member.text != null) {
                texts.put(key, member.text);
            }
        });
        return texts;
    }

    /** A copy in which these members have an empty text, which removes a setting. */
    Entry withEmpty(Collection<String> keys) {
        var more = new LinkedHashMap<>(members);
        keys.forEach(key -> more.put(key, new Entry(key, line, "", "", Map.of())));
        return new Entry(name, line, text, written, more);
    }

    KeptlogException invalid(String reason) {
        return error(ErrorCode.BAD_REQUEST, reason);
    }

    /** Refuses a name that looks like an ID or a variable. Call it only for a new stream, topic, group or user, because stored names stay valid. */
    void requireClearName() {
        if (located(() -> Identifier.parse(name, "name")) instanceof Identifier.Numeric) {
            throw invalid("Commands and the API would read this name as an ID. Add a letter to it.");
        }
        if (hasPlaceholderInName()) {
            throw invalid(
                    "Variables work only in values. Write the name itself, or fill it in before you apply the file.");
        }
    }

    boolean hasPlaceholderInName() {
        return name.contains("${") || name.contains("{{");
    }

    void requirePermission(boolean held, String permission) {
        if (!held) {
            throw error(ErrorCode.UNAUTHORIZED, "You need the permission " + permission + ".");
        }
    }

    private KeptlogException error(ErrorCode code, String reason) {
        String safe = hidden(reason);
        for (Entry member : members.values()) {
            safe = member.hidden(safe);
        }
        return new KeptlogException(code, Secrets.hidden(place() + ": " + safe), "text");
    }

    String place() {
        return "Line " + line + (name.isEmpty() ? "" : " (" + shownName() + ")");
    }

    private String hidden(String reason) {
        return text == null || text.length() < HIDDEN_MIN_CHARS ? reason : reason.replace(text, written);
    }

    /** A value that follows its key without a space becomes a part of that key, and may be a secret. */
    private String shownName() {
        return Ascii.truncate(
                name.replaceFirst("(?s)(?<=secret|password)[:= ].*", "…").replaceAll("\\p{Cc}", "?"),
                Limits.NAME_SHOWN_CHARS,
                "…");
    }

    /** Calls a service, and gives its refusal the line of the member at fault, or else of this entry. */
    <T> T located(Supplier<T> call) {
        try {
            return call.get();
        } catch (KeptlogException e) {
            if (e.retryAfterSeconds() > 0 || e.code() == ErrorCode.UNAUTHENTICATED) {
                throw e;
            }
            String field = Objects.requireNonNullElse(e.field(), "");
            Entry at = members.getOrDefault(field, get(Shape.OPTIONS).members.getOrDefault(field, this));
            throw at.error(e.code() == ErrorCode.UNAUTHORIZED ? e.code() : ErrorCode.BAD_REQUEST, e.reason());
        }
    }

    void check(Runnable call) {
        var _ = located(() -> {
            call.run();
            return this;
        });
    }

    @Override
    public String toString() {
        return "Entry[line " + line + "]";
    }
}
