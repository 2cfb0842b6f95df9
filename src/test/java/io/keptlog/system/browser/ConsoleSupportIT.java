// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.CeleryTasks;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** What support staff do in the console after a customer's complaint. Texts that look like markup must stay text. */
class ConsoleSupportIT extends ConsoleFixture {
    private static final String MARKUP = "<img src=x>";
    private static final String CUSTOMER = "Zoë & Co";

    @Test
    void aCustomersFailedJobIsFoundExplainedAndRetried() {
        WorkGroup group = WorkGroup.create(client, topicWith("support", 0), "'lease': '1h'");
        send(group, CUSTOMER, "invoices.render", "{\"invoice\": 6}");
        group.say(group.claim(""), "ack", "").expect(200);
        send(group, CUSTOMER, "invoices.send", "{\"invoice\": 7}");
        group.say(group.claim(""), "release", "{'outcome': 'reject', 'reason': 'Mailbox is full', 'detail': 'a trace'}")
                .expect(200);
        send(group, CUSTOMER, MARKUP, "{\"invoice\": 8}");
        send(group, "Other Ltd", "invoices.send", "{\"invoice\": 9}");
        logIn();

        browser.page("/groups");
        browser.awaitTrue(
                "const row = [...document.querySelectorAll('tbody tr')].find((one) => one.textContent.includes('support/support'));"
                        + " return ['Lag', 'Ready', 'Held', 'Dead'].map((name) => row.querySelector(`[data-label=${name}]`).textContent).join() === '3,1,1,1'");
        look("queues");
        requireFirstJobOnFirstScreen(boardOf(group));
        look("board");
        browser.click(".tabs a", "Held 1");
        browser.click("td[data-label='Held by'] a", "0:1");
        browser.find("h1", "invoices.send");
        search("0:2");
        browser.find("h1", MARKUP);
        browser.find(".way a", "job 0:1");

        search(CUSTOMER + " ");
        browser.awaitText(".search-status", "looked back to the oldest message that is kept, and has found 3 jobs");
        assertThat(browser.all("td[data-label=State]"))
                .extracting(WebElement::getText)
                .containsExactly("dead", "held", "done");
        browser.find("td", "Mailbox is full");
        look("key");
        browser.click(".key-jobs a", "invoices.send");
        browser.awaitText(".way", "Mailbox is full");
        assertThat(actions()).isEqualTo("Retry Skip Send again");
        look("dead");
        browser.button("Retry");
        browser.awaitText(".notice", "1 job will run again");
        browser.find(".job-actions button", "Cancel job");
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(1L);

        browser.page("/");
        search("0:2");
        browser.click("main a", group.name());
        browser.find("h1", MARKUP);
    }

    @Test
    void aSentJobIsFollowedToItsResultAndSentAgainAndCancelled() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'lease': '1h'");
        logIn();
        browser.page(boardOf(group));
        browser.button("Send a job");
        browser.find("dialog [name=task]").sendKeys("export");
        browser.find("dialog [name=key]").sendKeys("ada");
        browser.type("payload", "{\"year\": 2026}");
        browser.button("dialog", "Send");
        browser.find("h1", "export");

        Reply claim = group.claim("wait=10s").has("/events/0/data/year", 2026).has("/events/0/key", "ada");
        group.say(claim, "extend", "{'progress': [{'offset': 0, 'progress': {'step': '" + MARKUP + "'}}]}")
                .expect(200);
        browser.awaitText(".progress-text", MARKUP);
        group.say(claim, "extend", "{'progress': [{'offset': 0, 'progress': 40}]}")
                .expect(200);
        browser.awaitTrue("return document.querySelector('.way progress')?.value === 40");
        look("running");
        browser.click(".job-way h2 a");
        browser.awaitTrue("return document.querySelector('.job-table progress')?.value === 40");
        look("running-board");
        browser.click(".job-table a", "export");
        browser.find(".way progress");
        String result = "{'result': '" + MARKUP + "', 'rows': [12345678901234567890, 1.10]}";
        group.say(claim, "ack", "{'results': [{'offset': 0, 'result': " + result + "}]}")
                .expect(200);
        assertThat(browser.find(".job-result pre").getText()).isEqualToIgnoringWhitespace(result.replace('\'', '"'));
        browser.awaitText(".way", "It ran for");
        assertThat(actions()).isEqualTo("Send again");
        look("done");

        browser.button("Send again");
        browser.type("payload", "{\"year\": ");
        browser.button("dialog", "Send");
        browser.awaitText("dialog [role=alert]", "isn’t valid JSON");
        browser.type("payload", "{\"year\": 2025}");
        look("send-again");
        browser.button("dialog", "Send");
        browser.find(".job-way .pill", "ready");
        claim = group.claim("wait=10s")
                .has("/events/0/data/year", 2025)
                .has("/events/0/key", "ada")
                .has("/events/0/headers/keptlog-task", "export");
        browser.find(".job-way .pill", "running");
        browser.button("Cancel job");
        browser.awaitText("dialog", "If the worker still finishes");
        browser.button("dialog", "Cancel job");
        browser.awaitText(".way", "It was cancelled");
        group.say(claim, "release", "").expect(200);
        browser.find(".job-way .pill", "skipped");

        send(group, "ada", "export", "{}");
        group.rejectNext();
        browser.page(boardOf(group));
        browser.type("message", "Job 0:2" + Keys.ENTER);
        browser.button(".job-actions", "Skip");
        browser.button("dialog", "Skip");
        browser.find(".job-way .pill", "skipped");

        group.fill("bob");
        browser.openAsAStranger();
        browser.logIn(client.newUser("{'global': {'read_streams': true}}"), "a word");
        browser.find("h1", "Streams");
        browser.page(boardOf(group) + "/jobs/0/3");
        browser.find("h1", "Job for bob");
        assertThat(browser.all(".job-actions button")).isEmpty();

        browser.openAsAStranger();
        browser.logIn(client.newUser("{'global': {'manage_jobs': true}}"), "a word");
        browser.find("nav[aria-label=Main] a", "Queues");
        browser.page(boardOf(group) + "/jobs/0/3");
        browser.find("h1", "Job for bob");
        assertThat(actions()).isEqualTo("Cancel job");
        browser.page(boardOf(group));
        browser.find("main button", "Pause");
        assertThat(browser.all("main button"))
                .noneMatch(button -> button.getText().equals("Reset"));
    }

    @Test
    void aButtonSparesTheJobThatHasTakenTheShownJobsOffset() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'lease': '1h'");
        send(group, "ada", "old", "{}");
        group.rejectNext();
        logIn();
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button(".job-actions", "Skip");

        client.delete(group.topic() + "/purge").expect(204);
        send(group, "bob", "new", "{}");
        browser.button("dialog", "Skip");

        browser.awaitText("dialog [role=alert]", "Nothing was changed");
        group.claim("").has("/events/0/key", "bob");
    }

    @Test
    void sendingAgainAdaptsTheHeadersOfTheLibrariesToAnEditedPayload() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'order': 'none', 'lease': '1h'");
        client.send(
                        "POST",
                        group.topic() + "/events?task=pack",
                        "{\"dpi\": 72, \"lines\": [{\"gift\": null}, {\"gift\": null}]}",
                        "Content-Type",
                        "application/json",
                        "Keptlog-Header-keptlog-members",
                        "{\"dpi\":{},\"lines\":{\"*\":{\"gift\":{}}}}",
                        "Keptlog-Header-keptlog-marks",
                        "[[\"unset\",[\"lines\",\"*\",\"gift\"]]]")
                .expect(201);
        logIn();
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button("Send again");
        browser.type("payload", "{\"lines\": [{\"gift\": true}, {\"gift\": null}]}");
        browser.button("dialog", "Send");
        browser.awaitTrue("return location.hash.includes('/jobs/0/1')");

        group.claim("max_messages=2")
                .has("/events/1/headers/keptlog-members", "{\"lines\":{\"*\":{\"gift\":{}}}}")
                .has("/events/1/headers/keptlog-marks", "[[\"unset\",[\"lines\",\"*\",\"gift\"],[1,1]]]");
    }

    @Test
    void sendingAgainKeepsEveryByteButNotTheDeduplicationId() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'order': 'none', 'lease': '1h'");
        String events = """
                {"events": [
                  {"key": {"base64": "/wA="}, "base64": "AP8NCg==",
                   "headers": {"raw": {"base64": "/w=="}, "empty": "", "keptlog-sqs-type-raw": "Binary",
                               "keptlog-sqs-deduplication-id": "once"},
                   "other_headers": [{"name": "twice", "value": "a"}, {"name": "twice", "value": "b"}]},
                  {"key": " ada ", "content_type": "application/json", "text": "[12345678901234567890,\\r\\n 1.10]"}]}""";
        client.send("POST", group.topic() + "/events", events, "Content-Type", "application/vnd.keptlog.events+json")
                .expect(201);
        logIn();
        for (int offset = 0; offset < 2; offset++) {
            browser.page(boardOf(group) + "/jobs/0/" + offset);
            browser.button("Send again");
            browser.button("dialog", "Send");
            browser.awaitTrue("return location.hash.includes('/jobs/0/" + (offset + 2) + "')");
        }

        JsonNode sent = group.claim("max_messages=4&payload=base64").json().path("events");
        ((ObjectNode) sent.at("/0/headers")).remove("keptlog-sqs-deduplication-id");
        for (String member : List.of("key", "base64", "content_type", "other_headers", "headers")) {
            assertThat(sent.get(3).path(member))
                    .as(member)
                    .isEqualTo(sent.get(1).path(member));
            assertThat(sent.get(2).path(member))
                    .as(member)
                    .isEqualTo(sent.get(0).path(member));
        }
    }

    @Test
    void aNewJobWithMistypedJsonIsNotSentAsText() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'lease': '1h'");
        logIn();
        browser.page(boardOf(group));
        browser.button("Send a job");
        browser.type("payload", "{“year”: 2026}");
        browser.button("dialog", "Send");
        browser.awaitText("dialog [role=alert]", "isn’t valid JSON");

        browser.type("payload", "[urgent] call back");
        browser.button("dialog", "Send");
        group.claim("wait=10s").has("/events/0/text", "[urgent] call back");
    }

    @Test
    void aQueueExplainsAnExpiredLeaseAndTheTriesOfACeleryTask() {
        client.createStream("bakery");
        client.post("/streams/bakery/queues", "{'name': 'orders'}").expect(200);
        var queue = new WorkGroup(client, "/streams/bakery/topics/orders", "orders");
        for (int retries = 0; retries < 3; retries++) {
            String task = new String(Base64.getDecoder().decode(CeleryTasks.body("shop.bake", 4711)), UTF_8)
                    .replace("\"task\"", "\"retries\": " + retries + ", \"task\"");
            client.send("POST", queue.topic() + "/events", Base64.getEncoder().encodeToString(task.getBytes(UTF_8)))
                    .expect(201);
        }
        queue.say(queue.claim("max_messages=2"), "ack", "").expect(200);
        SqsClient sqs = SqsClient.of("http://127.0.0.1:" + server.port(), client, "/streams/bakery");
        sqs.receive("orders", "'VisibilityTimeout': 1");
        client.delete("/access-keys/" + sqs.keyName()).expect(204);
        Await.until(
                "the lease to run out", Duration.ofMinutes(1), () -> queue.get().number("/retrying") == 1);
        logIn();

        requireFirstJobOnFirstScreen(boardOf(queue));
        browser.awaitText("td[data-label=Reason]", "The code has probably thrown an error.");
        browser.awaitText("main", "backoff and backoff_max do not apply to SQS workers");
        look("lease");
        browser.click(".job-table a", "shop.bake");
        browser.awaitText(".way .lease-advice", "Usually the code has thrown an error");
        browser.click("main a", "Find this job in all queues");
        browser.awaitText(".tries", "each try is a new job");
        assertThat(browser.all(".job-way .pill"))
                .extracting(WebElement::getText)
                .containsExactly("try 1", "done", "try 2", "done", "try 3", "retrying");
        look("tries");
    }

    @Test
    void aLimitForEachKeyIsSetOnTheBoardWhichThenNamesTheKeysThatWait() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'order': 'none', 'lease': '1h'")
                .fill("big", "big", "big", "small");
        logIn();
        browser.page(boardOf(group));
        browser.button("Edit");
        browser.type("max_in_flight_per_key", "1");
        browser.type("rate_limit_per_key", "10/s");
        browser.button("dialog", "Save");
        browser.awaitText(".facts", "10/s");
        assertThat(WorkGroup.offsets(group.claim("max_messages=4"))).containsExactly(0L, 3L);

        browser.find("h2", "Keys at their limit");
        browser.find("td[data-label='Jobs waiting']", "2");
        browser.awaitText("main", "2 ready jobs wait for a key’s limit");
        browser.find(".page-head .pill", "at its limit");
        look("limits");
    }

    private static void send(WorkGroup group, String key, String task, String json) {
        String query = "?partition_id=0&key=" + Client.encoded(key) + "&task=" + Client.encoded(task);
        client.send("POST", group.topic() + "/events" + query, json, "Content-Type", "application/json")
                .expect(201);
    }

    @Test
    void aJobThatGaveWayLinksToTheJobThatStayed() {
        WorkGroup group = WorkGroup.create(client, topicWith("names", 0), "").fillWith("replace=a&partition_id=0", 2);
        logIn();

        browser.page(boardOf(group));
        search("0:0");
        browser.awaitText(".way", "A newer job of the same name has replaced this one");
        browser.awaitText(".way a", "job 0:1");
    }

    @Test
    void aLastJobsPageCountsItsBatch() {
        WorkGroup group = WorkGroup.create(client, topicWith("batch", 0), "").fillBatch("a", "b", "c", "last");
        group.rejectNext();
        logIn();

        browser.page(boardOf(group));
        search("0:3");
        browser.awaitText(".way", "waits for the other jobs of its batch");
        browser.awaitText(".way", "3 other jobs: 0 done, 1 failed, 2 open");
        group.say(group.claim("max_messages=2"), "ack", "").expect(200);
        browser.awaitText(".way", "2 done, 1 failed, 0 open");
    }

    @Test
    void aLastJobsButtonAlsoCancelsItsBatch() {
        WorkGroup group = WorkGroup.create(client, topicWith("stopped", 0), "").fillBatch("a", "b", "last");
        logIn();

        browser.page(boardOf(group) + "/jobs/0/2");
        browser.button("Cancel job");
        browser.awaitText("dialog", "also cancels the 2 open jobs of its batch");
        browser.button("dialog", "Cancel job");
        browser.awaitText(".way", "0 done, 2 failed, 0 open");
    }

    private static String boardOf(WorkGroup group) {
        return group.topic().replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name();
    }

    private static void search(String text) {
        browser.type("job-id", text + Keys.ENTER);
    }

    private static String actions() {
        return browser.find(".job-actions").getText().replace('\n', ' ');
    }

    /** Checks that the first job is visible without scrolling, in the space that a phone and a laptop leave for a page. */
    private static void requireFirstJobOnFirstScreen(String board) {
        for (int[] size : new int[][] {{390, 664}, {1280, 620}}) {
            browser.window(size[0], size[1]);
            browser.page(board);
            browser.run("scrollTo(0, 0)");
            browser.screenshot("support-first-screen-" + board.split("/")[2] + "-" + size[0]);
            // The menu covers the lowest 60 pixels of a phone.
            assertThat(browser.find(".job-table .opener").getRect().getY())
                    .as("at a width of %d", size[0])
                    .isLessThan(size[1] - 90);
        }
    }

    /** Checks the page on a phone and on a desktop, and leaves a picture of each. */
    private static void look(String name) {
        browser.window(390, 1100);
        browser.awaitTrue("return innerWidth === 390 && document.documentElement.scrollWidth <= 390");
        browser.screenshot("support-" + name + "-390");
        browser.window(1280, 900);
        new Axe(browser).requireNoSeriousFault(name);
        assertThat(browser.all("main img")).isEmpty();
        browser.screenshot("support-" + name + "-1280");
    }
}
