// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.zone.ZoneRules;
import java.util.Locale;
import org.joda.time.DateTimeZone;
import org.junit.jupiter.api.Test;

class TimeZonesTest {
    @Test
    void theRulesNameTheirVersion() {
        assertThat(TimeZones.version()).matches("20[0-9]{2}[a-z]").isGreaterThanOrEqualTo("2026f");
    }

    @Test
    void everyZoneThatAnEarlierReleaseAcceptedStillHasRules() {
        assertThat(ZoneId.getAvailableZoneIds()).allSatisfy(name -> {
            assertThat(TimeZones.properName(name.toLowerCase(Locale.ROOT))).contains(name);
            assertThat(TimeZones.rules(name)).isNotNull();
        });
    }

    @Test
    void everyZoneHasTheOffsetsOfTheLibrary() {
        for (String name : DateTimeZone.getAvailableIDs()) {
            ZoneRules rules = TimeZones.rules(name);
            Instant time = Instant.parse("2026-01-01T00:00:00Z");
            for (int step = 0; step < 100; step++, time = time.plus(Duration.ofDays(11))) {
                assertThat(rules.getOffset(time).getTotalSeconds() * 1_000)
                        .as("%s at %s", name, time)
                        .isEqualTo(DateTimeZone.forID(name).getOffset(time.toEpochMilli()));
            }
        }
    }
}
