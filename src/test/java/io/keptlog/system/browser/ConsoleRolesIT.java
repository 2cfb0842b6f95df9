// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.WebElement;

/** An administrator gives users roles on single queues and streams, and resets their passwords. */
class ConsoleRolesIT extends ConsoleFixture {
    /** What each role allows, in the words of {@link #allowed}. */
    private static final Map<String, String> ROLES = Map.of(
            "viewer", "count list",
            "sender", "send",
            "worker", "list work cancel",
            "sender_and_worker", "send list work cancel",
            "support", "count list retry cancel pause",
            "manager", "send count list work retry cancel pause configure");

    private String stream;
    private String streamId;
    private String streamName;
    private WorkGroup mails;
    private WorkGroup payroll;

    @BeforeEach
    void twoQueues() {
        stream = client.newStream();
        streamId = stream.replace("/streams/", "");
        streamName = client.get(stream).text("/name");
        mails = queue("mails");
        payroll = queue("payroll");
    }

    private WorkGroup queue(String name) {
        Reply made = client.post(stream + "/queues", "{'name': '%s'}", name).expect(200);
        return new WorkGroup(client, stream + "/topics/" + made.number("/topic_id"), name);
    }

    private static String placeOf(WorkGroup queue) {
        return queue.topic().replace("/streams/", "").replace("/topics", "");
    }

    /** Does each kind of work on real jobs, and names the kinds that have succeeded. All others must have got 403. */
    private static String allowed(Client user, WorkGroup queue) {
        WorkGroup own = queue.as(user);
        var calls = new LinkedHashMap<String, Supplier<Reply>>();
        calls.put("send", () -> user.send("POST", queue.topic() + "/events", "a job"));
        calls.put("count", () -> user.get(queue.path()));
        calls.put("list", () -> user.get(queue.path() + "/jobs?state=ready"));
        calls.put("work", () -> {
            queue.fill("job");
            Reply claim = own.claim("");
            return claim.status() == 403 ? claim : own.say(claim, "ack", "{}");
        });
        calls.put("retry", () -> {
            queue.fill(Client.freshName("key")).rejectNext();
            return own.post("/jobs/retry", "{'state': 'dead'}");
        });
        calls.put("cancel", () -> {
            long offset = client.send("POST", queue.topic() + "/events", "a job")
                    .expect(201)
                    .number("/confirmations/0/base_offset");
            return own.post("/jobs/0/" + offset + "/cancel", "");
        });
        calls.put("pause", () -> own.set("'paused': false"));
        calls.put("configure", () -> own.set("'lease': '1m'"));
        var done = new ArrayList<String>();
        calls.forEach((name, call) -> {
            if (call.get().expect(200, 201, 204, 403).status() != 403) {
                done.add(name);
            }
        });
        return String.join(" ", done);
    }

    private void addRow(int row, String place, String role) {
        browser.button("Add a stream or queue");
        browser.choose("grant." + row + ".stream", streamId);
        browser.choose("grant." + row + ".place", place);
        browser.choose("grant." + row + ".role", role);
    }

    private static void save() {
        browser.run(
                "window.saved = false; document.addEventListener('keptlog:page', () => { window.saved = true; }, {once: true})");
        browser.button("Save permissions");
        browser.awaitTrue("return window.saved");
    }

    private static List<String> options(String name) {
        return browser.all("select[name='" + name + "'] option").stream()
                .map(WebElement::getText)
                .toList();
    }

    private static void look(String name) {
        new Browser.Axe(browser).requireNoSeriousFault(name);
        browser.screenshot("wide-" + name);
        browser.window(390, 1500);
        browser.screenshot("narrow-" + name);
        assertThat(browser.run("return document.documentElement.scrollWidth <= innerWidth"))
                .isEqualTo(true);
        browser.window(1280, 900);
    }

    @Test
    void eachRoleOnAQueueAllowsItsWorkThereAndNothingElse() {
        String name = Client.freshName("user");
        logIn();
        browser.page("/users");
        browser.button("Create user");
        browser.type("username", name);
        browser.typeNewPassword("password", "a word");
        addRow(1, placeOf(mails), "worker");
        assertThat(options("grant.1.place"))
                .containsExactly("Choose…", "The whole stream", "Queue mails", "Queue payroll");
        assertThat(options("grant.1.role")).hasSize(ROLES.size() + 1);
        browser.click("dialog summary", "What the roles allow");
        look("create-user");
        browser.button("dialog", "Create");
        browser.find("h1", name);
        Client user = client.login(name, "a word");
        assertThat(allowed(user, mails)).isEqualTo(ROLES.get("worker"));

        ROLES.forEach((role, work) -> {
            browser.choose("grant.1.role", role);
            save();
            assertThat(allowed(user, mails)).as(role).isEqualTo(work);
            assertThat(allowed(user, payroll)).as(role).isEmpty();
            // The libraries and SQS clients find a queue by its name.
            user.get("/streams/" + streamName + "/queues/mails").expect(200);
            user.get("/streams/" + streamName + "/queues/payroll").expect(403);
            user.get(stream).expect(403);
        });

        browser.button("form", "Remove");
        save();
        assertThat(allowed(user, mails)).isEmpty();
    }

    @Test
    void eachRoleOnAStreamAllowsItsWorkOnAllQueuesOfThatStream() {
        WorkGroup elsewhere = WorkGroup.create(client, client.newTopic(1), "");
        String name = client.newUser("null");
        Client user = client.login(name, "a word");
        logIn();
        browser.page("/users/" + name);
        addRow(1, streamId, "viewer");
        save();

        ROLES.forEach((role, work) -> {
            browser.choose("grant.1.role", role);
            save();
            assertThat(allowed(user, payroll)).as(role).isEqualTo(work);
            assertThat(allowed(user, elsewhere)).as(role).isEmpty();
        });
    }

    @Test
    void permissionsThatAreNoRoleStayAndAQueueGetsOnlyOneRow() {
        String name = client.newUser(
                "{'global': {}, 'streams': {'" + streamId + "': {'read_topics': true, 'send_messages': true}}}");
        logIn();
        browser.page("/users/" + name);
        assertThat(options("grant.1.role")).startsWith("Custom: read topics, send messages");
        addRow(2, placeOf(mails), "worker");
        addRow(3, placeOf(mails), "manager");
        browser.button("Save permissions");
        browser.awaitText("form [role=alert]", "Queue mails” has two rows");
        look("user");

        browser.click(".role-rows .row:last-child button");
        save();

        Client user = client.login(name, "a word");
        assertThat(allowed(user, mails)).isEqualTo("send count list work cancel");
        assertThat(allowed(user, payroll)).isEqualTo("send count list");
    }

    @Test
    void theFormNamesTheOtherGroupsOfAQueuesTopic() {
        client.post(mails.topic() + "/consumer-groups", "{'name': 'audit'}").expect(200);
        logIn();
        browser.page("/users/" + client.newUser("null"));

        addRow(1, placeOf(mails), "worker");
        browser.awaitText(".covered", "every queue and group of the topic: mails, audit.");
        save();
        browser.awaitText(".covered", "every queue and group of the topic: mails, audit.");
        look("covered-groups");
    }

    @Test
    void aViewerIsNotOfferedToMoveTheOffsetOfAConsumer() {
        mails.fill("job");
        client.put(mails.topic() + "/consumer-offsets", "{'consumer_id': 'billing', 'offset': 0}")
                .expect(204);
        browser.logIn(client.newUser("{'global': {'read_streams': true}}"), "a word");
        browser.find("h1", "Streams");

        browser.page(mails.topic() + "/consumers");

        browser.awaitText(".row-actions", "Next messages");
        browser.awaitTrue("return document.querySelector('.row-actions button') === null");
    }

    @Test
    void anAdministratorIsOfferedOnlyTheQueuesAndRolesThatTheyHave() {
        String[] ids = placeOf(mails).split("/");
        String name = client.newUser("null");
        browser.logIn(
                client.newUser(
                        "{'global': {'manage_users': true}, 'streams': {'%s': {'topics': {'%s': {'read_topic': true, 'send_messages': true}}}}}"
                                .formatted(ids[0], ids[1])),
                "a word");
        browser.find("h1", "Streams");
        browser.page("/users/" + name);

        addRow(1, placeOf(mails), "sender");

        assertThat(options("grant.1.stream")).containsExactly("Choose…", streamName);
        assertThat(options("grant.1.place")).containsExactly("Choose…", "Queue mails");
        assertThat(options("grant.1.role")).containsExactly("Choose…", "Viewer", "Sender");
        save();
        assertThat(allowed(client.login(name, "a word"), mails)).isEqualTo("send");
    }

    @Test
    void aUserWithOneQueueSeesTheNameOfItsStreamAndNoOtherQueue() {
        String[] ids = placeOf(mails).split("/");
        String name = client.newUser(
                "{'global': {}, 'streams': {'%s': {'topics': {'%s': {'read_topic': true, 'manage_jobs': true}}}}}"
                        .formatted(ids[0], ids[1]));
        mails.fill("ann");
        browser.logIn(name, "a word");
        browser.awaitText("table", "Topic in stream " + streamName);

        browser.click("nav[aria-label=Main] a", "Queues");
        browser.find("h1", "Queues");
        assertThat(browser.find("table").getText())
                .contains("mails", streamName)
                .doesNotContain("payroll");
        assertThat(browser.all("main a[href='#" + stream + "']")).isEmpty();
        browser.click("main a", "mails");
        browser.awaitText(".note", "In the stream " + streamName);
        assertThat(browser.all("main [role=alert]")).isEmpty();
        look("own-queue");
        browser.page("/groups/" + placeOf(mails) + "/mails/jobs/0/0");
        browser.awaitText("main", "in " + streamName);
        browser.page(mails.topic());
        browser.awaitText(".crumbs", streamName);
        browser.page("/users/" + name);
        browser.awaitText(".facts", streamName + "/mails: read topic, manage jobs");
    }

    @Test
    void anAdministratorResetsThePasswordOfOthersButNotTheirOwn() {
        String name = client.newUser("null");
        Client session = client.login(name, "a word");
        String manager = client.newUser("{'global': {'manage_users': true}}");
        browser.logIn(manager, "a word");
        browser.find("nav[aria-label=Main] a", "Users");
        browser.page("/users/" + name);

        browser.button("Reset password");
        browser.typeNewPassword("next", "a new word");
        look("reset-password");
        browser.button("dialog", "Reset");

        browser.awaitGone("dialog");
        session.get("/users/me").expect(401);
        client.as(name, "a new word").get("/users/me").expect(200);

        browser.page("/users/" + manager);
        assertThat(browser.all("main button").stream().map(WebElement::getText)).doesNotContain("Reset password");
        browser.button("Change password");
        browser.type("current", "not it");
        browser.typeNewPassword("next", "second password");
        browser.button("dialog", "Change");
        browser.awaitText("dialog [role=alert]", "password is wrong");
        browser.type("current", "a word");
        browser.button("dialog", "Change");
        browser.awaitGone("dialog");
        client.as(manager, "second password").get("/users/me").expect(200);
    }
}
