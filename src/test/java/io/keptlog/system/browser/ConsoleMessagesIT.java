// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import java.math.BigInteger;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** Messages in the console: producing, browsing, following, exact numbers, and text that stays text. */
class ConsoleMessagesIT extends ConsoleFixture {
    private static final String BIGGEST_ID =
            BigInteger.TWO.pow(128).subtract(BigInteger.ONE).toString();

    @Test
    void aNewcomerLogsInMakesAStreamAndATopicAndIsShownWhatAnAcknowledgementProves() {
        browser.logIn("root", "not the password");
        browser.awaitText("[role=alert]", "invalid_credentials");
        logIn();
        browser.click("nav[aria-label=Main] a", "Streams");
        browser.button("Create stream");
        browser.type("name", "shop");
        browser.button("dialog", "Create");
        browser.find("h1", "shop");
        browser.button("Create topic");
        browser.type("name", "orders");
        browser.click("dialog details summary");
        browser.awaitText("dialog", "a power failure can lose about the last second");
        browser.awaitText("dialog", "they also survive a power failure");
        browser.type("option.message_expiry", "7 days");
        browser.button("dialog", "Create");
        browser.find("h1", "orders");
        browser.awaitText("main", "No messages");
        assertThat(client.get("/streams/shop/topics/orders").text("/options/message_expiry/value"))
                .isEqualTo("604800000000");
        client.get("/streams/shop/topics/orders")
                .has("/options/durability/value", "persisted")
                .has("/options/consumer_offset_durability/value", "persisted");

        browser.click(".tabs a", "Produce");
        browser.type("payload", "{\"order\": 9007199254740993, \"paid\": true}");
        browser.click("form details summary");
        browser.type("id", BIGGEST_ID);
        browser.button("Add header");
        browser.type("header-key", "origin");
        browser.type("header-value", "till 7");
        browser.button("Send");
        browser.awaitText("[aria-live] .card", "The message is on disk");
        browser.awaitText("[aria-live] .card", "persisted");
        browser.click("a", "Show the message");
        browser.click(".opener");
        browser.awaitText("[data-name=id]", BIGGEST_ID);
        browser.awaitText(".message-body", "till 7");
        browser.awaitText(".payload", "\"order\": 9007199254740993,\n  \"paid\": true");
        browser.button("Text");
        browser.awaitText(".payload", "{\"order\": 9007199254740993, \"paid\": true}");
        browser.button("Hex");
        browser.awaitText(".payload", "00000000  7b 22 6f 72 64 65 72 22");
        browser.click("a", "Produce a copy");
        browser.find(".tabs a[aria-current]", "Produce");
        browser.button("Send");
        browser.awaitText("[aria-live] .card", "The message is on disk");
        assertThat(client.tryPoll("/streams/shop/topics/orders", 0, 0, 2)
                        .at("/messages")
                        .valueStream())
                .extracting(m -> m.path("payload").asString() + m.path("user_headers"))
                .hasSize(2)
                .containsOnly(client.tryPoll("/streams/shop/topics/orders", 0, 0, 1)
                                .text("/messages/0/payload")
                        + client.tryPoll("/streams/shop/topics/orders", 0, 0, 1).at("/messages/0/user_headers"));
    }

    /** Partition and offset of each row. */
    private Object offsets() {
        return browser.run(
                "return Array.from(document.querySelectorAll('tr.message'), r => r.cells[1].textContent + ':' +"
                        + " r.cells[2].textContent).join(' ')");
    }

    @Test
    void messagesOfAllPartitionsAreBrowsedAndSearched() {
        String topic = topicWith("browsing", 120);
        client.produce(topic, 1, "the needle", "newest of all");
        logIn();
        browser.page(topic);
        browser.awaitText("main [role=status]", "50 of 122 messages");
        assertThat(offsets()).asString().startsWith("1:1 1:0 0:119");
        browser.button("Load more");
        browser.awaitText("main [role=status]", "100 of 122 messages");
        browser.awaitTrue("return document.activeElement === document.querySelectorAll('.opener')[50]");
        browser.type("search", "NEEDLE");
        browser.button("Search");
        browser.awaitText("main [role=status]", "1 found. Searched all 122 messages.");
        browser.awaitText("table", "the needle");
        browser.type("search", "message");
        browser.button("Search");
        browser.awaitText("main [role=status]", "50 found. Searched ");
        browser.button("Continue search");
        browser.awaitText("main [role=status]", "100 found.");
        browser.type("search", "");
        browser.choose("from", "offset");
        browser.type("offset", "7");
        browser.choose("partition", "0");
        browser.button("Search");
        browser.awaitText("main [role=status]", "50 of 113 messages");
        assertThat(offsets()).asString().startsWith("0:7 0:8");
        long at = client.tryPoll(topic, 0, 100, 1).number("/messages/0/header/timestamp");
        browser.choose("from", "timestamp");
        browser.type("since", Long.toString(at));
        browser.button("Search");
        browser.awaitText("main [role=status]", "20 of 20 messages");
        browser.type("since", "15m ago");
        browser.type("until", "now");
        browser.button("Search");
        browser.awaitText("main [role=status]", "50 of 120 messages");
        browser.type("until", "1h ago");
        browser.button("Search");
        browser.awaitText("[role=alert]", "must be earlier");
        browser.type("since", "yesterday");
        browser.button("Search");
        browser.awaitText("[role=alert]", "\"yesterday\" is not a date and time.");
        browser.page(topic + "?partition=0&from=offset&value=1000");
        browser.awaitText("main [role=status]", "No messages.");
    }

    @Test
    void jsonIsFoundAsItIsShownAndWithEscapedCharacters() {
        String topic = topicWith("escaped", 1);
        client.produce(topic, 0, "{\"name\":\"M\\u00fcller\"}", "{\"name\":\"Müller\"}");
        logIn();
        browser.page(topic);
        browser.type("search", "\"name\": \"müller");
        browser.button("Search");
        browser.awaitText("main [role=status]", "2 found.");
        client.produce(topic, 0, "{\"url\":\"a\\/b\"}");
        browser.type("search", "a/b");
        browser.button("Search");
        browser.awaitText("main [role=status]", "1 found.");
        client.produce(topic, 0, "{\"a\": 1, \"b\": 2}", "{\"a\":1,\"b\":2}", "{\n  \"a\" : 1,\n  \"b\" : 2\n}");
        for (String search : List.of("\"a\":1", "\"a\": 1, \"b\":2")) {
            browser.page(topic);
            browser.type("search", search);
            browser.button("Search");
            browser.awaitText("main [role=status]", "3 found.");
        }
    }

    @Test
    void timesAreReadAsTheConsoleAndOtherProgramsWriteThem() {
        String read = "const format = await import('/assets/format.js'); return String(format.microsOf(arguments[0]))";
        assertThat(List.of(
                        "2026-01-01", "2026-01-01 00:00", "2026-01-01T01:00:00+01:00", "1767225600", "1767225600000"))
                .allSatisfy(time -> assertThat(browser.await(read, time)).isEqualTo("1767225600000000"));
        assertThat(browser.await(read, "2026-01-01 00:00:00.123456 UTC")).isEqualTo("1767225600123456");
        assertThat(List.of("5", "2026-02-31", "2026-13-01", "2026-01-01 25:00"))
                .allSatisfy(time -> assertThat(browser.await(read, time)).isEqualTo("null"));
    }

    @Test
    void aCopyHasTheSameBytesAndTypedHeaders() {
        String topic = topicWith("copied", 0);
        String header = "{'key': {'kind': 'string', 'value': 'bg=='}, 'value': {'kind': 'uint8', 'value': 'Bw=='}}";
        String payload = Client.base64("one\r\n" + "é".repeat(3000));
        client.messages(topic, "{'payload': '" + payload + "', 'user_headers': [" + header + "]}")
                .expect(201);
        logIn();
        browser.page(topic);
        browser.awaitText(".preview", "ééé");
        browser.click(".opener");
        browser.click("a", "Produce a copy");
        browser.button("Send");
        browser.awaitText("[aria-live] .card", "The message is on disk");
        assertThat(browser.find("[aria-live] .facts").getText()).containsPattern("Persisted up to offset\\s+1\\s");
        var both = client.tryPoll(topic, 0, 0, 2);
        assertThat(both.text("/messages/1/payload")).isEqualTo(payload);
        assertThat(both.at("/messages/1/user_headers")).isEqualTo(both.at("/messages/0/user_headers"));
    }

    @Test
    void numbersOfTheApiKeepAllTheirDigits() {
        Object read = browser.await(
                "const json = await import('/assets/json.js'); const r = json.parse(arguments[0]); return [r.id,"
                        + " r.text, r.small, r.part, json.stringify({a: 18446744073709551615n, b: ['x']})]",
                "{\"id\":" + BIGGEST_ID + ",\"text\":\"12345678901234567890\\\" 12345678901234567890\",\"small\":42,"
                        + "\"part\":0.12345678901234567}");
        assertThat(read)
                .isEqualTo(List.of(
                        BIGGEST_ID,
                        "12345678901234567890\" 12345678901234567890",
                        42L,
                        0.12345678901234567,
                        "{\"a\":18446744073709551615,\"b\":[\"x\"]}"));
        Object kept = browser.await(
                "const json = await import('/assets/json.js'); return json.pretty('{\"n\":' + arguments[0] +"
                        + " ',\"e\":[]}')",
                BIGGEST_ID);
        assertThat(kept).isEqualTo("{\n  \"n\": " + BIGGEST_ID + ",\n  \"e\": []\n}");
    }

    @Test
    void whatTheServerSaysStaysText() {
        String attack = "<img src=x onerror='window.broken=1'>";
        client.createStream("attacked");
        long stream = client.get("/streams/attacked").number("/id");
        client.put("/streams/attacked", "{'name': '%s'}", attack).expect(204);
        String topics = "/streams/" + stream + "/topics";
        String json = Client.topicJson("NAME", 1).replace("NAME", attack);
        String topic = topics + "/"
                + client.send("POST", topics, json, "Content-Type", Client.JSON)
                        .expect(200)
                        .number("/id");
        String encoded = Client.base64(attack);
        String header = "{'kind': 'string', 'value': '" + encoded + "'}";
        client.messages(
                        topic,
                        "{'payload': '" + encoded + "', 'user_headers': [{'key': " + header + ", 'value': " + header
                                + "}]}")
                .expect(201);
        logIn();
        for (String page : List.of("/streams", "/streams/" + stream, topic + "/settings", topic + "/consumers")) {
            browser.page(page);
            browser.awaitText("main", attack);
        }
        browser.page(topic);
        browser.click(".opener");
        browser.awaitText(".payload", attack);
        browser.click("a", "Produce a copy");
        browser.find("textarea");
        browser.page("/streams/" + stream);
        browser.button("Delete");
        browser.awaitText("dialog", attack);
        browser.type("confirm", "x");
        browser.button("dialog", "Delete");
        browser.awaitText("dialog [role=alert]", "The name doesn’t match.");
        browser.press(Keys.ESCAPE);
        browser.awaitGone("dialog");
        assertThat(browser.run("return window.broken === undefined && document.querySelector('main img') === null"))
                .isEqualTo(true);
        assertThat(browser.run(
                        "try { document.body.innerHTML = '<p>x</p>'; return 'set' } catch (e) { return e.name }"))
                .as("text cannot become markup at all")
                .isEqualTo("TypeError");
        assertThat(browser.complaints()).anyMatch(c -> c.contains("TrustedHTML"));
    }

    @Test
    void newMessagesAppearWhileLiveIsOn() {
        String topic = topicWith("followed", 3);
        logIn();
        browser.page(topic);
        browser.click("[role=switch]");
        client.produce(topic, 0, "live one", "live two");
        browser.awaitText("table", "live two");
        assertThat(offsets()).as("newest first, each once").isEqualTo("0:4 0:3 0:2 0:1 0:0");
        browser.screenshot("wide-light-following");
        browser.type("search", "live");
        browser.button("Search");
        browser.awaitText("main [role=status]", "2 found.");
        client.delete(topic + "/purge").expect(204);
        client.produce(topic, 0, "live after a search and a purge");
        browser.awaitText("table", "live after a search and a purge");
        assertThat(offsets()).isEqualTo("0:0");
        client.delete(topic).expect(204);
        browser.awaitText("main [role=alert]", "not_found");
        browser.awaitTrue("return document.querySelector('[role=switch]').ariaChecked === 'false'");
    }

    @Test
    void offsetsThatRetentionHasDeletedCostNoRequests() {
        String topic = topicWith("quiet", 0);
        logIn();
        sendLines(topic, 20_000);
        browser.page(topic);
        browser.awaitText("main [role=status]", "50 of 20,000 messages");
        emptyByRetention(topic);

        countPolls();
        // The page has read a hundred messages, so only the second press asks the server.
        browser.button("Load more");
        browser.awaitText("main [role=status]", "100 of 20,000 messages");
        browser.button("Load more");
        browser.awaitText("main", "no longer exist");
        browser.awaitText("main [role=status]", "100 of 100 messages");
        assertThat(polls()).as("the polls for older messages").isLessThan(5);

        browser.page(topic + "?partition=0");
        browser.awaitText("main [role=status]", "No messages.");
        countPolls();
        browser.click("[role=switch]");
        client.produce(topic, 0, "after four days");
        browser.awaitText("table", "after four days");
        assertThat(polls()).as("the polls of Live").isEqualTo(1);
        assertThat(browser.find("main [role=status]").getText()).isEqualTo("1 of 1 message");
        browser.screenshotsAtBothWidths("live-after-retention");
    }

    private static void sendLines(String topic, int count) {
        client.send(
                        "POST",
                        topic + "/events?partition_id=0&split=lines",
                        "x\n".repeat(count),
                        "Content-Type",
                        "text/plain")
                .expect(201);
    }

    private static void emptyByRetention(String topic) {
        client.put(topic, "{'message_expiry': 1}").expect(204);
        Await.until(
                "retention has emptied the topic",
                Duration.ofMinutes(1),
                () -> client.get(topic).number("/messages_count") == 0);
        client.put(topic, "{'message_expiry': '1 day'}").expect(204);
    }

    private static void countPolls() {
        browser.run("performance.clearResourceTimings()");
    }

    private static long polls() {
        return (Long)
                browser.run(
                        "return performance.getEntriesByType('resource').filter((one) => one.name.includes('/messages?')).length");
    }
}
