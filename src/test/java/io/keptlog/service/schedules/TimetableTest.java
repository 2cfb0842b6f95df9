// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TimetableTest {
    private static Timetable cron(String text, String zone) {
        return Timetable.of(new Settings(text, 0, zone, null, "x", null, new TreeMap<>(), null, false, 0, false));
    }

    private static long millis(String time) {
        return OffsetDateTime.parse(time).toInstant().toEpochMilli();
    }

    /** January 1, 2027 is a Friday. Berlin's clocks change on March 28 and October 31. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            0 6 * * mon-FRI  | UTC           | 2027-01-01T06:00Z | 2027-01-04T06:00Z 2027-01-05T06:00Z
            0 0 13 * 5       | UTC           | 2027-01-02T00:00Z | 2027-01-08T00:00Z 2027-01-13T00:00Z 2027-01-15T00:00Z
            0 0 */2 * 5      | UTC           | 2027-01-02T00:00Z | 2027-01-15T00:00Z 2027-01-29T00:00Z
            0 0 * * */3      | UTC           | 2027-01-02T00:00Z | 2027-01-03T00:00Z 2027-01-06T00:00Z 2027-01-09T00:00Z 2027-01-10T00:00Z
            0 0 * * 6-7      | UTC           | 2027-01-01T00:00Z | 2027-01-02T00:00Z 2027-01-03T00:00Z 2027-01-09T00:00Z
            0 0 * * SUN-MON  | UTC           | 2027-01-01T00:00Z | 2027-01-03T00:00Z 2027-01-04T00:00Z 2027-01-10T00:00Z
            0 0 * * 7-7      | UTC           | 2027-01-01T00:00Z | 2027-01-03T00:00Z 2027-01-10T00:00Z
            10-40/15,59 23 31 jan,DEC * | UTC | 2027-01-31T23:30Z | 2027-01-31T23:40Z 2027-01-31T23:59Z 2027-12-31T23:10Z
            @weekly          | Asia/Kolkata  | 2027-01-01T00:00Z | 2027-01-03T00:00+05:30 2027-01-10T00:00+05:30
            0 0 29 2 *       | UTC           | 2096-03-01T00:00Z | 2104-02-29T00:00Z
            30 2 * * *       | Europe/Berlin | 2027-03-27T12:00Z | 2027-03-28T03:00+02:00 2027-03-29T02:30+02:00
            0,30 2,3 * * *   | Europe/Berlin | 2027-03-27T12:00Z | 2027-03-28T03:00+02:00 2027-03-28T03:30+02:00
            30 2 * * *       | Europe/Berlin | 2027-10-30T12:00Z | 2027-10-31T02:30+02:00 2027-11-01T02:30+01:00
            30 * * * *       | Europe/Berlin | 2027-10-31T00:00Z | 2027-10-31T02:30+02:00 2027-10-31T02:30+01:00 2027-10-31T03:30+01:00
            15 * * * *       | Europe/Berlin | 2027-03-28T00:00Z | 2027-03-28T01:15+01:00 2027-03-28T03:15+02:00
            0 * * * *        | Europe/Berlin | 2027-03-28T00:30Z | 2027-03-28T03:00+02:00 2027-03-28T04:00+02:00
            15 */2 * * *     | Europe/Berlin | 2027-03-28T00:00Z | 2027-03-28T03:00+02:00 2027-03-28T04:15+02:00
            * 2 * * *        | Europe/Berlin | 2027-03-28T00:00Z | 2027-03-28T03:00+02:00 2027-03-29T02:00+02:00
            0 6 * * *        | America/Vancouver | 2026-12-01T00:00Z | 2026-12-01T06:00-07:00
            0 6 * * *        | Africa/Casablanca | 2026-12-01T00:00Z | 2026-12-01T06:00Z
            0 6 * * *        | SystemV/EST5  | 2027-01-01T00:00Z | 2027-01-01T06:00-05:00
            0 6 * * *        | UTC+2         | 2027-01-01T00:00Z | 2027-01-01T06:00+02:00
            @daily           | America/Havana | 2026-03-07T12:00Z | 2026-03-08T01:00-04:00 2026-03-09T00:00-04:00
            """)
    void anExpressionHasTheTimesOfUnix(String text, String zone, String after, String expected) {
        Timetable timetable = cron(text, zone);
        var found = new ArrayList<Instant>();
        var wanted = new ArrayList<Instant>();
        long time = millis(after);
        for (String next : expected.split(" ", -1)) {
            time = timetable.next(time).orElseThrow();
            found.add(Instant.ofEpochMilli(time));
            wanted.add(Instant.ofEpochMilli(millis(next)));
        }
        assertThat(found).isEqualTo(wanted);
        assertThat(timetable.count(millis(after), time)).isEqualTo(wanted.size());
    }

    @Test
    void aYearHasEachMinuteAndEachDayOnceInSpiteOfDaylightSaving() {
        long from = millis("2027-01-01T00:00Z");
        long to = millis("2028-01-01T00:00Z");
        assertThat(cron("* * * * *", "Europe/Berlin").count(from, to)).isEqualTo(365 * 24 * 60);
        assertThat(cron("30 2 * * *", "Europe/Berlin").count(from, to)).isEqualTo(365);
    }

    @Test
    void countingWholeMonthsAgreesWithLookingAtEachDay() {
        var random = new Random(1);
        for (int i = 0; i < 300; i++) {
            int day = 1 + random.nextInt(31);
            int month = 1 + random.nextInt(12);
            int weekday = 1 + random.nextInt(7);
            boolean either = random.nextBoolean();
            String text = "0 12 " + day + " " + month + "-12 " + (either ? weekday : "*");
            LocalDateTime from = LocalDateTime.of(2027, 1, 1, 0, 0).plusHours(random.nextInt(20_000));
            LocalDateTime to = from.plusHours(random.nextInt(1 << random.nextInt(16)));

            long expected = from.toLocalDate()
                    .datesUntil(to.toLocalDate().plusDays(1))
                    .filter(date -> date.getMonthValue() >= month)
                    .filter(date -> date.getDayOfMonth() == day
                            || (either && date.getDayOfWeek().getValue() == weekday))
                    .map(date -> date.atTime(12, 0))
                    .filter(time -> time.isAfter(from) && !time.isAfter(to))
                    .count();
            assertThat(cron(text, "UTC").count(millis(from + "Z"), millis(to + "Z")))
                    .as("%s from %s to %s", text, from, to)
                    .isEqualTo(expected);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "* * * *",
                "0 * * * * *",
                "60 * * * *",
                "* 24 * * *",
                "* * 0 * *",
                "* * * 13 *",
                "* * * * 8",
                "*/0 * * * *",
                "5-1 * * * *",
                "* * L * *",
                "* * ? * *",
                "* * * * 5#2",
                "1,,2 * * * *",
                "JAN * * * *",
                "* * * * XYZ",
                "@reboot"
            })
    void whatUnixDoesNotKnowIsRefused(String text) {
        assertThatThrownBy(() -> CronFields.parse(text))
                .isInstanceOf(KeptlogException.class)
                .hasMessageContaining("'cron'");
    }
}
