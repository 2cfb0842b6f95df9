// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Keys, content types and the headers of events in the console. */
class ConsoleEventsIT extends ConsoleFixture {
    private static final String ENVELOPE = "application/vnd.keptlog.events+json";
    private static final String LONG_VALUE = "signature-".repeat(40);

    @Test
    void eventsAreShownSearchedDownloadedAndCopiedWithAllThatTheyHave() {
        String topic = topicWith("events", 0);
        String events = Client.json("""
                {'events': [
                  {'key': '<b>c4</b>', 'content_type': 'application/json', 'text': '{\\n  \\'n\\': 9007199254740993}\\r\\n',
                   'headers': {'long': '%s', 'empty': ''}},
                  {'key': {'base64': '/wA='}, 'content_type': 'image/png', 'base64': 'iVBORw==', 'id': '340282366920938463463374607431768211455'},
                  {'text': ''}]}""", LONG_VALUE);
        client.send("POST", topic + "/events?partition_id=0", events, "Content-Type", ENVELOPE)
                .expect(201);
        logIn();
        browser.page(topic);
        browser.find("td.key", "<b>c4</b>");
        browser.find("td.key", "ff 00");
        browser.openMessages();
        browser.find("[data-name=content-type]", "image/png");
        browser.awaitText(".message-body", LONG_VALUE);
        new Axe(browser).requireNoSeriousFault("events");
        browser.screenshot("wide-light-events");

        browser.run(
                "URL.createObjectURL = (blob) => { window.saved = blob; }; HTMLAnchorElement.prototype.click = () => {};");
        browser.button(".list-head", "Download");
        String other = topicWith("events-again", 0);
        client.send(
                        "POST",
                        other + "/events?partition_id=0",
                        (String) browser.await("return window.saved.text()"),
                        "Content-Type",
                        ENVELOPE)
                .expect(201);
        assertThat(stored(other, "time")).hasSize(3).isEqualTo(stored(topic, "time"));

        for (String search : List.of("<B>C4", "image/PNG", LONG_VALUE.substring(0, 30))) {
            browser.page(topic + "?search=" + Client.encoded(search));
            browser.awaitText("main [role=status]", "1 found. Searched all 3 messages.");
        }

        List<JsonNode> originals = stored(topic, "time", "id", "offset", "partition_id");
        for (int offset = 0; offset < 3; offset++) {
            browser.page(topic + "/produce?copy=0:" + offset);
            browser.button("Send");
            browser.awaitText("[aria-live] .card", "The message is on disk");
        }
        assertThat(stored(topic, "time", "id", "offset", "partition_id"))
                .hasSize(6)
                .satisfies(all -> assertThat(originals)
                        .allSatisfy(original ->
                                assertThat(all).filteredOn(original::equals).hasSize(2)));
    }

    @Test
    void anEventIsSentForLater() {
        String topic = topicWith("later", 0);
        logIn();
        browser.page(topic + "/produce");
        browser.type("payload", "a reminder");
        for (String wrong : List.of("friday", "2026-02-31 10:00")) {
            browser.type("deliver_after", wrong);
            browser.button("Send");
            browser.awaitText("[role=alert]", wrong.equals("friday") ? "“Deliver later”" : "not a date");
        }
        Instant before = Instant.now();
        int sent = 0;
        for (String time : List.of("2020-12-31 10:00", "in 2 hours")) {
            browser.type("deliver_after", time);
            browser.button("Send");
            browser.find("[data-name=offset]", Integer.toString(sent++));
        }
        var events = client.get(topic + "/events").has("/events/0/deliver_at", "2020-12-31T10:00:00.000Z");
        assertThat(Instant.parse(events.text("/events/1/deliver_at"))).isAfter(before.plus(Duration.ofHours(2)));
        browser.screenshot("wide-light-produce-later");
        browser.click("summary", "Skipping the job");
        browser.type("expires", "10m");
        browser.type("replace", "doc-7");
        browser.button("Send");
        browser.find("[data-name=offset]", "2");
        client.get(topic + "/events")
                .has("/events/2/job_options/expires", "10m")
                .has("/events/2/job_options/replace", "doc-7");
        browser.page(topic);
        browser.awaitTrue("return document.querySelectorAll('.opener').length === 3");
        browser.openMessages();
        browser.find("dd", "doc-7");
        browser.find("[data-name=deliver-at]", "2020-12-31 10:00:00.000 UTC");
    }

    @Test
    void theIdempotencyWindowIsChanged() {
        String topic = topicWith("window", 0);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("idempotency_window", "2 days");
        browser.button("dialog", "Save");
        browser.awaitText(".facts", "2 days");
        client.get(topic).has("/options/idempotency_window/value", "172800000000");
    }

    private static List<JsonNode> stored(String topic, String... without) {
        return client.get(topic + "/events?payload=base64")
                .expect(200)
                .at("/events")
                .valueStream()
                .<JsonNode>map(event -> ((ObjectNode) event).remove(List.of(without)))
                .toList();
    }
}
