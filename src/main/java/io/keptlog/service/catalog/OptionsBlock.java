// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The rules for a map of options, whether of a topic or of a stream. */
final class OptionsBlock {
    private static final int OPTION_KEY_MAX_BYTES = 255;
    /** All keys and values of one request. */
    private static final int OPTIONS_BLOCK_MAX_BYTES = 100_000;

    private OptionsBlock() {}

    static void check(Map<String, String> options) {
        long bytes = 0;
        for (Map.Entry<String, String> option : options.entrySet()) {
            bytes += utf8Length(option.getKey()) + (long) utf8Length(option.getValue());
        }
        if (bytes > OPTIONS_BLOCK_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.OPTIONS_BLOCK_TOO_LARGE,
                    "The options must have at most " + OPTIONS_BLOCK_MAX_BYTES + " bytes in total; got " + bytes + ".",
                    "options");
        }
        for (String key : options.keySet()) {
            if (key.isEmpty() || utf8Length(key) > OPTION_KEY_MAX_BYTES) {
                throw unsupported(key, "");
            }
        }
    }

    /**
     * Checks the keys of an update in which options are members of the body.
     *
     * @param names members that are not options and have no default to return to
     */
    static void checkUpdate(Map<String, String> members, Set<String> reset, List<OptionSpec> known, Set<String> names) {
        check(members);
        Map<String, OptionSpec> specs = known.stream().collect(Collectors.toMap(OptionSpec::key, o -> o));
        List<String> keys = Stream.concat(members.keySet().stream(), reset.stream())
                .sorted()
                .toList();
        for (String key : keys) {
            if (!specs.containsKey(key) && !names.contains(key)) {
                throw unsupported(key, "");
            }
        }
        for (String key : keys) {
            OptionSpec spec = specs.get(key);
            if (spec != null && !spec.updatable()) {
                throw new KeptlogException(
                        ErrorCode.OPTION_NOT_UPDATABLE, "'" + key + "' can only be set on creation.", key);
            }
        }
        for (String key : reset) {
            if (names.contains(key)) {
                throw new KeptlogException(
                        ErrorCode.OPTION_NOT_RESETTABLE, "'" + key + "' has no default to return to.", key);
            }
            if (members.containsKey(key)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "'" + key + "' cannot be set and reset at once.", key);
            }
        }
    }

    static KeptlogException unsupported(String key, String hint) {
        String reason = "Unsupported option key: " + shown(key);
        return new KeptlogException(
                ErrorCode.UNSUPPORTED_OPTION_KEY, hint.isEmpty() ? reason : reason + ". " + hint, shown(key));
    }

    /** Shortens a long text so that an error message stays readable. */
    static String shown(String text) {
        return utf8Length(text) <= OPTION_KEY_MAX_BYTES
                ? text
                : text.substring(0, text.offsetByCodePoints(0, Limits.NAME_SHOWN_CHARS));
    }

    private static int utf8Length(String text) {
        return text.getBytes(StandardCharsets.UTF_8).length;
    }
}
