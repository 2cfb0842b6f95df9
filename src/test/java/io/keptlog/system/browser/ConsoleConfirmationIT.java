// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A dangerous step does what its dialog has said, and no more. */
class ConsoleConfirmationIT extends ConsoleFixture {
    private static final String ASKS_AGAIN = "Nothing was done";

    private static void send(String topic, int partition, int count) {
        client.tryProduce(topic, partition, Collections.nCopies(count, "x")).expect(201);
    }

    private static String boardOf(String topic, String group) {
        return topic.replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group;
    }

    private static void says(String... sentences) {
        browser.awaitText("dialog", sentences[0]);
        assertThat(browser.find("dialog").getText()).contains(sentences);
    }

    private static void asksAgain(String verb, String changed) {
        browser.button("dialog", verb);
        browser.awaitText("dialog [role=alert]", ASKS_AGAIN);
        browser.awaitText("dialog .effects strong", changed);
    }

    private static void confirm(String verb) {
        browser.button("dialog", verb);
        browser.awaitGone("dialog");
    }

    private static void look(String name) {
        browser.screenshot("wide-confirm-" + name);
        browser.window(390, 800);
        browser.awaitTrue("const dialog = document.querySelector('dialog');"
                + " return innerWidth === 390 && dialog.scrollWidth <= dialog.clientWidth");
        browser.screenshot("narrow-confirm-" + name);
        browser.window(1280, 900);
    }

    /** Answers the page's requests whose address contains the text with the value of a script's expression. */
    private static void intercept(String part, String reply) {
        browser.run(
                "const real = window.fetch, part = arguments[0];"
                        + " window.fetch = (url, init) => String(url).includes(part) ? " + reply + " : real(url, init)",
                part);
    }

    @Test
    void aPurgeCountsWhenItsDialogOpensAndAsksAgainOnlyIfTheCountHasGrownMuch() {
        String topic = topicWith("swelling", 3);
        logIn();
        browser.page(topic + "/settings");
        send(topic, 0, 2);
        browser.button("Purge messages");
        says("This deletes 5 messages.");
        browser.type("confirm", "swelling");

        send(topic, 0, 5000);
        asksAgain("Purge", "This deletes 5,005 messages.");
        client.get(topic).has("/messages_count", 5005);
        look("grown");

        send(topic, 0, 20);
        confirm("Purge");
        client.get(topic).has("/messages_count", 0);
    }

    /** The queue `dead` gets the dead letters of the queue `mail`, and has two jobs and one of everything else. */
    private static String furnishedTopic(String name) {
        client.createStream(name);
        String stream = "/streams/" + name;
        client.post(stream + "/queues", "{'name': 'dead'}").expect(200, 201);
        client.post(stream + "/queues", "{'name': 'mail', 'options': {'dead_letter_queue': 'dead'}}")
                .expect(200, 201);
        String topic = stream + "/topics/dead";
        client.post(topic + "/inboxes", "{'name': 'hook'}").expect(200, 201);
        client.put(topic + "/schedules/leap", "{'cron': '0 6 29 2 *', 'payload': 'x'}")
                .expect(200, 201);
        client.post(stream + "/sns-topics", "{'name': 'news'}").expect(200, 201);
        client.put(stream + "/sns-topics/news/subscriptions/dead", "{}").expect(200, 201);
        send(topic, 0, 2);
        return topic;
    }

    @Test
    void deletingATopicNamesAllThatDependsOnItAndAsksAgainForANewInbox() {
        String topic = furnishedTopic("furnished");
        logIn();
        browser.page(topic + "/settings");
        browser.button("Delete topic");
        says(
                "This deletes 2 messages.",
                "This ends 2 unfinished jobs: 2 in dead.",
                "This deletes 1 queue: dead.",
                "The dead letters of mail come here.",
                "This deletes 1 inbox: hook.",
                "This deletes 1 schedule: leap.",
                "1 SNS subscription will drop all messages: news to dead.");
        new Browser.Axe(browser).requireNoSeriousFault("a confirmation");
        look("topic");
        browser.type("confirm", "dead");

        client.delete(topic + "/inboxes/hook").expect(204);
        client.post(topic + "/inboxes", "{'name': 'other'}").expect(200, 201);
        asksAgain("Delete", "This deletes 1 inbox: other.");
        client.get(topic).expect(200);

        confirm("Delete");
        client.get(topic).expect(404);
    }

    @Test
    void aStreamAndAQueueNameTheirContentsToo() {
        String topic = furnishedTopic("stocked");
        WorkGroup.create(client, "/streams/stocked/topics/mail", "'order': 'none'");
        logIn();
        browser.page(boardOf(topic, "dead"));
        browser.button("Delete queue");
        says("Its topic dead was made for it, and is deleted too.", "This deletes 1 inbox: hook.", "letters of mail");
        confirm("Cancel");
        browser.page("/groups/stocked/mail/mail");
        browser.button("Delete queue");
        says("Its topic mail stays");
        confirm("Cancel");

        browser.page("/streams/stocked");
        browser.button(".page-head", "Purge");
        says("This deletes 2 messages.", "2 unfinished jobs");
        confirm("Cancel");
        browser.button(".page-head", "Delete");
        says(
                "This deletes 2 topics: dead and mail.",
                "This deletes 2 queues:",
                "This deletes 1 group:",
                "This deletes 1 inbox: dead/hook.",
                "This deletes 1 schedule: dead/leap.",
                "This deletes 1 SNS topic: news.",
                "This deletes 1 subscription: news to dead.");
        browser.type("confirm", "stocked");
        confirm("Delete");
        client.get("/streams/stocked").expect(404);
    }

    @Test
    void aCountThatFailsIsSaidAndDoesNotPreventTheStep() {
        String topic = topicWith("uncounted", 1);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Delete topic");
        browser.type("confirm", "uncounted");

        intercept("/inboxes", "Promise.reject(new TypeError('lost'))");
        asksAgain("Delete", "Could not check its inboxes.");
        client.get(topic).expect(200);

        confirm("Delete");
        client.get(topic).expect(404);
    }

    @Test
    void cancellingDuringTheSecondCountPreventsTheStep() {
        String topic = topicWith("spared", 1);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Purge messages");
        browser.type("confirm", "spared");
        intercept("/consumer-groups", "new Promise((resolve) => { window.answer = () => resolve(real(url, init)); })");
        browser.run("window.purge = document.querySelector('dialog [type=submit]')");

        browser.button("dialog", "Purge");
        browser.awaitTrue("return window.answer !== undefined");
        confirm("Cancel");
        browser.run("window.answer()");

        browser.awaitTrue("return window.purge.ariaDisabled === null");
        client.get(topic).has("/messages_count", 1);
    }

    @Test
    void aLowerRetentionIsCountedAndNamesTheConsumerThatItDoesNotWaitFor() {
        String topic = topicWith("aging", 0);
        send(topic, 0, 1000);
        send(topic, 1, 100);
        client.storeOffset(topic, 0, "billing", 899).expect(204);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("message_expiry", "1 fortnight");
        browser.button("dialog", "Save");
        browser.awaitText("dialog [role=alert]", "Allowed: a duration");

        browser.type("message_expiry", "1ms");
        browser.button("dialog", "Save");
        browser.find("dialog .effects");
        says(
                "Retention deletes up to 1,000 messages now",
                "It keeps 100 messages past the limit for billing.",
                "billing has no stored offset in 1 partition with 100 messages. Retention deletes those even if they are unread");
        client.get(topic).has("/options/message_expiry/explicit", false);
        look("retention");
        browser.type("confirm", "aging");
        confirm("Save");
        client.get(topic).has("/message_expiry", 1000);

        browser.awaitText("main", "1 millisecond");
        browser.button("Edit");
        browser.type("message_expiry", "1 day");
        confirm("Save");
        client.get(topic).has("/message_expiry", 86_400_000_000L);
    }

    @Test
    void aLowerSizeLimitIsCounted() {
        String topic = client.newTopic(1, "segment_size", "1 MiB");
        IntStream.range(0, 4).forEach(i -> client.produce(topic, 0, "x".repeat(600_000)));
        logIn();
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("max_topic_size", "1 MiB");
        browser.button("dialog", "Save");
        says("Retention deletes up to 2 messages now", "its limit will be 1.0 MiB");
        confirm("Cancel");
        client.get(topic).has("/options/max_topic_size/explicit", false);
    }

    private static void move(String field, String value) {
        browser.click("button[aria-label='Move the offset of billing in partition 0']");
        browser.click("dialog input[value=" + field + "]");
        browser.type(field, value);
        browser.button("dialog", "Count the messages");
    }

    @Test
    void aConsumerIsMovedToAnOffsetOrATime() {
        String topic = topicWith("rewound", 0);
        send(topic, 0, 70);
        client.produce(topic, 0, "later");
        client.storeOffset(topic, 0, "billing", 59).expect(204);
        logIn();
        browser.page(topic + "/consumers");
        move("offset", "71");
        browser.awaitText("dialog [role=alert]", "from 0 to 70");
        look("move");
        browser.type("offset", "49");
        browser.button("dialog", "Count the messages");
        says("billing reads 10 messages again.");
        confirm("Move");
        client.get(topic + "/consumers")
                .has("/consumers/0/stored_offset", 49)
                .has("/consumers/0/consumer_name", "billing");

        browser.find("td", "49");
        long micros = client.tryPoll(topic, 0, 70, 1).number("/messages/0/header/timestamp");
        move("time", Instant.EPOCH.plus(micros, ChronoUnit.MICROS).toString());
        says("billing skips 20 unread messages.");
        confirm("Move");
        client.offset(topic, 0, "billing").has("/stored_offset", 69);

        browser.find("td", "69");
        move("time", "1d ago");
        says("No offset lies before the first message", "billing reads 70 messages again.", "has no retention limit");
    }

    @Test
    void deletingAnOffsetSaysWhatRetentionMayThenTake() {
        String topic = topicWith("released", 0);
        send(topic, 0, 150);
        client.storeOffset(topic, 0, "billing", 59).expect(204);
        client.storeOffset(topic, 0, "audit", 139).expect(204);
        client.put(topic, "{'message_expiry': '1ms'}").expect(204);
        logIn();
        browser.page(topic + "/consumers");
        browser.click("button[aria-label='Delete the offset of billing in partition 0']");
        says("Only this offset still keeps 80 unread messages", "It has not read 90 messages.");
        look("offset");
        browser.type("confirm", "billing");

        client.storeOffset(topic, 0, "audit", 149).expect(204);
        asksAgain("Delete", "keeps 90 unread messages");
        client.offset(topic, 0, "billing").expect(200);
    }

    @Test
    void aResetCountsItsJobsAndAsksAgainWhenOneBeginsToRun() {
        String topic = topicWith("repeated", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'order': 'none'").fill("a", "b", "c");
        group.say(group.claim("max_messages=1"), "ack", "{}").expect(200);
        logIn();
        browser.page(boardOf(topic, group.name()));
        browser.button("Reset");
        browser.button("dialog", "Count the jobs");
        says("The workers get up to 3 jobs");
        browser.type("confirm", group.name());

        group.claim("max_messages=1").expect(200);
        asksAgain("Reset", "This ends the claims of 1 running job");
        group.get().has("/done", 1);

        confirm("Reset");
        group.get().has("/ready", 3);
    }

    @Test
    void optionsThatDiscardDeadLettersOrResultsAreConfirmed() {
        String topic = topicWith("discarding", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'order': 'none'").fill("a");
        group.rejectNext();
        group.fill("b").say(group.claim("max_messages=1"), "ack", "{}").expect(200);
        logIn();
        browser.page(boardOf(topic, group.name()));
        browser.button("Edit");
        browser.choose("on_dead_letter", "skip");
        browser.type("result_expiry", "1s");
        browser.button("dialog", "Save");
        says("This skips 1 dead letter for good.", "Results that are older than 1s are deleted");
        group.get().has("/dead", 1).has("/options/on_dead_letter/value", "block");

        confirm("Save");
        group.get().has("/options/on_dead_letter/value", "skip");
    }

    @Test
    void retryAllLeavesOutTheJobsThatDieAfterItsCount() {
        String topic = topicWith("bounded", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'order': 'none'").fill("early");
        group.rejectNext();
        logIn();
        browser.page(boardOf(topic, group.name()));
        browser.find(".tabs a[aria-current]", "Dead 1");
        browser.button("Retry all");
        browser.find("dialog h2", "Retry 1 dead job");

        group.fill("late").rejectNext();
        confirm("Retry");
        group.get().has("/dead", 1);
    }

    @Test
    void runAllLeavesOutTheJobsThatAreSentAfterItsCount() {
        String topic = topicWith("postponed", 0);
        WorkGroup group =
                WorkGroup.create(client, topic, "'queue': 'postponed'").fillWith("deliver_after=1h", 1);
        logIn();
        browser.page(boardOf(topic, group.name()));
        browser.click(".tabs a", "Scheduled 1");
        browser.button("Run all");
        browser.find("dialog h2", "Run 1 scheduled job");

        group.fillWith("deliver_after=1h", 2);
        confirm("Run");
        group.get().has("/scheduled", 2);
    }

    @Test
    void aCountThatEndsAfterItsPageWasLeftOpensNoDialog() {
        String topic = topicWith("abandoned", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'order': 'none'").fill("a");
        group.rejectNext();
        logIn();
        browser.page(boardOf(topic, group.name()));
        intercept("/jobs/retry", "new Promise((resolve) => { window.answer = () => resolve(real(url, init)); })");
        browser.button("Retry all");
        browser.awaitTrue("return window.answer !== undefined");
        browser.run(
                "window.pressed = document.querySelector('button[aria-disabled=true]'); location.hash = '#/groups'");
        browser.find("h1", "Queues");

        browser.run("window.answer()");
        browser.awaitTrue("return window.pressed.ariaDisabled === null");
        assertThat(browser.run("return document.querySelector('dialog') === null"))
                .isEqualTo(true);
    }

    @Test
    void aStepThatFailsAfterItsDialogWasClosedSaysSo() {
        String topic = topicWith("unheard", 1);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Purge messages");
        browser.type("confirm", "unheard");
        intercept("/purge", "new Promise((_, reject) => { window.fail = () => reject(new TypeError('lost')); })");
        browser.button("dialog", "Purge");
        browser.awaitTrue("return window.fail !== undefined");
        confirm("Cancel");

        browser.run("window.fail()");
        browser.awaitText("#notices", "It is not known whether the request succeeded.");
    }

    private static void makeLetters(WorkGroup source, String deadQueue, int count) {
        long expected = client.get(deadQueue).number("/group/ready") + count;
        IntStream.range(0, count).forEach(i -> source.fill("key" + i).rejectNext());
        Await.until(
                "the letters to arrive",
                Duration.ofSeconds(30),
                () -> client.get(deadQueue).number("/group/ready") == expected);
    }

    @Test
    void sendingLettersBackCountsThemAgain() {
        String stream = client.newStream();
        String dead = stream + "/queues/dead";
        client.post(stream + "/queues", "{'name': 'dead'}").expect(200, 201);
        String name = client.post(stream + "/queues", "{'name': 'mail', 'options': {'dead_letter_queue': 'dead'}}")
                .text("/group/name");
        var source = new WorkGroup(client, stream + "/topics/mail", name);
        logIn();
        browser.page(boardOf(stream + "/topics/dead", "dead"));
        browser.button(".dead-letters", "Send back");
        browser.awaitText("dialog [role=alert]", "There are no letters to send back.");
        confirm("Cancel");

        makeLetters(source, dead, 1);
        browser.button(".dead-letters", "Send back");
        says("This sends 1 letter back.");
        makeLetters(source, dead, 2);
        asksAgain("Send back", "This sends 3 letters back.");
        assertThat(client.get(dead + "/move-tasks").json().path("tasks")).isEmpty();
        look("letters");

        confirm("Send back");
        client.get(dead + "/move-tasks").has("/tasks/0/to_move", 3);
    }

    @Test
    void theManagerOfOneQueueGetsAPageThatTheyMaySeeAfterDeletingIt() {
        String topic = topicWith("managed", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'queue': 'managed'");
        String[] ids = topic.split("/");
        String name = client.newUser("{'global': {}, 'streams': {'%s': {'topics': {'%s': {'manage_topic': true}}}}}"
                .formatted(ids[2], ids[4]));
        browser.logIn(name, "a word");
        browser.find("main h1");
        browser.awaitGone("form[aria-label='Log in']");
        browser.page(boardOf(topic, group.name()));
        browser.button("Delete queue");
        browser.type("confirm", "managed");
        confirm("Delete");
        browser.find("h1", "Queues");
    }

    @Test
    void deactivatingYourselfIsConfirmed() {
        String name = client.newUser("{'global': {'manage_users': true}}");
        String user = "/users/" + name;
        browser.logIn(name, "a word");
        browser.find("main h1");
        browser.awaitGone("form[aria-label='Log in']");
        browser.page(user);
        browser.button("Deactivate");
        says("This is your own user.");

        client.post(user + "/personal-access-tokens", "{'name': 'deploy', 'expiry': 0}")
                .expect(200);
        asksAgain("Deactivate", "1 token will not work: deploy.");
        look("user");
        client.get(user).has("/status", "active");

        confirm("Deactivate");
        browser.awaitText("body", "You have deactivated your own user.");
        client.get(user).has("/status", "inactive");
    }

    @Test
    void whatWasReplacedUnderTheSameNameIsNotDeletedAtOnce() {
        String topic = furnishedTopic("replaced");
        logIn();
        browser.page(topic + "/inboxes");
        browser.click("button[aria-label='Delete: hook']");
        browser.type("confirm", "hook");
        client.delete(topic + "/inboxes/hook").expect(204);
        browser.button("dialog", "Delete");
        browser.awaitText("dialog [role=alert]", "hook no longer exists.");
        client.post(topic + "/inboxes", "{'name': 'hook'}").expect(200, 201);
        asksAgain("Delete", "It was created at");
        client.get(topic + "/inboxes").has("/0/name", "hook");

        browser.page(topic + "/schedules");
        browser.click("button[aria-label='Delete: leap']");
        browser.type("confirm", "leap");
        client.put(topic + "/schedules/leap", "{'cron': '0 7 29 2 *', 'payload': 'x'}")
                .expect(200, 201);
        asksAgain("Delete", "0 7 29 2 *");

        browser.page(Client.streamOf(topic));
        browser.button("[data-name=sns]", "Delete");
        browser.type("confirm", "news");
        client.put("/streams/replaced/sns-topics/news/subscriptions/mail", "{}").expect(200, 201);
        asksAgain("Delete", "This ends 2 subscriptions: dead and mail.");
    }

    /** The shared server has never been restored, so the page gets the report from this test. */
    @Test
    void resolvingARestoreCountsWhatRetentionThenDeletes() {
        String topic = topicWith("restored", 0);
        logIn();
        browser.page("/recovery");
        String[] ids = topic.split("/");
        String report = Client.json(
                "[{'id': 99, 'open': true, 'resolved': null, 'found': 'restore', 'action': 'restored', 'detail': 'Restored.',"
                        + " 'time': '2026-12-31T10:00:00Z', 'stream_id': null, 'from_offset': -1, 'from_position': -1,"
                        + " 'restore': {'moment': '2026-12-31T10:00:00Z', 'commit': 1, 'partitions':"
                        + " [{'stream_id': %s, 'topic_id': %s, 'partition_id': 0, 'from_offset': 7}]}}]",
                ids[2], ids[4]);
        intercept("/recovery", "Promise.resolve(new Response('" + report + "'))");
        browser.page("/recovery");
        // Half of a segment is read, so the real retention deletes nothing meanwhile.
        send(topic, 0, 10);
        client.storeOffset(topic, 0, "billing", 6).expect(204);
        client.put(topic, "{'message_expiry': 1}").expect(204);

        browser.button("Mark as resolved");
        says("That is up to 7 messages now: 7 in restored.");
    }
}
