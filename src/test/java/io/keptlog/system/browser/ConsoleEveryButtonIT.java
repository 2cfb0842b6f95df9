// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.openqa.selenium.WebElement;

/**
 * Presses every button that writes with a double click, and once more while the server has not answered. Each must send one request, and
 * each button on the way must open one dialog. The last step fails if the console has a writing call that no button here has reached.
 */
class ConsoleEveryButtonIT extends ConsoleFixture {
    private Network network;

    @TestFactory
    List<DynamicTest> everyButtonActsOnce() {
        var calls = new WritingCalls(browser);
        browser.find("form[aria-label='Log in']");
        network = new Network(browser);
        return List.of(
                dynamicTest("logins", this::logins),
                dynamicTest("streams and topics", this::streamsAndTopics),
                dynamicTest("messages and offsets", this::messagesAndOffsets),
                dynamicTest("inboxes", this::inboxes),
                dynamicTest("schedules", this::schedules),
                dynamicTest("queues and SNS topics", this::queuesAndSnsTopics),
                dynamicTest("a group", this::group),
                dynamicTest("one job", this::oneJob),
                dynamicTest("many jobs", this::manyJobs),
                dynamicTest("dead letters", this::deadLetters),
                dynamicTest("users", this::users),
                dynamicTest("tokens and access keys", this::tokensAndAccessKeys),
                dynamicTest("recovery reports", this::recoveryReports),
                dynamicTest(
                        "no write is left out",
                        () -> assertThat(calls.notReached()).isEmpty()));
    }

    private void logins() {
        String name = client.newUser("{'global': {}}");
        Reply token = client.as(name, "a word").post("/personal-access-tokens", "{'name': 'login', 'expiry': 0}");
        browser.click("summary");
        browser.type("token", token.text("/token"));
        write("main", "Log in with token", "POST /personal-access-tokens/login");
        browser.click("a.who");
        browser.click("main a", "Your password and permissions");
        open("main", "Change password");
        browser.type("current", "a word");
        browser.typeNewPassword("next", "another word");
        confirm("Change", "PUT /users/\\d+/password");
        write("header", "Log out", "DELETE /users/logout");

        browser.type("username", Client.USERNAME);
        browser.type("password", Client.PASSWORD);
        write("main", "Log in", "POST /users/login");
        browser.find("h1", "Overview");
    }

    private void streamsAndTopics() {
        String name = Client.freshName("twice");
        browser.page("/streams");
        create("Create stream", name, "POST /streams");
        create("Create topic", "first", "POST .*/topics");
        browser.find("h1", "first");
        String topic = Client.topic(name, "first");
        long partitions = client.get(topic).number("/partitions_count");
        client.produce(topic, 0, "one");

        browser.page(topic + "/durability");
        write("td", "Sync now", "POST .*/flush");
        browser.page(topic + "/settings");
        ask("main", "Add partitions", "Add", "POST .*/partitions");
        client.get(topic).has("/partitions_count", partitions + 1);
        browser.page(topic + "/settings");
        open("main", "Edit");
        browser.type("message_expiry", "7 days");
        open("dialog", "Save");
        browser.find("dialog h2", "Lower the retention");
        confirm("Save", "PUT .*/topics/\\d+");
        browser.page(topic + "/settings");
        ask("main", "Purge messages", "Purge", "DELETE .*/purge");
        browser.page(topic + "/settings");
        ask("main", "Delete topic", "Delete", "DELETE .*/topics/\\d+");
        browser.find("h1", name);
        ask("main", "Purge", "Purge", "DELETE /streams/\\d+/purge");
        browser.page("/streams/" + name);
        ask("main", "Delete", "Delete", "DELETE /streams/\\d+");
        browser.find("h1", "Streams");
    }

    private void messagesAndOffsets() {
        String topic = client.newTopic(1);
        client.produce(topic, 0, "one", "two");
        browser.page(topic + "/produce");
        browser.type("payload", "three");
        write("main", "Send", "POST .*/messages");
        client.get(topic).has("/messages_count", 3);

        client.storeOffset(topic, 0, "reader", 2).expect(204);
        browser.page(topic + "/consumers");
        open("td", "Move");
        browser.type("offset", "1");
        open("dialog", "Count the messages");
        confirm("Move", "PUT .*/consumer-offsets");
        browser.page(topic + "/consumers");
        ask("td", "Delete", "Delete", "DELETE .*/consumer-offsets/\\d+");
    }

    private void inboxes() {
        browser.page(client.newTopic(1) + "/inboxes");
        create("Create inbox", "shop", "POST .*/inboxes");
        browser.button("dialog", "Done");
        ask("td", "Delete", "Delete", "DELETE .*/inboxes/shop");
    }

    private void schedules() {
        String topic = client.newTopic(1);
        browser.page(topic + "/schedules");
        open("main", "Create schedule");
        browser.type("name", "yearly");
        browser.type("cron", "@yearly");
        browser.type("payload", "go");
        confirm("Create", "PUT .*/yearly");
        write("td", "Run now", "POST .*/run");
        client.get(topic).has("/messages_count", 1);
        write("td", "Pause", "POST .*/pause");
        write("td", "Resume", "POST .*/resume");
        open("td", "Edit");
        browser.type("payload", "stop");
        confirm("Save", "PUT .*/yearly");
        ask("td", "Delete", "Delete", "DELETE .*/yearly");
    }

    private void queuesAndSnsTopics() {
        String stream = client.newStream();
        browser.page(stream);
        create("Create queue", "mails", "POST .*/queues");
        browser.find("h1", "Queue mails");
        browser.page(stream);
        create("Create SNS topic", "news", "POST .*/sns-topics");
        ask("td", "Subscribe a queue", "Subscribe", "PUT .*/subscriptions/mails");
        browser.page(stream);
        open("td", "Publish");
        browser.type("message", "one");
        confirm("Publish", "POST .*/publish");
        client.get(stream + "/topics/mails").has("/messages_count", 1);
        browser.page(stream);
        ask("td", "Unsubscribe", "Unsubscribe", "DELETE .*/subscriptions/mails");
        browser.page(stream);
        ask("td", "Delete", "Delete", "DELETE .*/sns-topics/news");
        browser.page(stream);
        browser.click("a[href^='#/groups/'].strong", "mails");
        ask("main", "Delete queue", "Delete", "DELETE .*/queues/mails");
        browser.awaitGone(".job-table");
    }

    private void group() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "").fill("a", "b");
        group.say(group.claim(""), "ack", "").expect(200);
        browser.page(boardOf(group));
        write(".page-head", "Pause", "PUT .*/consumer-groups/\\d+");
        write(".page-head", "Resume", "PUT .*/consumer-groups/\\d+");
        open("main", "Edit");
        browser.type("max_deliveries", "7");
        confirm("Save", "PUT .*/consumer-groups/\\d+");
        open("main", "Reset");
        open("dialog", "Count the jobs");
        confirm("Reset", "POST .*/reset");
        open("main", "Skip backlog");
        open("dialog", "Count the jobs");
        confirm("Skip", "POST .*/jobs/skip");
    }

    private void oneJob() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "");
        browser.page(boardOf(group));
        open("main", "Send a job");
        browser.type("payload", "a job");
        confirm("Send", "POST .*/events");
        ask(".job-actions", "Send again", "Send", "POST .*/events");
        client.get(group.topic()).has("/messages_count", 2);

        browser.page(boardOf(group) + "/jobs/0/1");
        ask(".job-actions", "Cancel job", "Cancel job", "POST .*/cancel");
        group.rejectNext();
        browser.page(boardOf(group) + "/jobs/0/0");
        write(".job-actions", "Retry", "POST .*/jobs/retry");
        group.rejectNext();
        browser.page(boardOf(group) + "/jobs/0/0");
        ask(".job-actions", "Skip", "Skip", "POST .*/jobs/skip");
        group.fillWith("deliver_after=1h", 1);
        browser.page(boardOf(group) + "/jobs/0/2");
        write(".job-actions", "Run", "POST .*/jobs/retry");
    }

    private void manyJobs() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "").fill("a");
        selectDead(group);
        write("main", "Retry selected", "POST .*/jobs/retry");
        selectDead(group);
        ask("main", "Retry all", "Retry", "POST .*/jobs/retry");
        selectDead(group);
        ask("main", "Skip selected", "Skip", "POST .*/jobs/skip");
        selectDead(group.fill("b"));
        ask("main", "Skip all", "Skip", "POST .*/jobs/skip");
        selectScheduled(group);
        write("main", "Run selected", "POST .*/jobs/retry");
        selectScheduled(group);
        ask("main", "Run all", "Run", "POST .*/jobs/retry");
    }

    private static void selectDead(WorkGroup group) {
        group.rejectNext();
        browser.page(boardOf(group) + "?state=dead");
        browser.click("input[aria-label^='Select all']");
    }

    private static void selectScheduled(WorkGroup group) {
        group.fillWith("deliver_after=1h", 1);
        browser.page(boardOf(group) + "?state=scheduled");
        browser.click("input[aria-label^='Select all']");
    }

    private void deadLetters() {
        int letters = 30;
        String stream = client.newStream();
        client.post(stream + "/queues", "{'name': 'failed'}").expect(200);
        Reply source = client.post(stream + "/queues", "{'name': 'mails', 'options': {'dead_letter_queue': 'failed'}}");
        var group = new WorkGroup(
                client, stream + "/topics/mails", source.expect(200).text("/group/name"));
        for (int i = 0; i < letters; i++) {
            group.fill("key" + i).rejectNext();
        }
        Await.until(
                "all letters to arrive",
                Duration.ofSeconds(30),
                () -> client.get(stream + "/queues/failed").number("/group/ready") == letters);
        browser.page(stream);
        browser.click("a[href^='#/groups/'].strong", "failed");
        open(".dead-letters", "Send back");
        browser.type("messages_per_second", "1");
        confirm("Send back", "POST .*/move-tasks");
        write(".dead-letters", "Cancel sending", "POST .*/cancel");
    }

    private void users() {
        String name = Client.freshName("twice");
        String user = "/users/" + name;
        browser.page("/users");
        open("main", "Create user");
        browser.type("username", name);
        browser.typeNewPassword("password", "a word");
        confirm("Create", "POST /users");
        browser.find("h1", name);
        browser.click("[name='may.read_users']");
        write("main", "Save permissions", "PUT .*/permissions");
        open("main", "Reset password");
        browser.typeNewPassword("next", "another word");
        confirm("Reset", "POST .*/password/reset");
        open("main", "Add identity");
        browser.type("issuer", ISSUER);
        browser.type("claims", "sub=" + name);
        confirm("Add", "PUT .*/identities");
        ask("td", "Remove", "Remove", "PUT .*/identities");
        browser.page(user);
        ask("main", "Deactivate", "Deactivate", "PUT /users/\\d+");
        write("main", "Activate", "PUT /users/\\d+");
        browser.page(user);
        ask("main", "Delete", "Delete", "DELETE /users/\\d+");
        browser.find("h1", "Users");
    }

    private void tokensAndAccessKeys() {
        String user = "/users/" + client.newUser("{'global': {'send_messages': true}}");
        browser.page(user + "/tokens");
        create("Create token", "shop", "POST .*/personal-access-tokens");
        browser.button("dialog", "Done");
        ask("td", "Delete", "Delete", "DELETE .*/personal-access-tokens/shop");

        browser.page(user + "/access-keys");
        open("main", "Create access key");
        browser.type("name", "shop");
        browser.type("stream", "seeded");
        confirm("Create", "POST .*/access-keys");
        browser.button("dialog", "Done");
        ask("td", "Delete", "Delete", "DELETE .*/access-keys/shop");
    }

    /**
     * Other tests need the server's only report as it is. So the page gets it as an open one, with or without a restore, and the request
     * is lost on its way.
     */
    private void recoveryReports() {
        browser.run("""
                const real = window.fetch;
                window.fetch = async (url, options) => url.pathname !== '/recovery' ? real(url, options)
                    : Response.json((await (await real(url, options)).json()).map((report) => ({...report, open: true, restore: window.restore})));
                """);
        for (String restore : List.of("null", "{moment: '2026-12-31T10:00:00Z', commit: 1, partitions: []}")) {
            browser.run("window.restore = " + restore);
            browser.page("/recovery");
            open("main", "Mark as resolved");
            network.loseNextWrite();
            pressRepeatedly("dialog[open]", "Mark as resolved");
            network.awaitWrite();
            assertThat(network.takeWrites()).singleElement().asString().matches("POST .*/resolve lost");
        }
    }

    private static String boardOf(WorkGroup group) {
        return group.topic().replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name();
    }

    private void create(String opener, String name, String request) {
        open("main", opener);
        browser.type("name", name);
        confirm("Create", request);
    }

    private void ask(String within, String opener, String verb, String request) {
        open(within, opener);
        confirm(verb, request);
    }

    private void open(String within, String text) {
        pressRepeatedly(within, text);
        browser.find("dialog[open] form");
        assertThat(network.takeWrites()).as(text).isEmpty();
        assertThat(browser.all("dialog[open]")).as(text).hasSize(1);
    }

    /** Types the name if the dialog asks for one. */
    private void confirm(String verb, String request) {
        browser.find("dialog[open] button", verb);
        if (!browser.all("dialog[open] [name=confirm]").isEmpty()) {
            browser.type("confirm", browser.find("dialog[open] label .verbatim").getText());
        }
        write("dialog[open]", verb, request);
    }

    /** @param request a regular expression for the method and the path */
    private void write(String within, String text, String request) {
        pressRepeatedly(within, text);
        network.awaitWrite();
        assertThat(network.takeWrites()).as(text).singleElement().asString().matches(request + " 20\\d");
    }

    /** No request is answered between the presses. The last one is like a press of Enter, which a dialog in front would take. */
    private void pressRepeatedly(String within, String text) {
        browser.find(within + " button", text);
        network.awaitRest();
        network.slowDuring(() -> {
            WebElement button = browser.find(within + " button", text);
            browser.run("window.pressed = arguments[0]", button);
            Mouse mouse = Mouse.over(browser, button);
            mouse.click();
            mouse.secondClick();
            browser.run(
                    "if (pressed.isConnected && pressed.closest('dialog') === document.querySelector('dialog[open]')) pressed.click()");
        });
    }
}
