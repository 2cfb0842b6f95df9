// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.time.Duration;
import java.util.Optional;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.util.Assert;

/** Reads the resolved texts of annotations. An error names the attribute. */
final class Attributes {
    private Attributes() {}

    /** An attribute that is blank is not set. */
    static Optional<String> text(String value) {
        return Optional.of(value.strip()).filter(text -> !text.isEmpty());
    }

    static boolean flag(String attribute, String value) {
        boolean isTrue = value.strip().equalsIgnoreCase("true");
        Assert.state(
                isTrue || value.strip().equalsIgnoreCase("false"),
                attribute + " must be true or false, not \"" + value + "\".");
        return isTrue;
    }

    static int number(String attribute, String value) {
        try {
            return Integer.parseInt(value);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(attribute + " must be a number, not \"" + value + "\".", e);
        }
    }

    /** Spring would read a bare number as milliseconds, and the unit M, which people also write for months, as minutes. */
    static Duration duration(String attribute, String value) {
        Assert.state(
                value.matches("(?i)\\d+(ms|s|(?-i:m)|h|d)|P[\\dDTHMS.]+"),
                attribute + " must be a duration with a unit, such as 30s or 5m, not \"" + value + "\".");
        return DurationStyle.detectAndParse(value);
    }
}
