// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.client.tasks.Schedule;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.scheduling.support.CronExpression;

/** The server must read the Java client's translation of six fields as Spring reads the original. */
class SpringDialectTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "0 0 3 * * *",
                "00 0/15 8-18/2 ? * mon-fri",
                "0 0 0 * * */2",
                "0 0 0 * * 0/2",
                "0 0 0 ? * SUN-SUN",
                "0 0 0 * * 7-7/3",
                "0 0 0 * * 0-0",
                "0 0 0 * JUL SUN-TUE,WED",
                "0 30 1 */10 */2 ?",
                "0 30 1 31 * *"
            })
    void sixFieldsFireAtSpringsTimes(String expression) {
        String unix = Schedule.cron(expression).toString().replaceAll(".*cron=|}", "");
        CronFields fields = CronFields.parse(unix);
        CronExpression spring = CronExpression.parse(expression);
        LocalDateTime time = LocalDateTime.of(2027, 1, 1, 0, 0, 1);
        for (int run = 0; run < 30; run++) {
            long from = time.toEpochSecond(ZoneOffset.UTC) + 1;
            time = Objects.requireNonNull(spring.next(time));
            long next = time.toEpochSecond(ZoneOffset.UTC);
            assertThat(fields.count(from, next)).as("before %s", time).isZero();
            assertThat(fields.count(next, next + 1)).as("at %s", time).isOne();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "*/10 * * * * *, 0 as its seconds",
        "0 0 0 13 * FRI, restricts both",
        "0 0 0 */2 * MON, restricts both",
        "0 0 0 L * *, W or #",
        "0 0 0 1W * ?, W or #",
        "0 0 0 ? * MON#1, W or #",
        "0 0 0 * * ? 2027, five fields"
    })
    void whatTheServerWouldReadDifferentlyIsRefused(String expression, String advice) {
        assertThatThrownBy(() -> Schedule.cron(expression)).hasMessageContaining(advice);
    }
}
