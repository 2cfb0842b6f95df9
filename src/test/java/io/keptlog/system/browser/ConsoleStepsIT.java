// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A step acts only on what its user saw, and says what it has done, also after a colleague's step or a lost reply. */
class ConsoleStepsIT extends ConsoleFixture {
    private static final String ALERT = "dialog [role=alert]";
    private static final String IN_DOUBT = "It is not known whether the request succeeded.";
    private static final String OWN_DOING = "Your earlier try has probably succeeded";

    private Network network;
    private String topic;
    private WorkGroup group;

    @BeforeEach
    void aGroup() {
        topic = client.newTopic(1);
        group = WorkGroup.create(client, topic, "'order': 'none', 'lease': '1h'");
        logIn();
        network = new Network(browser);
    }

    private static String boardOf(WorkGroup group) {
        return group.topic().replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name();
    }

    private static String value(Browser browser, String name) {
        return browser.find("[name='" + name + "']").getDomProperty("value");
    }

    /** Types the name that the open dialog asks for, and presses its button. */
    private static void confirm(Browser browser, String verb) {
        browser.type("confirm", browser.find("dialog strong.verbatim").getText());
        browser.button("dialog", verb);
    }

    /** The classes with a cluster or an archive call this too. The topic ends with one message. */
    static void purgeWithALostReply(Browser browser, Client client, String topic, boolean ofTheStream) {
        client.produce(topic, 0, "one", "two", "three");
        browser.page(ofTheStream ? topic.replaceAll("/topics.*", "") : topic + "/settings");
        browser.button(ofTheStream ? "Purge" : "Purge messages");
        new Network(browser).loseNextReply();
        confirm(browser, "Purge");
        browser.awaitText(ALERT, IN_DOUBT);
        client.produce(topic, 0, "newer");

        browser.button("dialog", "Purge");

        browser.awaitText(ALERT, OWN_DOING);
        browser.awaitText("dialog .effects", "This deletes 1 message.");
        assertThat(value(browser, "confirm")).isEmpty();
        assertThat(browser.find(ALERT).getText()).doesNotContain("Nothing was");
        assertThat(client.get(topic + "/messages?partition_id=0&kind=first&count=9")
                        .at("/messages"))
                .hasSize(1);
    }

    /** The class with a cluster calls this too. The job at 0:0 must be dead, and ends as the only ready one. */
    static void skipWhatAColleagueHasRetried(Browser browser, WorkGroup group) {
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button(".job-actions", "Skip");
        browser.find("dialog form");
        group.post("/jobs/retry", "{'jobs': [{'partition_id': 0, 'offset': 0}]}")
                .has("/count", 1);

        browser.button("dialog", "Skip");

        browser.awaitText(".notice.bad", "1 job was left alone, because it is no longer dead.");
        group.user().get(group.path() + "/jobs/0/0").has("/state", "ready");
    }

    @Test
    void skipSparesAJobThatAColleagueHasRetried() {
        group.fill("ada").rejectNext();
        skipWhatAColleagueHasRetried(browser, group);
        browser.screenshotsAtBothWidths("stale-skip");
    }

    @Test
    void cancellingSaysThatTheJobHasBegunMeanwhile() {
        group.fill("ada");
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button("Cancel job");
        browser.awaitText("dialog", "will never run the job");
        group.claim("").expect(200);

        browser.button("dialog", "Cancel job");

        browser.awaitText(".notice.bad", "Its worker may still finish it.");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSecondPurgeAfterALostReplyMustBeConfirmedAnew(boolean ofTheStream) {
        browser.reload();
        purgeWithALostReply(browser, client, topic, ofTheStream);
        browser.screenshotsAtBothWidths("second-purge");

        confirm(browser, "Purge");
        browser.awaitText(".notice", "was purged.");
        client.get(topic).has("/messages_count", 0);
    }

    @Test
    void aPurgeWhoseRequestWasLostCanBeRepeatedAtOnce() {
        group.fill("ada");
        browser.page(topic + "/settings");
        browser.button("Purge messages");
        network.loseNextWrite();
        confirm(browser, "Purge");
        browser.awaitText(ALERT, IN_DOUBT);

        browser.button("dialog", "Purge");

        browser.awaitText(".notice", "The topic was purged.");
    }

    @Test
    void aPurgeThatArrivesAfterAnotherOneDeletesNothing() {
        group.fill("ada");
        browser.page(topic + "/settings");
        browser.button("Purge messages");
        browser.run("""
                const real = window.fetch;
                window.fetch = async (url, options) => {
                  if (options.method === 'DELETE') {
                    const headers = {Authorization: options.headers.Authorization};
                    await real(url, {method: 'DELETE', headers});
                    await real(String(url).replace('/purge', '/events'), {method: 'POST', headers, body: 'newer'});
                  }
                  return real(url, options);
                };
                """);

        confirm(browser, "Purge");

        browser.awaitText(ALERT, "precondition_failed");
        client.get(topic).has("/messages_count", 1);
    }

    @Test
    void aStepWithoutAConditionIsNotRepeatedUnseenAfterALostReply() {
        group.fill("ada").say(group.claim(""), "ack", "").expect(200);
        browser.page(boardOf(group));
        browser.button("Reset");
        browser.button("dialog", "Count the jobs");
        network.loseNextReply();
        confirm(browser, "Reset");
        browser.awaitText(ALERT, IN_DOUBT);
        assertThat(network.takeWrites()).hasSize(1);

        browser.button("dialog", "Reset");

        browser.awaitText(ALERT, "Your earlier try got no reply, and may have succeeded.");
        assertThat(network.takeWrites()).isEmpty();
        confirm(browser, "Reset");
        browser.awaitText(".notice", "The group was reset.");
    }

    @Test
    void aSaveAfterALostReplyDoesNotSayThatNothingWasSaved() {
        group.fill("ada");
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("message_expiry", "3 days");
        browser.button("dialog", "Save");
        network.loseNextReply();
        confirm(browser, "Save");
        browser.awaitText(ALERT, IN_DOUBT);

        browser.button("dialog", "Save");

        browser.awaitText(ALERT, OWN_DOING);
        assertThat(browser.find(ALERT).getText()).doesNotContain("Nothing was saved");
        browser.screenshotsAtBothWidths("second-save");
        browser.button("dialog", "Cancel");
        browser.awaitText(".facts", "3 days");
    }

    @Test
    void aRetryOfAllAfterALostReplyDoesNotSayThatItHasRetriedNone() {
        group.fill("ada", "bob").say(group.claim("max_messages=2"), "release", "{'outcome': 'reject'}");
        browser.page(boardOf(group) + "?state=dead");
        browser.button("Retry all");
        browser.find("dialog form");
        network.loseNextReply();
        browser.button("dialog", "Retry");
        browser.awaitText(ALERT, IN_DOUBT);

        browser.button("dialog", "Retry");

        browser.awaitText(".notice", "Your earlier try has probably changed 2 jobs");
        assertThat(browser.find(".notice").getText()).doesNotContain("0 jobs");
    }

    @Test
    void aCopyKeepsTheOptionsAndTheLineEndsOfItsJob() {
        client.send("POST", topic + "/events?unique=doc-7&expires=2h&deliver_at=" + inAnHour(), "a\r\nb\nc\r\n")
                .expect(201);
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button("Send again");
        browser.type("payload", "a\nnew\nB\nc\n");
        browser.screenshotsAtBothWidths("send-again");
        browser.button("dialog", "Send");
        browser.awaitTrue("return location.hash.includes('/jobs/0/1')");
        browser.page(topic + "/produce?copy=0:0");
        browser.type("payload", "a\nnew\nB\nc\n");
        browser.screenshotsAtBothWidths("produce-a-copy");
        browser.button("Send");
        browser.find("[data-name=offset]", "2");

        JsonNode events = client.get(topic + "/events?from=first").at("/events");
        for (JsonNode copy : List.of(events.get(1), events.get(2))) {
            assertThat(copy.path("text").asString()).isEqualTo("a\r\nnew\nB\nc\r\n");
            assertThat(copy.required("job_options")).isEqualTo(events.at("/0/job_options"));
            assertThat(copy.required("deliver_at")).isEqualTo(events.at("/0/deliver_at"));
        }
    }

    private static Instant inAnHour() {
        return Instant.now().plus(Duration.ofHours(1)).truncatedTo(ChronoUnit.MILLIS);
    }

    @Test
    void sendingAJobOfABatchAgainSaysThatTheNewOneHasNoBatch() {
        group.fillBatch("page", "total");
        browser.page(boardOf(group) + "/jobs/0/1");
        browser.button("Send again");
        browser.awaitText("dialog .reason", "the last job of a batch with 1 other job. The new job has no batch");
        browser.screenshotsAtBothWidths("send-a-last-job-again");

        group.claim("").has("/events/0/key", "page");
        browser.page(boardOf(group) + "/jobs/0/0");
        browser.button("Send again");
        browser.awaitText("dialog .reason", "This job belongs to a batch, but the new job does not.");
    }

    @Test
    void jsonLinesHaveKeysAndLongHeaders() {
        String longValue = "x".repeat(300);
        client.send("POST", topic + "/events?key=ada", "one", "Keptlog-Header-note", longValue)
                .expect(201);
        browser.page(topic);
        browser.find("td.key", "ada");
        browser.run("URL.createObjectURL = (blob) => { window.saved = blob; return '#'; };"
                + " HTMLAnchorElement.prototype.click = () => {}");

        browser.button("JSON lines");

        JsonNode line = JsonMapper.shared().readTree(String.valueOf(browser.await("return saved.text()")));
        assertThat(line.path("key").asString()).isEqualTo("ada");
        assertThat(line.at("/headers/note").asString()).isEqualTo(longValue);
        assertThat(line.path("payload").asString()).isEqualTo("b25l");
    }

    @Test
    void editingWhatCodeDeclaresSaysThatTheNextWorkerUndoesIt() {
        group.post(
                        "/declare",
                        "{'mode': 'start', 'options': {'rate_limit': '10/s'},"
                                + " 'schedules': {'nightly': {'cron': '@yearly', 'payload': '{}'}}}")
                .expect(200);
        browser.page(topic + "/schedules");
        browser.button("td", "Edit");
        browser.awaitText("dialog .reason", "the next worker that starts undoes your change");
        browser.screenshotsAtBothWidths("declared-schedule");

        browser.page(boardOf(group));
        browser.awaitText(".facts", "10/s (from code)");
        browser.button(".card:has(> .facts)", "Edit");
        browser.awaitText("dialog .field:has([name=rate_limit])", "the next worker that starts undoes your change");
        assertThat(browser.all("dialog .reason")).hasSize(1);
        browser.type("rate_limit", "5/s");
        browser.screenshotsAtBothWidths("declared-option");
    }

    /** The class with an outside issuer calls this too. It leaves the question open. */
    static void tryToRemoveOwnManageUsers(Browser browser, Client root, String name) {
        browser.page("/users/" + name);
        browser.click("[name='may.manage_users']");
        browser.button("Save permissions");
        browser.awaitText("dialog", "This removes or lowers “Manage users”.");
        root.get("/users/" + name).has("/permissions/global/manage_users", true);
    }

    @Test
    void anAdministratorIsAskedBeforeLosingTheirOwnPermission() {
        String name = client.newUser("{'global': {'manage_users': true, 'read_servers': true}}");
        browser.openAsAStranger();
        browser.logIn(name, "a word");
        browser.find("h1", "Overview");
        tryToRemoveOwnManageUsers(browser, client, name);
        browser.screenshotsAtBothWidths("own-permissions");

        browser.button("dialog", "Remove");

        browser.awaitText(".notice", "The permissions were saved.");
        client.get("/users/" + name).has("/permissions/global/manage_users", false);
    }

    @Test
    void aNewPasswordIsTypedTwice() {
        String name = client.newUser("{'global': {}}");
        browser.page("/users/" + name);
        browser.button("Reset password");
        browser.type("next", "a new word");
        browser.type("repeat", "a new wrod");
        browser.button("dialog", "Reset");
        browser.awaitText(ALERT, "The two passwords differ.");
        assertThat(network.takeWrites()).isEmpty();
        browser.screenshotsAtBothWidths("two-passwords");

        browser.typeNewPassword("next", "a");
        browser.button("dialog", "Reset");
        browser.awaitText(ALERT, "“New password” must have");

        browser.page("/users");
        browser.button("Create user");
        browser.type("username", "mistyped");
        browser.type("password", "a word");
        browser.button("dialog", "Create");
        browser.awaitText(ALERT, "The two passwords differ.");
        browser.screenshotsAtBothWidths("create-a-user");
    }

    @Test
    void deletingAStreamListsItsAccessKeys() {
        String stream = topic.replaceAll("/topics.*", "");
        String name = client.newUser("{'global': {'send_messages': true}}");
        client.post(
                        "/users/" + name + "/access-keys",
                        "{'name': 'celery', 'stream': '%s'}",
                        client.get(stream).text("/name"))
                .expect(200);
        browser.page(stream);
        browser.button("Delete");
        browser.awaitText("dialog .effects", "1 access key will stop working: celery of " + name + ".");
        browser.screenshotsAtBothWidths("delete-a-stream");
    }

    @Test
    void errorsHaveLabelsAlsoForNestedMembersAndInAConfirmation() {
        browser.page(topic + "/produce");
        browser.type("payload", "one");
        browser.click("summary", "Content type, headers and message ID");
        browser.type("id", "x");
        browser.button("Send");
        assertThat(browser.find("[role=alert]").getText())
                .startsWith("Message ID: Must be")
                .doesNotContain("messages[0]");

        browser.page(boardOf(group));
        browser.button("Edit");
        browser.type("result_expiry", "0s");
        browser.button("dialog", "Save");
        browser.find("dialog h2", "Save the options");
        browser.button("dialog", "Save");
        browser.awaitText(ALERT, "“Keep results for” must be");
    }

    @Test
    void aListKeepsItsPageAfterBackAndAKeyLosesItsSpaces() {
        group.fillWith("key=ada&task=ocr", 26);
        browser.page(boardOf(group) + "?state=ready");
        browser.type("key", "ada ");
        browser.button("Search");
        browser.awaitTrue("return location.hash.endsWith('key=ada')");
        browser.find(".key-everywhere");
        browser.button(".pager", "Next");
        browser.awaitText(".pager", "Page 2");
        browser.click(".side a", "Streams");
        browser.find("h1", "Streams");

        browser.run("history.back()");

        browser.awaitText(".pager", "Page 2");
        browser.awaitText(".board", "0:25");
    }

    @Test
    void anExpiredTokenSaysSo() {
        String name = client.newUser("{'global': {}}");
        String tokens = "/users/" + name + "/personal-access-tokens";
        client.post(tokens, "{'name': 'old', 'expiry': 1}").expect(200);
        client.post(tokens, "{'name': 'lasting', 'expiry': 0}").expect(200);
        browser.page("/users/" + name + "/tokens");
        browser.find("td .pill.bad", "expired");
        assertThat(browser.all("td .pill")).hasSize(1);
        browser.screenshotsAtBothWidths("expired-token");
    }

    @Test
    void hintsSayWhatHoldsOnThisServer() {
        client.put(topic, "{'options': {'idempotency_window': '2h'}}").expect(204);
        browser.page(topic + "/inboxes");
        browser.button("Create inbox");
        browser.awaitText("dialog", "A repeat with the same ID is recognised for 2 hours");
        browser.screenshotsAtBothWidths("create-an-inbox");

        browser.openAsAStranger();
        assertThat(browser.find("main").getText()).doesNotContain("iggy");
        browser.screenshotsAtBothWidths("login");
    }
}
