// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.CeleryTasks;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.time.Duration;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** The way back from a dead letter queue, whose letters are Celery's tasks. */
class ConsoleDeadLettersIT extends ConsoleFixture {
    private static final String STREAM = "/streams/laundry";
    private static final int LETTERS = 200;

    @Test
    void lettersAreFoundAndSentBackFromTheirQueuesPage() {
        tasksFail();
        logIn();
        browser.page(STREAM);
        browser.awaitText("main table.data .pill.plain", "dead letter queue");
        browser.screenshot("wide-light-queues");
        browser.page("/");
        browser.awaitText(".findings", "Queue celery");
        browser.page("/groups");
        browser.awaitText("main table.data .pill.plain", "dead letter queue");
        browser.click("a[href^='#/groups/'].strong", "celery");
        browser.find("h1", "Queue celery");
        browser.find(".tabs a[aria-current]", "Dead " + LETTERS);
        browser.screenshot("wide-light-source");
        browser.click("main p a", "celery-dead");

        browser.awaitText(".dead-letters", "failed too often in celery.");
        browser.find(".tabs a[aria-current]", "Ready " + LETTERS);
        assertThat(browser.find("main").getText()).doesNotContain("for a worker");
        browser.awaitText(".job-table td[data-label=Source]", "celery");
        var axe = new Axe(browser);
        findsTasks(axe);
        skipsOne();
        sendsBackAndCancels(axe);

        browser.button(".dead-letters", "Send back");
        browser.button("dialog", "Send back");
        browser.awaitText(".move-task", "Sent back");
        browser.find(".tabs a", "Ready 0");
        browser.click(".dead-letters a", "celery");
        browser.find(".tabs a", "Ready " + (LETTERS - 1));
        browser.find(".tabs a", "Dead 0");
        browser.awaitText(
                ".balance", "200 jobs given = 0 done + 0 skipped + 1 discarded + 0 handed over + 0 lost + 199 open");
        browser.screenshot("wide-light-balance");
    }

    @Test
    void aQueueIsSubscribedAndShowsWhoFeedsIt() {
        String stream = client.newStream();
        client.post(stream + "/queues", "{'name': 'mails'}").expect(200);
        logIn();
        browser.page(stream);
        browser.button("Create SNS topic");
        browser.type("name", "news");
        browser.button("dialog", "Create");
        browser.button("Subscribe a queue");
        browser.type("FilterPolicy", "{\"kind\": [\"<b>paid\"]}");
        browser.button("dialog", "Subscribe");
        browser.awaitText("td[data-label='Filter']", "<b>paid");
        browser.screenshot("wide-light-sns");
        publishes(stream);

        browser.click("[data-name='sns'] a", "mails");
        browser.find("h2", "Fed by");
        SqsClient aws = SqsClient.of("http://127.0.0.1:" + server.port(), client, stream);
        new SnsClient(aws).publish("news", "a").expect(200);
        browser.awaitText("td[data-label='Filtered out']", "1");
        browser.awaitTrue("return document.querySelector('td[data-label=Payload]')?.textContent === '<b>Order \"7\"'");
        browser.screenshot("wide-light-fed-by");

        client.delete(stream + "/queues/mails").expect(204);
        browser.page(stream);
        browser.awaitText("[data-name='sns'] .pill", "mails is missing");
        browser.button("Unsubscribe");
        browser.find("dialog input").sendKeys("mails");
        browser.button("dialog", "Unsubscribe");
        Await.until(
                "the subscription ends",
                Duration.ofSeconds(30),
                () -> client.get(stream + "/sns-topics/news")
                        .at("/subscriptions")
                        .isEmpty());
    }

    private void publishes(String stream) {
        browser.button("Publish");
        browser.type("message", "<b>Order \"7\"");
        browser.button("dialog", "Only show matches");
        browser.awaitText(".publish-result", "filtered out");
        browser.type("attributes", "kind=<b>paid");
        browser.type("subject", "Paid" + Keys.ENTER);
        browser.awaitText(".publish-result .pill", "matches");
        client.get(stream + "/sns-topics/news").has("/published", 0);
        browser.run("""
                const real = window.fetch;
                window.keys = [];
                window.fetch = (url, options) => String(url).endsWith('/publish') && window.keys.push(options.headers['Idempotency-Key']) === 1 ? Promise.reject(new TypeError()) : real(url, options);
                """);
        browser.button("dialog", "Publish");
        browser.awaitText("dialog [role=alert]", "can’t be reached");
        browser.button("dialog", "Publish");
        browser.awaitText(".publish-result", "Published as");
        browser.awaitTrue("return window.keys[0].length > 0 && window.keys[0] === window.keys[1]");
        browser.click(".publish-result a");
        browser.awaitText(".job-way h2", "Queue mails");
        browser.awaitText(".way", "says that it was published to the SNS topic news");
        browser.page(stream);
        browser.awaitText("td[data-label='Delivered']", "1");
    }

    @Test
    void anExistingQueueGetsADeadLetterQueue() {
        String stream = client.newStream();
        client.post(stream + "/queues", "{'name': 'mails'}").expect(200);
        client.post(stream + "/queues", "{'name': 'failed'}").expect(200);
        logIn();
        browser.page(stream);
        browser.click("a[href^='#/groups/'].strong", "mails");

        browser.button("Edit");
        browser.type("dead_letter_queue", "failed");
        browser.button("dialog", "Save");
        browser.find("main p a", "failed");
        client.get(stream + "/queues/mails").has("/dead_letter_queue", "failed");
    }

    private void tasksFail() {
        client.createStream("laundry");
        client.post(STREAM + "/queues", "{'name': 'celery-dead'}").expect(200);
        client.post(
                        STREAM + "/queues",
                        "{'name': 'celery', 'options': {'max_deliveries': 1, 'dead_letter_queue': 'celery-dead'}}")
                .expect(200);
        String tasks = IntStream.range(0, LETTERS)
                .mapToObj(i -> CeleryTasks.body(i % 50 == 3 ? "<img src=x>.mail" : "shop.bill", i) + "\n")
                .collect(Collectors.joining());
        client.send("POST", STREAM + "/topics/celery/events?split=lines", tasks, "Content-Type", "text/plain")
                .expect(201);
        SqsClient sqs = SqsClient.of("http://127.0.0.1:" + server.port(), client, STREAM);
        Await.until("all tasks to be dead letters", Duration.ofMinutes(1), () -> {
            sqs.receive("celery", "'VisibilityTimeout': 0");
            return client.get(STREAM + "/queues/celery-dead").number("/group/ready") == LETTERS;
        });
        client.delete("/access-keys/" + sqs.keyName()).expect(204);
    }

    private void findsTasks(Axe axe) {
        browser.type("task", " MAIL");
        browser.button("Search");
        browser.awaitTrue("return document.querySelectorAll('.job-table .opener').length === 4");
        browser.awaitText(".job-table", "(53,) {'currency': 'EUR'}");
        assertThat(browser.all("main img")).isEmpty();
        // The server cannot skip by a part of a task's name.
        assertThat(browser.find(".board-head").getText()).doesNotContain("Skip all");

        browser.type("message", CeleryTasks.id(107));
        browser.button("Search");
        browser.awaitText(".job-table", "(107,)");
        browser.click(".job-table .opener");
        browser.awaitText(".message-body", CeleryTasks.id(107));
        browser.awaitText(".lease-advice", "log for its task ID");
        browser.awaitText("td[data-label=Reason]", "probably thrown an error");
        axe.requireNoSeriousFault("an open task");
        browser.window(1280, 1500);
        browser.screenshot("wide-light-task");
        browser.window(1280, 900);
        browser.click(".job-table a", "shop.bill");
        browser.click("main a", "Open it in celery to retry it");
        browser.find(".job-actions button", "Retry");
        browser.run("history.go(-2)");
        browser.awaitText(".job-table", "(107,)");
    }

    private void skipsOne() {
        browser.click("input[aria-label^='Select all']");
        browser.button("Skip selected");
        browser.awaitText("dialog", "also ends the dead jobs of their sources");
        browser.button("dialog", "Skip");
        browser.click(".tabs a", "Ready " + (LETTERS - 1));
        browser.awaitText(".job-table", "(0,)");
    }

    private void sendsBackAndCancels(Axe axe) {
        browser.button(".dead-letters", "Send back");
        browser.type("messages_per_second", "1");
        browser.screenshot("wide-light-send-back");
        browser.button("dialog", "Send back");
        browser.awaitTrue("return document.querySelector('.move-task progress')?.value > 0");
        browser.awaitText(".move-task", "of " + (LETTERS - 1) + " letters");
        axe.requireNoSeriousFault("sending back");
        browser.screenshot("wide-light-dead-letters");
        browser.window(390, 900);
        browser.screenshot("narrow-light-dead-letters");
        browser.window(1280, 900);
        browser.button("Cancel sending");
        browser.awaitText(".move-task", "Cancelled after");
        assertThat(client.get(STREAM + "/queues/celery-dead").number("/group/ready"))
                .isBetween(1L, LETTERS - 2L);
    }
}
