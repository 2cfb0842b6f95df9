// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/** Writes the times of events and receipts, in UTC and always with milliseconds. */
public final class EventTime {
    private static final DateTimeFormatter FORM = DateTimeFormatter.ofPattern(
                    "uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
            .withZone(ZoneOffset.UTC);

    private EventTime() {}

    public static String text(long unixMillis) {
        return FORM.format(Instant.ofEpochMilli(unixMillis));
    }
}
