// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;

/** What a board, a search and a job's page say about jobs is true, and a list that is cut says so. */
class ConsoleBoardIT extends ConsoleFixture {
    private static final String EMAIL = "shop.billing.tasks.send_email";
    private static final String DIGEST = EMAIL + "_digest";
    private static final String REASON = "ConnectionError: smtp.example.com:587 refused the connection after 3 tries";
    private static final String UNORDERED = "'order': 'none', 'lease': '1h'";

    @Test
    void allDeadLettersOfOneTaskAreCountedAndRetriedAndNoOthers() {
        WorkGroup group = newGroup(UNORDERED + ", 'queue': '" + Client.freshName("mail") + "'");
        addDeadLetters(group, DIGEST, 2);
        addDeadLetters(group, EMAIL, 30);
        logIn();
        browser.page(boardOf(group));
        browser.find(".job-table");
        assertThat(
                        browser.run(
                                "return [...document.querySelectorAll('td[data-label=Task] *, td[data-label=Reason] *')]"
                                        + ".filter((one) => one.scrollWidth > one.clientWidth + 1 || one.scrollHeight > one.clientHeight + 1).length"))
                .as("the names and reasons that are cut off")
                .isEqualTo(0L);

        browser.type("task", "SEND_EMAIL" + Keys.ENTER);
        browser.find(".task-matches a", DIGEST);
        assertThat(browser.find(".board-head").getText()).doesNotContain("Retry all");
        look("tasks");
        browser.type("task", EMAIL + Keys.ENTER);
        browser.awaitText(".task-matches", "30 dead jobs of the task " + EMAIL + ".");
        look("one-task");
        browser.button("Retry all matches");
        browser.find("dialog h2", "Retry 30 dead jobs");
        browser.awaitText("dialog", EMAIL);
        addDeadLetters(group, EMAIL, 1);
        browser.button("dialog", "Retry");

        browser.awaitText(".task-matches", "1 dead job of the task");
        group.get().has("/dead", 3);
        browser.click(".task-matches a");
        browser.click(".task-matches a", DIGEST);
        browser.awaitText(".task-matches", "2 dead jobs of the task");
        browser.button("Skip all matches");
        browser.type("confirm", group.name());
        browser.button("dialog", "Skip");
        browser.awaitText(".task-matches", "0 dead jobs of the task");
        client.get(group.path() + "/jobs?state=dead").has("/jobs/0/offset", 32);
        group.get().has("/dead", 1);
    }

    @Test
    void aCountThatHasStoppedEarlyStillLimitsTheStep() {
        WorkGroup group = newGroup(UNORDERED).fill("early");
        logIn();
        browser.page(boardOf(group));
        // A real count stops only after 10 s.
        browser.run("""
                const real = window.fetch;
                window.fetch = async (url, options) => {
                  const reply = await real(url, options);
                  return options.body?.includes('dry_run') ? Response.json({...await reply.json(), more: true}) : reply;
                };
                """);
        browser.button("Skip all");
        browser.type("confirm", group.name());
        String dialog = browser.find("dialog").getText();
        group.fill("late", "later");
        browser.button("dialog", "Skip");

        browser.awaitGone("dialog");
        group.get().has("/ready", 2);
        assertThat(dialog).contains("Skip 1 ready job", "repeat this step");
    }

    @Test
    void aStepThatChangesFewerJobsThanItHasCountedSaysSo() {
        WorkGroup group = newGroup(UNORDERED).fill("taken", "skipped");
        logIn();
        browser.page(boardOf(group));
        browser.button("Skip all");
        browser.type("confirm", group.name());
        group.claim("").expect(200);
        browser.button("dialog", "Skip");

        browser.awaitText(".notice", "1 job will not run. That leaves 1 of the counted jobs unchanged.");
        group.get().has("/ready", 0);
    }

    @Test
    void aReaderIsToldThatTheCountOfATaskIsALowerBound() {
        WorkGroup group = newGroup(UNORDERED);
        addDeadLetters(group, EMAIL, 26);
        browser.logIn(client.newUser("{'global': {'read_streams': true}}"), "a word");
        browser.find("h1", "Streams");
        browser.page(boardOf(group));
        browser.click(".job-table .opener");
        browser.click("main a", "Show only this task");
        browser.awaitText(".task-matches", "At least 25 dead jobs");
    }

    @Test
    void aLiveSearchCountsTheMatchesThatHaveLeftItsListAndItsDownloadSaysThatItIsCut() {
        String topic = client.newTopic(1);
        sendLines(topic, "", "needle", 523);
        logIn();
        browser.page(topic + "?search=needle");
        browser.awaitText("main [role=status]", "50 found.");
        assertThat(download()).endsWith("-partial.events.json");
        browser.awaitText(".notice", "The file has only 50 matching messages, and there may be more.");
        for (int found = 50; found < 523; found += 50) {
            browser.awaitText("main [role=status]", found + " found.");
            browser.run("[...document.querySelectorAll('main .centred button')][0].click()");
        }
        browser.awaitText("main [role=status]", "523 found. Searched all");
        assertThat(download()).doesNotContain("partial");

        browser.click("[role=switch]");
        sendLines(topic, "", "needle", 40);
        browser.awaitText("main [role=status]", "563 found. Searched all 563 messages.");
        browser.awaitText(".cut-note", "only 500 of 563 matching messages");
        assertThat(download()).endsWith("-partial.events.json");
        browser.awaitText(".notice", "The file has only 500 of 563 matching messages.");

        sendLines(topic, "", "needle", 60);
        browser.awaitText("main [role=status]", "613 found. Searched 613 of 623 messages.");
        browser.awaitText(".cut-note", "Live has skipped 10 messages");
        pictures("live");
    }

    @Test
    void aRunningSearchShowsWhatItHasFoundSoFar() {
        String topic = client.newTopic(1);
        sendLines(topic, "", "hay", 1_500);
        sendLines(topic, "", "needle", 1);
        logIn();
        // The request for the oldest messages gets no answer, so the search keeps running.
        browser.run("""
                const real = window.fetch;
                window.fetch = (url, options) => String(url).includes('&value=0&') ? new Promise(() => {}) : real(url, options);
                """);
        browser.page(topic + "?search=needle");
        browser.awaitText("main [role=status]", "1 found. Searched 1,000 of 1,501 messages");
        browser.awaitText(".message-table", "needle");
    }

    @Test
    void theListsOfKeysSayThatTheyAreCut() {
        WorkGroup limited = newGroup(UNORDERED + ", 'max_in_flight_per_key': 1");
        String[] keys = IntStream.range(0, 24).mapToObj(i -> "key" + i % 12).toArray(String[]::new);
        limited.fill(keys).claim("max_messages=24").expect(200);
        WorkGroup ordered = WorkGroup.create(client, limited.topic(), "'lease': '1h'");
        ordered.say(ordered.claim("max_messages=12"), "release", "{'delay': '1h'}")
                .expect(200);
        logIn();

        browser.page(boardOf(limited));
        browser.awaitText(".cut-note", "only 10 keys, and there are more");
        browser.awaitText(".cut-note", "The other keys at their limit have 2 waiting jobs.");
        browser.page(boardOf(ordered));
        browser.awaitText(".cut-note", "only 10 keys, and there may be more");
    }

    @Test
    void aJobsPageFollowsAPauseAndSaysThatTheJobWasCancelled() {
        WorkGroup group = newGroup(UNORDERED).fill("ada");
        group.set("'paused': true").expect(204);
        logIn();
        browser.page(boardOf(group));
        browser.awaitText(".board", "These jobs wait until the group is resumed.");
        openJob(group, 0);
        assertThat(way()).contains("Its group is paused").doesNotContain("waits for a worker");
        look("paused");
        group.set("'paused': false").expect(204);
        browser.awaitText(".way", "The job waits for a worker.");

        browser.button("Cancel job");
        browser.button("dialog", "Cancel job");
        browser.find(".way strong", "Cancelled");
        openJob(group, 0);
        browser.find(".way strong", "Cancelled or skipped");
    }

    @Test
    void aJobsPageCountsNoFewerDeliveriesThanItShows() {
        WorkGroup group = newGroup(UNORDERED).fill("ada");
        for (int i = 0; i < 10; i++) {
            group.say(group.claim("wait=10s"), "release", "{'outcome': 'reject', 'reason': 'no', 'detail': 'a trace'}")
                    .expect(200);
            group.post("/jobs/retry", "{'state': 'dead'}").expect(200);
        }
        group.say(group.claim("wait=10s"), "ack", "").expect(200);
        logIn();
        openJob(group, 0);
        assertThat(way()).contains("delivered at least 11 times").doesNotContain("delivered once");
        browser.awaitText(".cut-note", "only 10 failures, and there may be more");
    }

    @Test
    void aJobsLongPayloadCanBeDownloadedWhole() {
        WorkGroup group = newGroup(UNORDERED);
        sendLines(group.topic(), "", "x".repeat(70_000), 1);
        logIn();
        openJob(group, 0);
        assertThat(download()).isEqualTo("job-0-0.txt");
        assertThat(browser.run("return window.saved.size")).isEqualTo(70_000L);
        browser.awaitText(".cut-note", "only 65,536 of 70,000 bytes");
    }

    @Test
    void aJobsPageSaysWhyTheServerHasSkippedIt() {
        WorkGroup group = newGroup(UNORDERED)
                .fillWith("unique=a", 2)
                .fillWith("replace=b", 2)
                .fillWith("expires=1ms", 1);
        logIn();
        openJob(group, 1);
        browser.awaitText(".way", "An older job of the same name was already waiting");
        browser.find(".way a", "job 0:0");
        openJob(group, 2);
        browser.find(".way strong", "Replaced");
        browser.find(".way a", "job 0:3");
        look("replaced");
        openJob(group, 4);
        browser.find(".way strong", "Expired");
    }

    @Test
    void theTableOfTasksLeadsToATasksReasonsAndJobs() {
        WorkGroup group = newGroup(UNORDERED + ", 'queue': '" + Client.freshName("mail") + "'");
        for (String task : List.of(EMAIL, "<b>a&b?</b>")) {
            sendLines(group.topic(), "&task=" + Client.encoded(task), "{}", 6);
            group.say(group.claim("max_messages=6"), "ack", "").expect(200);
        }
        addDeadLetters(group, EMAIL, 2);
        addDeadLetters(group, DIGEST, 1);
        logIn();
        browser.page(boardOf(group));

        browser.awaitText(".tasks .counted-since", "These figures count since 20");
        assertThat(browser.all(".tasks td[data-label=Failures]"))
                .extracting(WebElement::getText)
                .containsExactly("0 %", "25 %", "100 %");
        assertThat(browser.all(".tasks td[data-label='p95 run']"))
                .allSatisfy(cell -> assertThat(cell.getText()).matches("(< )?[\\d.]+ m?s"));
        browser.click(".to-tasks a");
        browser.awaitTrue("return document.activeElement.closest('.tasks') !== null");
        look("task-table");
        browser.click(".tasks a", "<b>a&b?</b>");
        browser.awaitText(".tiles", "6 jobs done");

        browser.page(boardOf(group));
        browser.click(".tasks tr:nth-child(2) a");
        browser.awaitText(".tiles", "2 tries failed, 2 jobs died");
        browser.awaitText(".task-reasons", REASON);
        browser.find(".plot canvas");
        look("task");
        browser.click(".task-reasons a");
        browser.awaitText(".way", REASON);
        browser.run("history.back()");
        browser.click(".task-page nav a", "Dead");
        browser.awaitText(".task-matches", "2 dead jobs of the task " + EMAIL);
    }

    @Test
    void aPauseForATimeShowsItsEndAndCanBeResumed() {
        WorkGroup group = newGroup(UNORDERED).fill("ada");
        String end = group.post("/pause", "{'duration': '1h'}")
                .expect(200)
                .text("/paused_until")
                .substring(0, 19)
                .replace('T', ' ');
        logIn();
        openJob(group, 0);
        assertThat(way()).contains("no worker gets the job until " + end + " UTC");
        browser.click(".way a", "Its group is paused");
        browser.awaitText("main", "The group is paused until " + end + " UTC");
        look("paused-for-a-time");
        browser.button("Resume");
        browser.find(".page-head .pill", "waiting");
        group.claim("").expect(200);
    }

    @Test
    void aWaitingJobsPageNamesTheCauseAndLeadsThere() {
        WorkGroup group = newGroup(UNORDERED + ", 'max_in_flight': 50, 'max_in_flight_per_key': 1")
                .fill("ada", "bob", "big", "big", "eve");
        group.say(group.claim(""), "release", "{'outcome': 'return', 'delay': '1h', 'reason': 'snoozed'}")
                .expect(200);
        group.say(group.claim(""), "release", "{'delay': '1h', 'reason': 'timeout', 'detail': 'a trace'}")
                .expect(200);
        group.claim("").expect(200);
        logIn();

        openJob(group, 0);
        assertThat(way()).contains("Put off", "snoozed").doesNotContainIgnoringCase("failed");
        look("put-off");
        openJob(group, 1);
        assertThat(way()).contains("The job has failed");
        openJob(group, 4);
        assertThat(way()).contains("The job waits for a worker.").doesNotContain("limit");
        openJob(group, 3);
        assertThat(way()).contains("its key is at its limit of 1 job in flight.");
        look("key-limit");
        browser.click(".way a", "Show the key’s running jobs");
        browser.find(".job-table .opener", "0:2");
    }

    @Test
    void aJobThatWaitsForARateLimitNamesItAndLinksToNoRunningJobs() {
        logIn();
        for (String option : List.of("rate_limit", "rate_limit_per_key")) {
            WorkGroup group = newGroup(UNORDERED + ", '" + option + "': '1/1h'").fill("ada", "ada");
            group.say(group.claim(""), "ack", "").expect(200);
            openJob(group, 1);
            assertThat(way()).contains("is at its limit of 1/1h.").doesNotContain("running jobs");
        }
    }

    @Test
    void aUserWhoMayNotSeeQueuesIsNotToldThatThereAreNone() {
        WorkGroup group = newGroup(UNORDERED);
        String stream = group.topic().split("/")[2];
        String user = client.newUser("{'global': {}, 'streams': {'%s': {'poll_messages': true, 'send_messages': true}}}"
                .formatted(client.get("/streams/" + stream).at("/id")));
        browser.logIn(user, "a word");
        browser.click("nav[aria-label=Main] a", "Queues");
        browser.awaitText(".empty", "No queues that you may see");
        look("hidden-queues");
    }

    @Test
    void aLastJobsPageLeadsToItsBatchAndFollowsItAfterItsOwnEnd() {
        WorkGroup group = newGroup("'lease': '1h'").fillBatch("a", "a", "b", "last");
        logIn();
        browser.page(boardOf(group) + "?state=held");
        browser.find("td[data-label='Held by']", "its batch");
        group.rejectNext();
        openJob(group, 3);
        browser.awaitText(".way", "Jobs of its batch are held by the dead job 0:0.");
        browser.awaitText(".way", "They go from job 0:0 to job 0:2.");
        look("batch");
        assertThat(browser.all(".batch-jobs"))
                .extracting(WebElement::getText)
                .containsExactly("Open: job 0:1, job 0:2", "Failed: job 0:0");
        browser.click(".batch-jobs a", "job 0:1");
        browser.awaitText(".way", "The job waits behind job 0:0");
        browser.awaitText(".way", "It is in the batch of the last job 0:3.");
        look("in-batch");
        browser.click(".way a", "job 0:3");
        browser.find("h1", "Job for last");

        group.post("/jobs/0/3/cancel", "").expect(200);
        openJob(group, 3);
        group.say(group.claim(""), "ack", "").expect(200);
        browser.awaitText(".way", "1 done, 1 failed, 1 open");
    }

    @Test
    void aKeysTableFollowsItsJobs() {
        String key = Client.freshName("customer");
        WorkGroup group = newGroup(UNORDERED).fill(key, key);
        logIn();
        search(key);
        browser.awaitText(".search-status", "has found 2 jobs");
        group.rejectNext();
        browser.find(".key-jobs .pill", "dead");
        browser.find(".key-jobs td", "no such customer");
        look("key");

        client.delete(group.topic() + "/purge").expect(204);
        group.fill(key);
        browser.find(".key-jobs .pill", "gone");
        browser.button("Search again");
        browser.awaitText(".search-status", "has found 1 job.");
    }

    @Test
    void aKeyThatLooksLikeAJobsNumberIsFoundAsAKey() {
        WorkGroup group =
                WorkGroup.create(client, client.newTopic(1), UNORDERED).fill("12:30", "other");
        sendLines(group.topic(), "&key=0:40", "job", 39);
        logIn();
        browser.page(boardOf(group));
        search("12:30");
        browser.find(".key-jobs a", "Job 0:0");
        browser.awaitText(".job-number", "has no job 12:30");

        browser.page(boardOf(group));
        search("0:40");
        browser.awaitText(".search-status", "has found 39 jobs");
        browser.click(".job-number a", "job 0:40");
        browser.find("h1", "Job for 0:40");
        search("0:1");
        browser.find("h1", "Job for other");

        browser.page("/");
        search("12:30");
        browser.find(".key-jobs a", "Job 0:0");
        assertThat(browser.all("main td[data-label=Name]"))
                .extracting(WebElement::getText)
                .doesNotContain(group.name());
    }

    private static WorkGroup newGroup(String options) {
        return WorkGroup.create(client, client.newTopic(1), options);
    }

    private static void sendLines(String topic, String query, String line, int count) {
        client.send(
                        "POST",
                        topic + "/events?split=lines" + query,
                        (line + "\n").repeat(count),
                        "Content-Type",
                        "text/plain")
                .expect(201);
    }

    /** The group must have no ready jobs. */
    private static void addDeadLetters(WorkGroup group, String task, int count) {
        sendLines(group.topic(), "&key=customer-4711&task=" + task, "{\"invoice\": 7}", count);
        Reply claim = group.claim("wait=10s&max_messages=" + count);
        assertThat(WorkGroup.offsets(claim)).hasSize(count);
        group.say(claim, "release", "{'outcome': 'reject', 'reason': '" + REASON + "'}")
                .expect(200);
    }

    private static String boardOf(WorkGroup group) {
        return group.topic().replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name();
    }

    private static void openJob(WorkGroup group, int offset) {
        browser.page(boardOf(group) + "/jobs/0/" + offset);
    }

    private static String way() {
        return browser.find(".way").getText();
    }

    private static void search(String text) {
        browser.type("job-id", text + Keys.ENTER);
    }

    /** Presses "Download", and returns the file's name. Its content is left in {@code window.saved}. */
    private static String download() {
        browser.run("window.savedAs = null; URL.createObjectURL = (blob) => { window.saved = blob; };"
                + " HTMLAnchorElement.prototype.click = function () { window.savedAs = this.download; };");
        browser.button("Download");
        browser.awaitTrue("return window.savedAs !== null");
        return (String) browser.run("return window.savedAs");
    }

    private static void look(String name) {
        pictures(name);
        new Axe(browser).requireNoSeriousFault(name);
    }

    /** Checks that the page fits a phone, and leaves a picture of it there and on a desktop. */
    private static void pictures(String name) {
        browser.window(390, 1100);
        browser.awaitTrue("return innerWidth === 390 && document.documentElement.scrollWidth <= 390");
        browser.screenshot("board-" + name + "-390");
        browser.window(1280, 900);
        browser.screenshot("board-" + name + "-1280");
    }
}
