// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.domain.Quantities;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads a length of time such as 500ms, 1.5h or PT2M. A number without a unit means seconds. */
public final class Time implements ITypeConverter<Duration> {
    private static final String SECONDS = "[+-]?([0-9]+\\.?[0-9]*|\\.[0-9]+)([eE][+-]?[0-9]+)? ?";

    /** The result fits a long in nanoseconds. */
    @Override
    public Duration convert(String text) {
        if (!text.matches(SECONDS)) {
            return Duration.ofNanos(TimeUnit.NANOSECONDS.convert(Quantities.duration(text)
                    .orElseThrow(() -> new TypeConversionException(
                            "'" + text + "' is not a time such as 500ms, 5s, 2m, 1.5h or PT1H"))));
        }
        long nanos = Math.round(Double.parseDouble(text) * (double) TimeUnit.SECONDS.toNanos(1));
        if (nanos < 0) {
            Output.warn("the time " + text + " is negative and counts as 0.");
        }
        return Duration.ofNanos(Math.max(0, nanos));
    }
}
