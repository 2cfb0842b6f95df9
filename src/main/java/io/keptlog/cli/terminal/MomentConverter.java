// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads a point in time. One without a zone is refused, because a wrong guess would silently mean another hour. */
public final class MomentConverter implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
        String iso = text.strip()
                .toUpperCase(Locale.ROOT)
                .replaceFirst("^(\\d{4}-\\d\\d-\\d\\d) +", "$1T")
                .replaceFirst(" *(UTC|GMT)$", "Z")
                .replaceFirst("(:\\d\\d(?:\\.\\d+)?) *([+-]\\d\\d):?(\\d\\d)$", "$1$2:$3");
        try {
            return OffsetDateTime.parse(iso).toInstant();
        } catch (DateTimeParseException e) {
            throw new TypeConversionException("'" + text
                    + "' is not a time with a zone, such as 2026-12-24T18:00:00Z or '2026-12-24 19:00 +01:00'");
        }
    }
}
