// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Repeated presses and lost replies. {@link ConsoleEveryButtonIT} presses each button twice. */
class ConsoleRepeatsIT extends ConsoleFixture {
    private static final String IN_DOUBT = "It may have been stored. Send it again";

    private Network network;
    private String stream;
    private String topic;

    @BeforeEach
    void aQueue() {
        stream = client.newStream();
        topic = stream + "/topics/"
                + client.post(stream + "/queues", "{'name': 'mails'}")
                        .expect(200)
                        .number("/topic_id");
        logIn();
        network = new Network(browser);
    }

    private void openSchedule() {
        client.put(topic + "/schedules/yearly", "{'cron': '@yearly', 'payload': 'go'}")
                .expect(200);
        browser.page(topic + "/schedules");
    }

    private void openBoard() {
        browser.page(stream);
        browser.click("a[href^='#/groups/'].strong", "mails");
    }

    @Test
    void theSecondClickDoesNotPressTheButtonThatTheFirstHasPutThere() {
        openBoard();
        Mouse mouse = Mouse.over(browser, browser.find("button", "Pause"));
        mouse.click();
        browser.find("button", "Resume");
        assertThat(network.takeWrites()).hasSize(1);

        mouse.secondClick();
        assertThat(network.takeWrites()).isEmpty();

        mouse.click();
        browser.find("button", "Pause");
        assertThat(network.takeWrites()).hasSize(1);
    }

    @Test
    void anEnterKeyThatIsHeldDownSendsOnce() {
        browser.page(topic + "/produce");
        browser.type("payload", "one");
        browser.run("arguments[0].focus()", browser.find("button", "Send"));

        for (boolean repeat : new boolean[] {false, true, true}) {
            browser.devTools(
                    "Input.dispatchKeyEvent",
                    Map.of(
                            "type",
                            "keyDown",
                            "key",
                            "Enter",
                            "text",
                            "\r",
                            "windowsVirtualKeyCode",
                            13,
                            "autoRepeat",
                            repeat));
            network.awaitRest();
        }

        client.get(topic).has("/messages_count", 1);
    }

    @Test
    void aButtonThatIsReplacedWhileItIsBusyOpensOneDialog() {
        openSchedule();
        browser.await("""
                const {schedulesTable} = await import('./assets/schedule-table.js');
                const {get} = await import('./assets/api.js');
                const rows = (await get(`${arguments[0]}/schedules`)).map((one) => ({...one, topic: arguments[0]}));
                document.querySelector('main').append(schedulesTable(rows, async () => {}));
                """, topic);
        assertThat(browser.all("button[aria-label='Edit: yearly']")).hasSize(2);

        browser.run("document.querySelectorAll(`button[aria-label='Edit: yearly']`).forEach((one) => one.click())");

        network.awaitRest();
        assertThat(browser.all("dialog[open]")).hasSize(1);
    }

    @Test
    void aJobIsStoredOnceAfterALostReplyAlsoFromANewDialog() {
        openBoard();
        network.loseNextReply();
        sendJob();
        browser.awaitText("dialog [role=alert]", IN_DOUBT);
        look("lost-reply");
        browser.button("dialog", "Cancel");

        sendJob();
        browser.awaitText(".notice", "Your earlier try had already sent this job.");
        client.get(topic).has("/messages_count", 1);

        openBoard();
        sendJob();
        browser.awaitText(".notice", "The job was sent.");
        client.get(topic).has("/messages_count", 2);
    }

    private void sendJob() {
        browser.button("Send a job");
        browser.type("payload", "a job");
        browser.button("dialog", "Send");
    }

    /** A time of delivery makes the form use the route for events. */
    @ParameterizedTest
    @CsvSource({"'', topic", "'', none", "now, topic"})
    void aMessageIsStoredOnceAfterALostReply(String time, String level) {
        browser.page(topic + "/produce");
        browser.type("payload", "one");
        browser.type("deliver_after", time);
        browser.choose("kind", "balanced");
        browser.click("[name=level][value=" + level + "]");
        network.loseNextReply();
        browser.button("Send");
        browser.awaitText("[role=alert]", IN_DOUBT);

        browser.click("[name=level][value=topic]");
        browser.button("Send");
        browser.awaitText("main", "Your earlier try had already stored this message.");
        client.get(topic).has("/messages_count", 1);

        browser.button("Send");
        network.awaitRest();
        client.get(topic).has("/messages_count", 2);
    }

    @Test
    void aChangedMessageIsANewOneAfterALostReply() {
        browser.page(topic + "/produce");
        browser.type("payload", "one");
        network.loseNextReply();
        browser.button("Send");
        browser.awaitText("[role=alert]", IN_DOUBT);

        browser.type("payload", "two");
        browser.button("Send");

        network.awaitRest();
        client.get(topic).has("/messages_count", 2);
    }

    @Test
    void aScheduleRunsOnceAfterALostReply() {
        openSchedule();
        network.loseNextReply();
        browser.button("Run now");
        browser.awaitText(".notice", IN_DOUBT);

        browser.button("Run now");
        browser.awaitText(".notice", "Your earlier try had already run schedule yearly.");
        browser.find("h1", "Job 0:0");
        client.get(topic).has("/messages_count", 1);

        browser.page(topic + "/schedules");
        browser.button("Run now");
        network.awaitRest();
        client.get(topic).has("/messages_count", 2);
    }

    @Test
    void aMessageIsPublishedOnceAfterALostReply() {
        openPublish("news");
        network.loseNextReply();
        browser.button("dialog", "Publish");
        browser.awaitText("dialog [role=alert]", IN_DOUBT);

        browser.button("dialog", "Publish");
        browser.awaitText(".publish-result", "Your earlier try had already published this message");
        client.get(topic).has("/messages_count", 1);

        browser.button("dialog", "Publish");
        browser.awaitText(".publish-result", "Published as");
        client.get(topic).has("/messages_count", 2);
    }

    @Test
    void aFifoTopicSaysThatItHasDroppedADuplicate() {
        openPublish("news.fifo");
        browser.type("group_id", "g");
        browser.type("deduplication_id", "d");
        browser.button("dialog", "Publish");
        browser.awaitText(".publish-result", "Published as");

        browser.type("message", "another");
        browser.button("dialog", "Publish");

        browser.awaitText(".publish-result", "Dropped as a duplicate of");
        assertThat(browser.find(".publish-result").getText()).doesNotContain("Published");
        client.get(topic).has("/messages_count", 1);
        look("fifo-duplicate");
    }

    private void openPublish(String name) {
        client.post(stream + "/sns-topics", "{'name': '%s'}", name).expect(200);
        client.put(stream + "/sns-topics/" + name + "/subscriptions/mails", "{}")
                .expect(200);
        browser.page(stream);
        browser.button("Publish");
        browser.type("message", "one");
    }

    @Test
    void partitionsAreAddedOnceAfterALostReply() {
        long before = client.get(topic).number("/partitions_count");
        browser.page(topic + "/settings");
        browser.button("Add partitions");
        network.loseNextReply();
        browser.button("dialog", "Add");
        browser.awaitText("dialog [role=alert]", "It is not known whether the request succeeded.");

        browser.button("dialog", "Add");
        browser.awaitText("dialog [role=alert]", "The topic now has " + (before + 1) + " partitions.");
        client.get(topic).has("/partitions_count", before + 1);

        browser.button("dialog", "Add");
        browser.awaitGone("dialog");
        client.get(topic).has("/partitions_count", before + 2);
    }

    @Test
    void aFailedLogoutDoesNotSayThatTheSessionHasEnded() {
        Client session =
                client.as("Bearer " + browser.run("return JSON.parse(sessionStorage['keptlog.session']).token"));
        network.loseNextWrite();

        browser.click("button[aria-label='Log out']");

        assertThat(browser.find(".reason").getText())
                .startsWith("The logout failed.")
                .doesNotContain("logged out");
        assertThat(browser.run("return sessionStorage.getItem('keptlog.session')"))
                .isNull();
        session.get("/streams").expect(200);
        look("failed-logout");
    }

    private static void look(String name) {
        for (int width : new int[] {390, 1280}) {
            browser.window(width, 900);
            browser.screenshot(name + "-" + width);
        }
    }
}
