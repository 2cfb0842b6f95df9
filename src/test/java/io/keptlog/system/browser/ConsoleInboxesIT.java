// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.net.URI;
import org.junit.jupiter.api.Test;

class ConsoleInboxesIT extends ConsoleFixture {
    @Test
    void anInboxIsCreatedShowsItsLastRefusalAndIsDeleted() {
        String topic = topicWith("hooks", 0);
        logIn();
        browser.page(topic);
        browser.click(".tabs a", "Inboxes");
        browser.button("Create inbox");
        browser.type("name", "<b>git/hub</b>");
        browser.type("id_from", "X-Delivery");
        browser.type("keep_headers", "X-Event, X-Sign");
        browser.button("dialog", "Create");
        String url = browser.find("[data-name=url]").getText();
        assertThat(url).startsWith("http://127.0.0.1:" + server.port() + "/inboxes/");
        browser.button("dialog", "Done");
        browser.find("td", "never");

        Client sender = client.as(null);
        String path = URI.create(url).getPath();
        sender.send("POST", path, "push", "X-Delivery", "1").expect(201);
        sender.send("POST", path, "push").refused(400);
        browser.button("Refresh");
        browser.awaitText("td", "The header that 'id_from' names is missing");
        assertThat(browser.find("table").getText())
                .contains("<b>git/hub</b>", "x-event, x-sign")
                .doesNotContain("never", "kpin_");
        new Browser.Axe(browser).requireNoSeriousFault("inboxes");
        browser.screenshot("inboxes");

        browser.button("td", "Delete");
        browser.type("confirm", "<b>git/hub</b>");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No inboxes");
        sender.send("POST", path, "push", "X-Delivery", "2").refused(401);
    }
}
