// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** Consumer groups in the console. Names, keys and reasons look like markup, and must stay text. */
class ConsoleGroupsIT extends ConsoleFixture {
    private static final String MARKUP = "<img src=x>";

    @Test
    void anOperatorFindsABlockedGroupAndGetsItGoing() {
        String topic = topicWith("jobs", 0);
        String group = groupWithThreeJobs(topic, MARKUP + " billing", "{'lease': '1m'}");
        reject(group);
        client.post(group + "/claims", "").expect(204);
        logIn();
        browser.click("nav[aria-label=Main] a", "Queues");
        awaitRow(MARKUP + " billing jobs/jobs blocked 3");
        var axe = new Axe(browser);
        axe.requireNoSeriousFault("groups");
        browser.screenshot("wide-light-groups");
        browser.click("main a", MARKUP + " billing");
        awaitRow("0:0 " + MARKUP + " key " + MARKUP + " " + MARKUP + " reason 1");
        browser.find("h2", "Keys that hold others back");
        axe.requireNoSeriousFault("a group");
        browser.screenshot("wide-light-group");
        browser.window(320, 800);
        browser.awaitTrue("return window.innerWidth === 320 && document.documentElement.scrollWidth <= 320");
        browser.screenshot("narrow-320-group");
        browser.window(1280, 900);

        browser.click("input[aria-label='Select job 0:0']");
        browser.button("Retry selected");
        browser.awaitGone(".job-table");
        assertThat(reject(group)).isZero();
        browser.click("input[aria-label='Select job 0:0']");
        browser.button("Skip selected");
        browser.button("dialog", "Skip");
        browser.awaitGone(".job-table");
        client.get(group).has("/lag_messages", 2);

        browser.button("Pause");
        browser.awaitText(".page-head", "paused");
        client.post(group + "/claims", "").expect(204);
        browser.button("Resume");
        browser.find("button", "Pause");

        browser.button("Edit");
        browser.type("max_deliveries", "many");
        browser.button("dialog", "Save");
        browser.awaitText("dialog [role=alert]", "“Deliveries”");
        axe.requireNoSeriousFault("options");
        browser.screenshot("wide-light-group-options");
        browser.type("max_deliveries", "3");
        browser.type("lease", "");
        browser.button("dialog", "Save");
        browser.awaitText(".facts", "30s (default)");
        client.get(group).has("/options/max_deliveries/value", "3").has("/options/backoff/explicit", false);

        browser.button("Reset");
        browser.click("dialog input[value=time]");
        browser.type("time", "1h ago");
        browser.button("dialog", "Count the jobs");
        browser.type("confirm", MARKUP + " billing");
        axe.requireNoSeriousFault("reset");
        browser.screenshot("wide-light-group-reset");
        browser.button("dialog", "Reset");
        browser.awaitGone("dialog");
        client.get(group).has("/lag_messages", 2);

        browser.button("Skip backlog");
        browser.button("dialog", "Count the jobs");
        browser.awaitText("dialog", "Skip 2 jobs");
        browser.type("confirm", MARKUP + " billing");
        browser.button("dialog", "Skip");
        browser.awaitGone("dialog");
        client.get(group).has("/lag_messages", 0);
        assertThat(browser.all("main img")).isEmpty();
    }

    @Test
    void aReaderSeesTheDeadLettersOfOneGroupAndNoActions() {
        String topic = topicWith("failing", 0);
        client.createTopic("failing", "dead", 1, "persisted");
        for (String name : new String[] {"shipping", "mailing"}) {
            String group = groupWithThreeJobs(topic, name, "{'dead_letter_topic': 'dead'}");
            reject(group);
        }
        Await.until(
                "both dead letters",
                Duration.ofSeconds(60),
                () -> client.get("/streams/failing/topics/dead").number("/messages_count") == 2);
        browser.system("dark");
        browser.logIn(client.newUser("{'global': {'read_streams': true}}"), "a word");
        browser.find("h1", "Streams");
        browser.page(topic + "/consumers");
        awaitRow("shipping dead letters");
        browser.click("main a", "shipping");
        browser.find(".tabs a", "Dead 1");
        awaitRow("0:0 " + MARKUP + " key " + MARKUP + " " + MARKUP + " reason 1");
        assertThat(browser.all("main button"))
                .extracting(button -> button.getText())
                .containsExactly("Search", "0:0");
        new Axe(browser).requireNoSeriousFault("dead letters");
        browser.screenshot("wide-dark-dead-letters");
    }

    @Test
    void theSearchBoxFollowsAJobFromItsSendToItsEnd() {
        String topic = topicWith("searched", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'backoff': '10ms'").fill("key");
        String id = client.get(group.path() + "/jobs?state=ready").text("/jobs/0/message_id");
        logIn();
        search(" " + id);
        browser.find(".job-way .pill", "ready");
        group.say(group.claim("wait=10s"), "release", "{'reason': '" + MARKUP + " reason', 'detail': 'a trace'}")
                .expect(200);
        group.say(group.claim("wait=10s"), "ack", "").expect(200);
        browser.find(".job-way .pill", "done");
        assertThat(browser.find(".way").getText())
                .containsSubsequence("Sent", "Failed", MARKUP + " reason", "Done", "delivered 2 times");
        assertThat(browser.all("main img")).isEmpty();
        new Axe(browser).requireNoSeriousFault("a job's way");

        browser.click(".job-way h2 a");
        browser.find(".tabs a[aria-current]", "Finished 1");
        browser.click(".job-table .opener");
        new Axe(browser).requireNoSeriousFault("finished jobs");
        browser.click("main a", "Open the job’s page");
        browser.awaitText(".way", "A worker has acknowledged the job.");
        search(MARKUP);
        browser.find(".empty-title", "No job has this ID or key");

        // This user cannot list the streams.
        String[] ids = topic.split("/");
        browser.openAsAStranger();
        browser.logIn(
                client.newUser("{'global': {}, 'streams': {'" + ids[2] + "': {'topics': {'" + ids[4]
                        + "': {'poll_messages': true}}}}}"),
                "a word");
        search(id);
        browser.find(".job-way .pill", "done");
    }

    @Test
    void aSearchThatHasNotSeenEverythingNeverSaysNotFound() {
        logIn();
        browser.run("""
                const real = window.fetch;
                window.page = {jobs: [], complete: false, cursor: 'more', searched_back_to: '2026-01-02T03:04:05Z'};
                window.fetch = (url, options) => String(url).includes('/jobs?id=') ? Promise.resolve(Response.json(window.page)) : real(url, options);
                """);
        search("old");
        browser.awaitText(".search-status .reason", "looked back to 2026-01-02 03:04:05 UTC");
        browser.run(
                "window.page = {jobs: [], complete: false, unsearched: [{topic: 't', partition_id: 3, reason: 'No owner.'}]}");
        browser.button("Search further back");
        browser.awaitText(".search-status .problems", "/t was not searched: No owner.");
        assertThat(browser.find("main").getText()).contains("not complete").doesNotContain("No job has");
    }

    @Test
    void aSearchShowsItsFindWithoutWaitingForOtherStreams() {
        String topic = client.newTopic(1);
        WorkGroup group = WorkGroup.create(client, topic, "'backoff': '10ms'").fill("key");
        String id = client.get(group.path() + "/jobs?state=ready").text("/jobs/0/message_id");
        logIn();
        browser.run("""
                const [real, id] = [window.fetch, arguments[0]];
                window.fetch = (url, options) => {
                  if (String(url).endsWith('/streams')) {
                    return Promise.resolve(Response.json([{id: 'silent', name: 'silent'}, {id, name: 'mine'}]));
                  }
                  return String(url).includes('/silent/') ? new Promise((_, reject) => options.signal.addEventListener('abort', reject)) : real(url, options);
                };
                """, topic.split("/")[2]);
        search(id);
        browser.find(".job-way .pill", "ready");
        browser.find(".search-status button", "Search further back");
    }

    private static void search(String id) {
        browser.type("job-id", id + Keys.ENTER);
    }

    /** Whatever the white space between its cells. */
    private static void awaitRow(String text) {
        browser.awaitTrue(
                "return [...document.querySelectorAll('tbody tr')].some((row) => row.innerText.replace(/\\s+/g, ' ').includes('"
                        + text + "'))");
    }

    private static String groupWithThreeJobs(String topic, String name, String options) {
        String jobs = topic + "/events?split=lines&partition_id=0&key=" + Client.encoded(MARKUP + " key");
        client.send("POST", jobs, MARKUP + "\nsecond\nthird", "Content-Type", "text/plain")
                .expect(201);
        return topic + "/consumer-groups/"
                + client.post(topic + "/consumer-groups", "{'name': '%s', 'options': %s}", name, Client.json(options))
                        .expect(200)
                        .number("/id");
    }

    /** Makes the next message a dead letter, and returns its offset. */
    private static long reject(String group) {
        var claim = client.post(group + "/claims?wait=10s", "").expect(200);
        client.post(
                        group + "/claims/" + claim.text("/claim_id") + "/release",
                        "{'outcome': 'reject', 'reason': '%s reason'}",
                        MARKUP)
                .expect(200);
        return claim.number("/events/0/offset");
    }

    @Test
    void aDialogSkipsOnlyTheJobsThatItHasCounted() {
        String topic = topicWith("counted", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'queue': 'counted'").fill("early");
        logIn();
        browser.page(topic + "/consumers");
        browser.click("main a.strong", "counted");
        browser.find(".tabs a[aria-current]", "Ready 1");
        browser.button("Skip all");
        browser.find("dialog h2", "Skip 1 ready job");

        group.fill("late", "later");
        browser.type("confirm", group.get().text("/name"));
        browser.button("dialog", "Skip");

        browser.awaitText(".notice", "1 job will not run");
        group.get().has("/ready", 2);
    }

    @Test
    void aQueueOpensOnItsReadyTasksAndFindsOneByItsMessageId() {
        String topic = topicWith("tasks", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'queue': 'tasks'");
        for (String task : new String[] {"shop.send_invoice", "shop.resize_image", MARKUP}) {
            client.post(topic + "/events?partition_id=0", "{'body': 'W10=', 'headers': {'task': '%s'}}", task)
                    .expect(201);
        }
        client.send("POST", topic + "/events?deliver_after=1h", "later").expect(201);
        String id = client.get(group.path() + "/jobs").text("/jobs/0/message_id");
        logIn();
        browser.page(topic + "/consumers");
        browser.click("main a.strong", "tasks");
        browser.find(".tabs a[aria-current]", "Ready 3");
        awaitRow("shop.send_invoice");
        assertThat(browser.all("main img")).isEmpty();
        browser.screenshot("wide-light-ready");

        browser.type("message", " " + id);
        browser.button("Search");
        browser.find(".tabs a[aria-current]", "Scheduled 1");
        awaitRow(id + " later");
        assertThat(browser.find(".board-head").getText())
                .contains("Skip selected")
                .doesNotContain("Skip all");
    }
}
