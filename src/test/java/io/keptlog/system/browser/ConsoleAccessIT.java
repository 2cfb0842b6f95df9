// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.WebElement;

/** Who gets into the console, as whom, and for how long. */
class ConsoleAccessIT extends ConsoleFixture {
    @Test
    void theTokenIsKeptForTheTabAndRevokedWhenSomebodyLogsOut() {
        logIn();
        String token = (String) browser.run("return JSON.parse(sessionStorage.getItem('keptlog.session')).token");
        assertThat(browser.run("return Object.keys(localStorage).length")).isEqualTo(0L);
        assertThat(browser.hasCookies()).isFalse();
        browser.reload();
        browser.find("h1", "Overview");
        client.as("Bearer " + token).get("/streams").expect(200);
        browser.click("button[aria-label='Log out']");
        browser.awaitText(".reason", "You are logged out.");
        client.as("Bearer " + token).get("/streams").expect(401);
        logIn();
        browser.run("const s = JSON.parse(sessionStorage.getItem('keptlog.session')); s.token = 'stale.to.ken';"
                + " sessionStorage.setItem('keptlog.session', JSON.stringify(s))");
        browser.reload();
        browser.awaitText(".reason", "Your session has expired.");
    }

    @Test
    void aUserIsMadeGivenPermissionsDeactivatedAndDeleted() {
        logIn();
        browser.click("nav[aria-label=Main] a", "Users");
        browser.find("h1", "Users");
        browser.button("Create user");
        browser.type("username", "reader");
        browser.typeNewPassword("password", "first password");
        browser.click("dialog input[name='may.read_streams']");
        browser.button("dialog", "Create");
        browser.find("h1", "reader");
        browser.awaitText(".facts", "read streams");
        var own = client.as("reader", "first password");
        own.get("/streams").expect(200);
        own.get("/users").expect(403);
        browser.click("input[name='may.read_users']");
        browser.button("Save permissions");
        browser.awaitText(".facts", "read users, read streams");
        own.get("/users").expect(200);
        browser.click("input[name='may.manage_jobs']");
        browser.button("Save permissions");
        browser.awaitText(".facts", "read streams, manage jobs");
        client.get("/users/reader").has("/permissions/global/manage_jobs", true);
        browser.button("Reset password");
        browser.typeNewPassword("next", "second password");
        browser.button("dialog", "Reset");
        browser.awaitGone("dialog");
        own.get("/users").expect(401);
        browser.button("Deactivate");
        browser.button("dialog", "Deactivate");
        browser.awaitText(".facts", "inactive");
        browser.button("Delete");
        browser.type("confirm", "reader");
        browser.button("dialog", "Delete");
        browser.find("h1", "Users");
        client.get("/users/reader").expect(404);
    }

    @Test
    void whatTheServerRefusesForTheFirstUserIsNotOffered() {
        logIn();
        browser.page("/users/0");
        browser.find("h1", Client.USERNAME);
        browser.awaitText("main", "The first user always has every permission");
        assertThat(browser.all("main button").stream().map(WebElement::getText))
                .contains("Change password")
                .doesNotContain("Delete", "Deactivate", "Save permissions");
    }

    @Test
    void aTokenIsShownOnceWorksAndIsDeleted() {
        logIn();
        browser.page("/tokens");
        browser.button("Create token");
        browser.type("name", "pipeline");
        browser.choose("days", "30");
        browser.button("dialog", "Create");
        String token = browser.find("dialog [data-name=token]").getText();
        client.as("Bearer " + token).get("/streams").expect(200);
        browser.button("dialog", "Copy");
        browser.find("dialog .notice");
        browser.button("dialog", "Done");
        browser.awaitGone("dialog");
        browser.awaitTrue("return document.activeElement !== document.body");
        browser.awaitText("table", "pipeline");
        assertThat((String) browser.run("return document.body.textContent")).doesNotContain(token);
        browser.click("button[aria-label='Delete: pipeline']");
        browser.type("confirm", "pipeline");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No tokens");
        client.as("Bearer " + token).get("/streams").expect(401);
    }

    @Test
    void aQueuesUrlAndAKeyFromTheConsoleAreAllThatAnSqsClientNeeds() {
        String topic = topicWith("queued", 0);
        client.post(topic + "/consumer-groups", "{'name': 'mail', 'options': {'queue': 'mails'}}")
                .expect(200, 201);
        logIn();
        browser.page("/groups/queued/queued/mail");
        String url = browser.find("[data-name=queue-url]").getText();
        browser.click("main a", "Your access keys");
        browser.button("Create access key");
        browser.type("name", "web");
        browser.type("stream", "queued");
        browser.button("dialog", "Create");
        List<String> values = browser.find("dialog [data-name=variables]")
                .getText()
                .lines()
                .map(line -> line.substring(line.indexOf('=') + 1))
                .toList();
        browser.awaitText("dialog [data-name=variables]", "AWS_ENDPOINT_URL_SNS=" + values.get(2));
        var sqs = new SqsClient(values.get(2), client.as(null), "web", values.get(0), values.get(1), "");
        sqs.call("GetQueueUrl", "{'QueueName': 'mails'}").expect(200).has("/QueueUrl", url);
        browser.button("dialog", "Done");
        browser.awaitGone("dialog");
        browser.awaitText("table", values.get(0));
        assertThat((String) browser.run("return document.body.textContent")).doesNotContain(values.get(1));
        browser.click("button[aria-label='Delete: web']");
        browser.type("confirm", "web");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No access keys");
        sqs.call("ListQueues", "{}").expect(403);
    }

    @Test
    void aQueueIsCreatedListedAndDeleted() {
        client.createStream("post");
        client.post("/streams/post/topics", Client.topicJson("plain", 1)).expect(200);
        client.post("/streams/post/queues", "{'name': 'dead', 'topic': 'plain'}")
                .expect(200);
        logIn();
        browser.page("/streams/post");
        browser.button("Create queue");
        browser.type("name", "letters");
        browser.choose("dead_letter_queue", "dead");
        browser.button("dialog", "Create");
        browser.awaitText("[data-name=queue-url]", "/letters");
        client.get("/streams/post/queues/letters").has("/dead_letter_queue", "dead");
        browser.page("/streams/post");
        browser.screenshot("queues");
        browser.click("main a[href^='#/groups/']", "letters");
        browser.button("Delete queue");
        browser.type("confirm", "letters");
        browser.button("dialog", "Delete");
        browser.find("h1", "post");
        client.get("/streams/post/topics/letters").expect(404);
    }

    @Test
    void anAdministratorRevokesAUsersKeyAndMakesThemAToken() {
        client.createStream("leaky");
        String web = client.newUser("{'global': {'send_messages': true}}");
        client.post("/users/" + web + "/access-keys", "{'stream': 'leaky', 'name': 'leaked'}")
                .expect(200);
        logIn();
        browser.page("/users/" + web);
        browser.click("main a", "Access keys");
        browser.click("button[aria-label='Delete: leaked']");
        browser.type("confirm", "leaked");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No access keys");
        browser.click("main a", "Tokens");
        browser.button("Create token");
        browser.type("name", "deploy");
        browser.button("dialog", "Create");
        client.as("Bearer " + browser.find("dialog [data-name=token]").getText())
                .get("/users/me")
                .has("/username", web);
    }

    @Test
    void aUserWithoutPermissionsIsToldSoAndStillHasTokens() {
        logInWith("lowly", "{'global': {}}");
        browser.awaitText("main", "Ask an administrator");
        assertThat(texts("nav[aria-label=Main] a")).isEmpty();
        browser.page("/users");
        browser.find("h1", "Permission denied");
        browser.click("a.who");
        browser.awaitText("main", "No tokens");
        browser.click("main a", "Your password and permissions");
        browser.find("main button", "Change password");
    }

    @Test
    void aReadOnlyUserIsOfferedNoChanges() {
        String topic = topicWith("read-only", 1);
        logInWith("auditor", "{'global': {'read_streams': true, 'read_users': true}}");
        browser.find("h1", "Streams");
        assertThat(texts("nav[aria-label=Main] a")).containsExactly("Streams", "Queues", "Users");
        for (String page : List.of(
                "/streams",
                topic.replaceAll("/topics.*", ""),
                topic + "/durability",
                topic + "/settings",
                "/users",
                "/users/0")) {
            browser.page(page);
            assertThat(texts("main [role=alert]")).as(page).isEmpty();
            assertThat(texts("main button")).as(page).isEmpty();
        }
        browser.page("/users/auditor");
        assertThat(texts("main button")).containsExactly("Change password");
        browser.page(topic);
        assertThat(texts(".tabs a")).containsExactly("Messages", "Consumers", "Durability", "Settings");
        browser.openMessages();
        browser.awaitText(".message-body", "Download");
        assertThat(texts(".message-body a")).isEmpty();
        browser.page(topic + "/produce");
        browser.find("h1", "Permission denied");
    }

    @Test
    void aPermissionForOneTopicAppliesToThatTopicAlone() {
        String topic = topicWith("managed", 0);
        String[] path = topic.split("/");
        client.createTopic("managed", "other", 1, "replicated");
        logInWith(
                "owner",
                "{'global': {}, 'streams': {'%s': {'read_stream': true, 'topics': {'%s': {'manage_topic': true}}}}}"
                        .formatted(path[2], path[4]));
        browser.find("h1", "Streams");
        browser.page(topic + "/settings");
        assertThat(texts("main button")).contains("Edit", "Delete topic");
        assertThat(texts(".tabs a")).contains("Produce");
        for (String page : List.of("/streams/managed", "/streams/managed/topics/other/settings")) {
            browser.page(page);
            assertThat(texts("main button")).as(page).isEmpty();
        }
    }

    @Test
    void aManagerOfUsersIsOfferedOnlyThePermissionsThatTheyHave() {
        client.post(
                        "/users",
                        "{'username': 'stronger', 'password': 'a password', 'permissions': {'global': {'send_messages': true}}}")
                .expect(200);
        logInWith("manager", "{'global': {'manage_users': true}}");
        browser.find("nav[aria-label=Main] a", "Users");
        browser.page("/users/stronger");
        assertThat(texts("main button")).isEmpty();
        browser.page("/users");
        browser.button("Create user");
        browser.find("dialog input[name='may.read_users']");
        assertThat(browser.all("dialog input[name^='may.']")).hasSize(2);
    }

    @Test
    void permissionsAndClosedReportsNameTheStreamsAndTopicsThatStillExist() {
        String[] path = topicWith("named", 0).split("/");
        long gone =
                client.createTopic("named", "gone", 1, "replicated").path("id").asLong();
        client.post(
                        "/users",
                        "{'username': 'placed', 'password': 'a password', 'permissions': {'global': {}, 'streams': {'%s':"
                                + " {'read_stream': true, 'topics': {'%s': {'read_topic': true}, '%s': {'send_messages': true}}}}}}",
                        path[2],
                        path[4],
                        gone)
                .expect(200);
        client.delete("/streams/named/topics/gone").expect(204);
        logIn();
        browser.page("/users/placed");
        assertThat(browser.find(".facts").getText())
                .contains("stream named: read stream", "named/named: read topic", "stream named, topic ID " + gone);
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => url.pathname !== '/recovery' ? real(url, options)
                    : Response.json((await (await real(url, options)).json()).map((r) => ({...r, open: false, resolved: r.time})));
                """);
        browser.find("nav[aria-label=Main] a", "Recovery").click();
        browser.awaitText(".report", "resolved");
        assertThat(browser.find("main").getText()).contains("seeded/torn, partition 0");
    }

    private static void logInWith(String username, String permissions) {
        client.post(
                        "/users",
                        "{'username': '%s', 'password': 'a password', 'permissions': " + permissions + "}",
                        username)
                .expect(200);
        browser.logIn(username, "a password");
    }

    private static List<String> texts(String css) {
        return browser.all(css).stream()
                .filter(WebElement::isDisplayed)
                .map(WebElement::getText)
                .toList();
    }

    @Test
    void aUserWhoMaySeeOneTopicFindsIt() {
        String[] path = topicWith("only-this", 1).split("/");
        client.post(
                        "/users",
                        "{'username': 'narrow', 'password': 'a password', 'permissions': {'global': {}, 'streams':"
                                + " {'%s': {'topics': {'%s': {'read_topic': true, 'poll_messages': true}}}}}}",
                        path[2],
                        path[4])
                .expect(200);
        browser.logIn("narrow", "a password");
        browser.click("main a", "only-this");
        browser.awaitText("table", "message 0");
    }

    @Test
    void aUserWhoMayOnlySendIsToldWhyThereIsNothingToSee() {
        String[] path = topicWith("send-only", 0).split("/");
        logInWith(
                "sender",
                "{'global': {}, 'streams': {'%s': {'topics': {'%s': {'send_messages': true}}}}}"
                        .formatted(path[2], path[4]));
        browser.awaitText("main", "send messages. To open a topic here");
        assertThat(texts("main [role=alert]")).isEmpty();
        browser.click("main a", "Your access tokens");
        browser.awaitText("main", "No tokens");
    }

    @Test
    void aLoginWithATokenShowsTheUsersName() {
        String token = client.post("/personal-access-tokens", "{'name': 'named', 'expiry': 0}")
                .text("/token");
        browser.openAsAStranger();
        browser.click("summary", "Use a personal access token instead");
        browser.type("token", token);
        browser.button("Log in with token");

        browser.awaitText("a.who", Client.USERNAME);
        client.delete("/personal-access-tokens/named").expect(204);
    }
}
