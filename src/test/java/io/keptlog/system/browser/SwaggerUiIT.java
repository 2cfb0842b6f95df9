// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** The examples of events and claims, as Swagger UI sends them. OpenApiExamplesTest tries all operations without a browser. */
@Tag("release")
class SwaggerUiIT extends ConsoleFixture {
    private static final String TOPIC = Client.topic("orders", "events");
    private static final String GROUP = TOPIC + "/consumer-groups/billing";

    @Test
    void eachExampleOfEventsAndClaimsWorksWithOneClick() {
        client.createStream("orders");
        client.createTopic("orders", "events", 1, "persisted");
        client.post(TOPIC + "/consumer-groups", "{'name': 'billing'}").expect(200);
        browser.address("swagger-ui.html");
        browser.find(".opblock");
        String scheme = client.get("/v3/api-docs").at("/components/securitySchemes").properties().stream()
                .filter(one -> one.getValue().path("scheme").asString().equals("basic"))
                .findFirst()
                .orElseThrow()
                .getKey();
        browser.run("ui.preauthorizeBasic(...arguments)", scheme, Client.USERNAME, Client.PASSWORD);
        browser.run(
                "const real = window.fetch; window.fetch = (...all) => real(...all).then((r) => { window.answered = r.status; return r; });");

        String send = open("sendEvents");
        List<String> types = browser.all(send + " .body-param-content-type option").stream()
                .map(option -> option.getText())
                .toList();
        assertThat(types).hasSize(6);
        for (String type : types) {
            browser.click(send + " .body-param-content-type option[value='" + type + "']");
            assertThat(execute(send)).as(type).isEqualTo(201);
        }
        Reply stored = client.get(TOPIC + "/events");
        assertThat(stored.at("/events").valueStream().filter(event -> event.has("data")))
                .as(stored.text())
                .hasSize(6);
        assertThat(stored.at("/events")).as(stored.text()).hasSize(9);
        for (String operation : List.of("readEvents", "readEventPayload", "claimMessages")) {
            assertThat(execute(open(operation))).as(operation).isEqualTo(200);
        }

        // No example can know the id of a claim, or which message blocks.
        for (String operation : List.of("extendClaim", "releaseClaim", "acknowledgeClaim")) {
            String block = open(operation);
            browser.find(block + " [data-param-name=claim_id] input")
                    .sendKeys(Keys.chord(Keys.CONTROL, "a"), newClaim());
            browser.awaitTrue(
                    "return JSON.stringify(ui.getState().toJS().spec.meta).includes(document.activeElement.value)");
            assertThat(execute(block)).as(operation).isEqualTo(200);
        }
        for (String operation : List.of("retryBlockedMessage", "skipBlockedMessage")) {
            client.post(GROUP + "/claims/" + newClaim() + "/release", "{'outcome': 'reject'}")
                    .expect(200);
            assertThat(execute(open(operation))).as(operation).isEqualTo(200);
        }
    }

    @Test
    void theFilterFindsAnOperationByItsTagItsPathOrItsSummary() {
        for (String phrase : List.of("claims", "/claims/{claim_id}/extend", "A CLAIM'S LEASE")) {
            browser.address("swagger-ui.html");
            filter(phrase);
            browser.awaitGone(".opblock[id$='-createStream']");
            assertThat(browser.find(".opblock[id$='-extendClaim']").getText())
                    .as(phrase)
                    .contains("Extend a claim's lease");
        }
    }

    private static void filter(String phrase) {
        browser.find(".operation-filter-input").sendKeys(Keys.chord(Keys.CONTROL, "a"), phrase);
    }

    /** Of the first message. */
    private static String newClaim() {
        client.post(GROUP + "/reset", "{'to': 'first'}").expect(204);
        return client.post(GROUP + "/claims", "").expect(200).text("/claim_id");
    }

    private static String open(String operation) {
        String block = ".opblock[id$='-" + operation + "']";
        filter(operation);
        browser.click(block + " .opblock-summary-control");
        // The button is there before the parameters have their examples.
        browser.find(block + " .parameters-container");
        return block;
    }

    private static long execute(String block) {
        browser.run("window.answered = null");
        browser.click(block + " button.execute");
        browser.awaitTrue("return window.answered !== null");
        return (Long) browser.run("return window.answered");
    }
}
