// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.LoginThrottle;
import io.keptlog.system.harness.Client;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.Keys;

/** Spaces at the ends of names, and the words of errors. */
class ConsoleWordsIT extends ConsoleFixture {
    @Test
    void typedNamesLoseTheSpacesAtTheirEnds() {
        String name = Client.freshName("padded");
        logIn();
        browser.page("/streams");
        browser.button("Create stream");
        browser.type("name", "   ");
        browser.button("dialog", "Create");
        browser.awaitText("dialog [role=alert]", "Name: ");
        browser.type("name", " " + name + " " + Keys.ENTER);
        browser.find("h1", name);

        browser.button("Create topic");
        browser.type("name", " first ");
        browser.button("dialog", "Create");
        browser.find("h1", "first");
        browser.click(".tabs a", "Settings");
        browser.button("Edit");
        browser.type("name", "second ");
        browser.button("dialog", "Save");
        browser.find("h1", "second");
        client.get("/streams/" + name).has("/topics/0/name", "second");

        browser.page("/users");
        browser.button("Create user");
        browser.type("username", name + " ");
        browser.typeNewPassword("password", " a word ");
        browser.button("dialog", "Create");
        browser.find("h1", name);
        client.as(name, " a word ").get("/users/me").has("/username", name);
    }

    @Test
    void aProducedKeyKeepsItsSpaces() {
        String topic = client.newTopic(1);
        logIn();
        browser.page(topic + "/produce");
        browser.type("payload", " text ");
        browser.choose("kind", "messages_key");
        browser.type("key", " key ");
        browser.button("Send");
        browser.awaitText("main", "Show the message");

        client.get(topic + "/events").has("/events/0/key", " key ");
    }

    @Test
    void existingNamesShowTheirSpacesAndCanBeDeleted() {
        String name = Client.freshName("support");
        client.createStream(name);
        client.createStream(name + " ");
        client.post(
                        "/users",
                        "{'username': ' %s', 'password': 'a word', 'permissions': {'global': {'manage_streams': true}}}",
                        name)
                .expect(200);
        client.as(" " + name, "a word")
                .post("/personal-access-tokens", "{'name': 'token ', 'expiry': 0}")
                .expect(200);
        browser.logIn(" " + name, "a word");

        browser.click("main a", name + "␣");
        browser.find("h1", name + "␣");
        browser.button(".actions", "Delete");
        browser.find("dialog label strong", name + "␣");
        browser.screenshot("spaces-1280");
        browser.type("confirm", name);
        browser.button("dialog", "Delete");
        browser.find("h1", "Streams");
        client.get("/streams/" + name + "%20").expect(404);
        client.get("/streams/" + name).expect(200);

        browser.page("/tokens");
        browser.find("td span", "token␣");
        browser.button("td", "Delete");
        browser.type("confirm", "token␣");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No tokens");
    }

    @Test
    void errorsNameTheFieldsOfTheForm() {
        String topic = client.newTopic(1);
        logIn();
        browser.page("/users");
        browser.button("Create user");
        browser.type("username", "nobody");
        browser.button("dialog", "Create");
        browser.awaitText("dialog [role=alert]", "Enter a password");

        browser.page(topic + "/produce");
        browser.type("payload", "one");
        browser.type("deliver_after", "friday");
        browser.button("Send");
        assertThat(browser.find("[role=alert]").getText())
                .contains("“Deliver later”")
                .doesNotContain("deliver_after");
        browser.window(390, 900);
        browser.screenshot("labelled-error-390");
    }

    @Test
    void aQuotedValueIsNotTakenForAField() {
        String stream = client.newStream();
        client.post(stream + "/topics", Client.topicJson("name", 1)).expect(200);
        logIn();
        browser.page(stream);
        browser.button("Create topic");
        browser.type("name", "name");
        browser.button("dialog", "Create");

        assertThat(browser.find("dialog [role=alert]").getText()).contains("'name'", "Field: Name");
    }

    @Test
    void aThrottledLoginSaysHowLongToWait() {
        String name = Client.freshName("forgetful");
        for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_MAX; i++) {
            client.post("/users/login", "{'username': '%s', 'password': 'wrong'}", name)
                    .expect(400, 401);
        }

        browser.logIn(name, "wrong");

        assertThat(browser.find("[role=alert]").getText())
                .containsPattern("Try again in \\d+ (s|min)")
                .doesNotContain("header");
    }

    @Test
    void aProxysErrorPageBecomesASentence() {
        browser.run("window.fetch = async () => new Response('<h1>Bad Gateway</h1>', {status: 502})");

        browser.logIn("anybody", "a word");

        browser.awaitText("[role=alert]", "The server is not answering properly.");
    }

    @Test
    void aFormThatCannotBeLoadedSaysSoAndOpensOnceTheServerAnswers() {
        String stream = client.newStream();
        logIn();
        browser.page(stream);
        browser.find("button", "Create topic");
        browser.run("window.real = window.fetch; window.fetch = () => Promise.reject(new TypeError('lost'))");
        browser.button("Create topic");
        browser.awaitText("#notices", "be reached");

        browser.run("window.fetch = window.real");
        browser.button("Create topic");
        browser.find("dialog h2", "Create a topic");
    }
}
