// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The time that is stored with an event. */
class DeliveryTimeTest extends EventsFixture {
    private static final String SHOWN = "2020-02-29T08:00:00.000Z";

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2020-02-29T08:00:00Z",
                "2020-02-29t08:00:00z",
                "2020-02-29T08:00Z",
                "2020-02-29T09:00:00%2B01:00",
                "2020-02-29T09:00:00+01:00",
                "2020-02-29T09:00:00+0100",
                "2020-02-29%2009:00:00+01",
                "2020-02-29T02:30:00-05:30",
                "2020-02-29T07:59:59.999000001Z"
            })
    void aTimeIsTheSameInEverySpellingAndIsNeverRoundedDown(String time) {
        send("?deliver_at=" + time, Client.JSON, "{}").expect(201);
        read("").has("/events/0/deliver_at", SHOWN);
    }

    @Test
    void aDelayInTheUnitMIsRefusedWithBothMeanings() {
        assertThat(send("?deliver_after=5M", Client.JSON, "{}").refused(400).text("/reason"))
                .contains("5m for minutes", "5months for months");
    }

    @Test
    void everyEventOfABodyGetsTheTimeAndReadersSeeItAtOnce() {
        Instant before = Instant.now();
        send(
                        "?deliver_after=1h+30min&key_from=/k",
                        Client.NDJSON,
                        "{\"k\":1}\n".repeat(1_001) + "{\"k\":2}\n{\"k\":3}\n")
                .expect(201);
        send("?deliver_after=90m&split=array", Client.JSON, "[1,2]").expect(201);
        Instant after = Instant.now().plusMillis(1);

        Duration delay = Duration.ofMinutes(90);
        assertThat(each(read("?limit=2000"), "deliver_at"))
                .hasSize(1_005)
                .allSatisfy(time -> assertThat(Instant.parse(time.replace("'", "")))
                        .isBetween(before.plus(delay), after.plus(delay)));
        assertThat(root.poll(topic, "kind=first").payloads()).isNotEmpty();
    }

    @Test
    void eventsThatWereReadKeepTheirTimesUnlessTheRequestHasOne() {
        String body = "{\"events\":[{\"key\":\"k\",\"deliver_at\":\"" + SHOWN + "\",\"text\":\"a\"},"
                + "{\"deliver_at\":null,\"text\":\"b\"},{\"deliver_at\":\"0001-01-01T00:00:00Z\",\"text\":\"c\"}]}";
        send("", ENVELOPE, body).expect(201);
        String page = read("").text();
        send("", ENVELOPE, page).expect(201);
        send("?deliver_at=2021-01-01T00:00:00Z", ENVELOPE, page).expect(201);

        String own = "'" + SHOWN + "'";
        String other = "'2021-01-01T00:00:00.000Z'";
        assertThat(each(read(""), "deliver_at")).containsExactly(own, "", "", own, "", "", other, other, other);
    }

    @Test
    void aRetryWithADelayIsTheSameRequestAndKeepsTheFirstTime() {
        send("?deliver_after=1h", Client.JSON, "{}", "Idempotency-Key", "a").expect(201);
        String first = read("").text("/events/0/deliver_at");
        send("?deliver_after=1h", Client.JSON, "{}", "Idempotency-Key", "a").expect(200);
        assertThat(each(read(""), "deliver_at")).containsExactly("'" + first + "'");

        String[] producer = {"Keptlog-Producer-Id", "7", "Keptlog-Producer-Epoch", "0", "Keptlog-Producer-Sequence", "0"
        };
        send("?key=k&deliver_after=1h", Client.JSON, "{}", producer).expect(201);
        send("?key=k&deliver_after=1h", Client.JSON, "{}", producer).expect(200);
        assertThat(each(read(""), "offset")).hasSize(2);
    }

    @Test
    void theLimitIs366Days() {
        send("?deliver_after=366d", Client.JSON, "{}").expect(201);
        String tooLate = Instant.now().plus(367, ChronoUnit.DAYS).toString();
        send("", ENVELOPE, "{\"events\":[{\"text\":\"\"},{\"text\":\"\",\"deliver_at\":\"" + tooLate + "\"}]}")
                .expect(400)
                .has("/field", "events[1].deliver_at");
        send("", ENVELOPE, "{\"events\":[{\"text\":\"\",\"deliver_at\":\"friday\"}]}")
                .expect(400)
                .has("/field", "events[0].deliver_at");
        assertThat(each(read(""), "offset")).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({
        "deliver_at=, deliver_at, with its zone",
        "deliver_at=2027-01-01T09:00:00, deliver_at, with its zone",
        "deliver_at=2027-02-30T09:00:00Z, deliver_at, with its zone",
        "deliver_at=1798761600, deliver_at, with its zone",
        "deliver_at=15m, deliver_at, deliver_after",
        "deliver_at=9999-12-31T23:59:59Z, deliver_at, 366 days",
        "deliver_at=%2B999999999-12-31T23:59:59Z, deliver_at, 366 days",
        "deliver_after=60, deliver_after, with its unit",
        "deliver_after=-5s, deliver_after, with its unit",
        "deliver_after=366d1s, deliver_after, 366 days",
        "deliver_after=500000y, deliver_after, 366 days",
        "deliver_after=1s&deliver_at=2020-01-01T00:00:00Z, deliver_after, only one",
        "deliverAfter=1s, deliverAfter, deliver_after"
    })
    void aTimeThatCannotBeKeptIsRefusedAndNothingIsStored(String query, String field, String reason) {
        assertThat(send("?" + query, Client.JSON, "{}")
                        .expect(400)
                        .has("/field", field)
                        .text("/reason"))
                .contains(reason);
        assertThat(each(read(""), "offset")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"deliver_after=1h", "expires=10m", "unique=doc-7", "replace=doc-7", "last=true"})
    void messagesHaveNoTimeOrJobOptionsAndSaySoInsteadOfRunningAnyway(String query) {
        assertThat(root.send("POST", topic + "/messages?" + query, "a".getBytes(UTF_8), "Content-Type", Client.BYTES)
                        .expect(400)
                        .text("/reason"))
                .contains("/events");
    }
}
