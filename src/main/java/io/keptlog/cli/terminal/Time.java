// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads a length of time such as 500ms, 5s or 2m. A number without a unit means seconds. */
public final class Time implements ITypeConverter<Duration> {
    private static final Pattern FORM = Pattern.compile("([0-9]*\\.?[0-9]+) ?(ms|s|m|h|d|)");

    @Override
    public Duration convert(String text) {
        Matcher time = FORM.matcher(text);
        if (!time.matches()) {
            throw new TypeConversionException("'" + text + "' is not a time such as 500ms, 5s, 2m or 1h");
        }
        Duration unit =
                switch (time.group(2)) {
                    case "ms" -> Duration.ofMillis(1);
                    case "m" -> Duration.ofMinutes(1);
                    case "h" -> Duration.ofHours(1);
                    case "d" -> Duration.ofDays(1);
                    default -> Duration.ofSeconds(1);
                };
        return Duration.ofNanos(Math.round(Double.parseDouble(time.group(1)) * (double) unit.toNanos()));
    }
}
