// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class QuantitiesTest {
    @ParameterizedTest
    @CsvSource({
        "PT1H, PT1H",
        "pt1h30m, PT90M",
        "P7D, PT168H",
        "P1W, PT168H",
        "P1DT0.5S, PT24H0.5S",
        "P1M, PT730H30M",
        "PT1M, PT1M",
        "1.5h, PT90M",
        ".5 s, PT0.5S",
        "1h 30min, PT90M",
        "7 Days, PT168H",
        "1 month, PT730H30M",
        "250 milliseconds, PT0.25S",
        "0250ms, PT0.25S",
        "3000000000ms, PT833H20M",
        "0.0001ms, PT0.000001S"
    })
    void readsDurations(String text, Duration expected) {
        assertThat(Quantities.duration(text)).contains(expected);
        assertThat(Quantities.micros(text)).contains(TimeUnit.MICROSECONDS.convert(expected));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "", "P", "PT", "P1DT", "P1H", "-PT1H", "1,5h", "1.5", "1.5.5h", "h", "ms", "-0ms", "+1ms", "1h 30",
                "600000y"
            })
    void refusesWhatIsNoDuration(String text) {
        assertThat(Quantities.micros(text)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"15M, 15m, 15months", "1.5 M, 1.5 m, 1.5 months", "1H 30M, 1H 30m, 1H 30months"})
    void refusesTheUnitMWithBothOfItsMeanings(String text, String minutes, String months) {
        assertThat(Quantities.micros(text)).isEmpty();
        assertThat(Quantities.durationHint(text)).contains(minutes + " for minutes", months + " for months");
        assertThat(Quantities.duration(minutes)).isPresent();
        assertThat(Quantities.duration(months)).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"5MS", "5Min", "PT5M", "soon", "5M x"})
    void hasNoHintForOtherTexts(String text) {
        assertThat(Quantities.durationHint(text)).isEmpty();
    }

    @Test
    void aPlainNumberIsMicrosecondsButNamesNoUnit() {
        assertThat(Quantities.micros("18446744073709551615")).contains(-1L);
        assertThat(Quantities.duration("90")).isEmpty();
        assertThat(Quantities.durationHint("90")).contains("90ms", "90s", "90d");
    }

    @ParameterizedTest
    @CsvSource({
        "10G, 10000000000",
        "10 GB, 10000000000",
        "10Gi, 10737418240",
        "10gib, 10737418240",
        "1.5k, 1500",
        "0.1Ki, 103",
        "512 B, 512",
        "512, 512"
    })
    void readsSizes(String text, long bytes) {
        assertThat(Quantities.bytes(text)).contains(bytes);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "G", "10i", "10iB", "10X", "1.5", "1.5B", "1,5G", "-1G", "20000P"})
    void refusesWhatIsNoSize(String text) {
        assertThat(Quantities.bytes(text)).isEmpty();
    }
}
