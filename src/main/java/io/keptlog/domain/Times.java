// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.regex.Pattern;

/** Parses RFC 3339 times as they arrive in requests. */
public final class Times {
    private static final int TEXT_MAX_CHARS = 64;
    private static final Pattern SPACE_FOR_T = Pattern.compile("^(.{10}) ");
    /** The zone of {@code date +%z}. */
    private static final Pattern ZONE_WITHOUT_COLON = Pattern.compile("([+-][0-9]{2})([0-9]{2})$");

    private Times() {}

    /** Empty if the text is not a time with its zone. A space may stand for the T, and for a plus that was not escaped in a URL. */
    public static Optional<Instant> parse(String text) {
        if (text.length() > TEXT_MAX_CHARS) {
            return Optional.empty();
        }
        String iso = SPACE_FOR_T.matcher(text.strip()).replaceFirst("$1T").replace(' ', '+');
        try {
            return Optional.of(
                    OffsetDateTime.parse(ZONE_WITHOUT_COLON.matcher(iso).replaceFirst("$1:$2"))
                            .toInstant());
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }
}
