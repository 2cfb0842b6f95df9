// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.domain.Quantities;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads a length of time such as 500ms, 1.5h or PT2M. A number without a unit means seconds. The result fits a long in nanoseconds. */
public final class Time implements ITypeConverter<Duration> {
    private static final String SECONDS = "[+]?([0-9]+\\.?[0-9]*|\\.[0-9]+)([eE][+-]?[0-9]+)? ?";

    /** For a time that may well be days, so that a plain number could not be taken for seconds. Only 0 needs no unit. */
    public static final class WithUnit implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return text.equals("0") ? Duration.ZERO : withUnit(text);
        }
    }

    @Override
    public Duration convert(String text) {
        return text.matches(SECONDS)
                ? Duration.ofNanos(Math.round(Double.parseDouble(text) * (double) TimeUnit.SECONDS.toNanos(1)))
                : withUnit(text);
    }

    private static Duration withUnit(String text) {
        return Duration.ofNanos(TimeUnit.NANOSECONDS.convert(Quantities.duration(text)
                .orElseThrow(() -> new TypeConversionException("'" + text
                        + "' is not a time such as 500ms, 5s, 2m, 1.5h or PT1H." + Quantities.durationHint(text)))));
    }
}
