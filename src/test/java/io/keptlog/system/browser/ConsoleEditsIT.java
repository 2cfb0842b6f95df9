// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import org.junit.jupiter.api.Test;

/** Somebody else changes something while a form is open. Saving the form never undoes that. */
class ConsoleEditsIT extends ConsoleFixture {
    private static final String ALERT = "form [role=alert]";
    private static final String REVOKE_ALL = "{'permissions': {'global': {}}}";

    /** The path of a new user who may read the servers, and send to this topic. */
    private static String senderTo(String topic) {
        String[] ids = topic.split("/");
        return "/users/"
                + client.newUser(
                        "{'global': {'read_servers': true}, 'streams': {'%s': {'topics': {'%s': {'send_messages': true}}}}}"
                                .formatted(ids[2], ids[4]));
    }

    /** Makes a write of somebody else arrive just before the console's next PUT, after the console has read. */
    private static void justBeforeTheWrite(String path, String body) {
        browser.run("""
                const [path, body, authorization] = arguments, real = window.fetch;
                window.fetch = async (url, options) => {
                  if (options.method === 'PUT') {
                    window.fetch = real;
                    await real(path, {method: 'PUT', body, headers: {Authorization: authorization, 'Content-Type': 'application/json'}});
                  }
                  return real(url, options);
                };
                """, path, Client.json(body), Client.basic(Client.USERNAME, Client.PASSWORD));
    }

    private static void tickABoxAndFindOnlyThat(String user) {
        browser.click("input[name='may.read_users']");
        browser.button("Save permissions");
        browser.awaitText(".facts", "read users");
        client.get(user)
                .has("/permissions/global/read_users", true)
                .has("/permissions/global/read_servers", false)
                .has("/permissions/streams", null);
    }

    @Test
    void aRevokedPermissionStaysRevoked() {
        String user = senderTo(client.newTopic(1));
        logIn();
        browser.page(user);
        client.put(user + "/permissions", REVOKE_ALL).expect(204);
        tickABoxAndFindOnlyThat(user);
    }

    @Test
    void aPermissionThatIsRevokedDuringTheSaveStaysRevoked() {
        String user = senderTo(client.newTopic(1));
        logIn();
        browser.page(user);
        justBeforeTheWrite(user + "/permissions", REVOKE_ALL);
        tickABoxAndFindOnlyThat(user);
    }

    @Test
    void aRevokedRoleIsNotReplacedByAnother() {
        String user = senderTo(client.newTopic(1));
        logIn();
        browser.page(user);
        client.put(user + "/permissions", REVOKE_ALL).expect(204);
        browser.choose("grant.1.role", "sender_and_worker");
        browser.button("Save permissions");
        browser.awaitText(ALERT, "a change to “stream-");
        client.get(user).has("/permissions/streams", null);
    }

    @Test
    void editingATopicKeepsItsNewNameAndRefusesASecondRename() {
        String topic = client.newTopic(1);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("idempotency_window", "1h");
        client.put(topic, "{'name': 'renamed'}").expect(204);
        browser.button("dialog", "Save");
        browser.awaitGone("dialog");
        assertThat(client.get(topic)
                        .has("/name", "renamed")
                        .at("/options/idempotency_window/explicit")
                        .asBoolean())
                .isTrue();

        browser.find("h1", "renamed");
        browser.button("Edit");
        browser.type("name", "mine");
        client.put(topic, "{'name': 'theirs'}").expect(204);
        browser.button("dialog", "Save");
        browser.awaitText(ALERT, "a change to “Name”");
        client.get(topic).has("/name", "theirs");

        browser.button("dialog", "Cancel");
        browser.button("Edit");
        assertThat(browser.find("dialog [name=name]").getDomProperty("value")).isEqualTo("theirs");
        browser.type("name", "mine");
        browser.button("dialog", "Save");
        browser.find("h1", "mine");
    }

    @Test
    void editingAScheduleKeepsItsNewPayloadAndRefusesToReplaceIt() {
        String topic = client.newTopic(1);
        String daily = topic + "/schedules/daily";
        client.put(daily, "{'cron': '@yearly', 'payload': 'first'}").expect(200);
        logIn();
        browser.page(topic + "/schedules");
        browser.button("td", "Edit");
        browser.type("cron", "@monthly");
        justBeforeTheWrite(daily, "{'cron': '@yearly', 'payload': 'second'}");
        browser.button("dialog", "Save");
        browser.awaitText("td", "@monthly");
        client.get(daily).has("/payload", "second");

        browser.button("td", "Edit");
        browser.type("payload", "mine");
        client.put(daily, "{'cron': '@monthly', 'payload': 'third'}").expect(200);
        browser.button("dialog", "Save");
        browser.awaitText(ALERT, "a change to “Payload”");
        client.get(daily).has("/payload", "third");
        browser.screenshot("edit-conflict");

        client.delete(daily).expect(204);
        browser.button("dialog", "Save");
        browser.awaitText(ALERT, "no schedule named");
        client.get(daily).expect(404);
    }

    @Test
    void creatingAScheduleDoesNotReplaceOneThatWasMadeMeanwhile() {
        String topic = client.newTopic(1);
        logIn();
        browser.page(topic + "/schedules");
        browser.button("Create schedule");
        browser.type("name", "daily");
        browser.type("cron", "@yearly");
        browser.type("payload", "mine");
        client.put(topic + "/schedules/daily", "{'cron': '@yearly', 'payload': 'theirs'}")
                .expect(200);
        browser.button("dialog", "Create");
        browser.awaitText(ALERT, "already has a schedule with this name");
        client.get(topic + "/schedules/daily").has("/payload", "theirs");
    }

    @Test
    void subscribingAQueueKeepsTheFilterOfASubscriptionThatWasMadeMeanwhile() {
        String stream = client.newStream();
        client.post(stream + "/queues", "{'name': 'mails'}").expect(200);
        client.post(stream + "/sns-topics", "{'name': 'news'}").expect(200);
        logIn();
        browser.page(stream);
        browser.button("Subscribe a queue");
        browser.find("dialog form");
        client.put(
                        stream + "/sns-topics/news/subscriptions/mails",
                        "{'attributes': {'FilterPolicy': '{\\'kind\\': [\\'paid\\']}'}}")
                .expect(200);
        browser.button("dialog", "Subscribe");
        browser.awaitText(ALERT, "is already subscribed");
        assertThat(client.get(stream + "/sns-topics/news").text()).contains("paid");
    }

    @Test
    void editingAGroupRefusesToReplaceANewValueAndKeepsTheOthers() {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "");
        logIn();
        browser.page(group.topic().replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name());
        browser.button("Edit");
        browser.type("max_in_flight", "5");
        group.set("'max_in_flight': 7, 'max_deliveries': 4").expect(204);
        browser.button("dialog", "Save");
        browser.awaitText(ALERT, "a change to “Most jobs in flight”");

        browser.type("max_in_flight", "7");
        browser.type("pause_after", "9");
        browser.button("dialog", "Save");
        browser.awaitGone("dialog");
        group.get()
                .has("/options/max_in_flight/value", "7")
                .has("/options/max_deliveries/value", "4")
                .has("/options/pause_after/value", "9");
    }
}
