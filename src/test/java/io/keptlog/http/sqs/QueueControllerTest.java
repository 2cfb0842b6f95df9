// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Queues that the server's own API manages, as it and SQS clients see them. */
class QueueControllerTest extends SqsFixture {
    private static final String WARNING = "Keptlog-Warning";

    private Reply create(String json) {
        return root.post(stream + "/queues", json);
    }

    private List<String> names(Client user, String query) {
        return user.get(stream + "/queues" + query)
                .expect(200)
                .at("/queues")
                .valueStream()
                .map(queue -> queue.path("name").asString())
                .toList();
    }

    @Test
    void aQueueHasTheDefaultsOfCreateQueueAndGoesWithItsTopic() {
        Reply created = create("{'name': 'mails'}")
                .expect(200)
                .has("/url", sqs.url("mails"))
                .has("/durability", "persisted");
        assertThat(created.headers().allValues(WARNING)).isEmpty();
        assertThat(root.get(stream + "/topics/mails").at("/options"))
                .isEqualTo(root.get(stream + "/topics/jobs").at("/options"));
        sqs.send("mails", "one");
        root.get(stream + "/queues/mails").has("/group/ready", 1);
        assertThat(names(root, "")).containsExactly("jobs", "mails");
        assertThat(names(root, "?after=jobs")).containsExactly("mails");

        root.delete(stream + "/queues/mails").expect(204);
        root.delete(stream + "/queues/mails").refused(404);
        root.get(stream + "/topics/mails").expect(404);
    }

    @Test
    void aFailingMessageReachesTheNamedQueueEvenIfThatWasCreatedAgain() {
        create("{'name': 'second', 'topic': 'jobs'}").expect(200);
        create("{'name': 'mails', 'options': {'lease': '0s', 'max_deliveries': 1, 'dead_letter_queue': 'second'}}")
                .has("/dead_letter_queue", "second");
        root.delete(stream + "/topics/jobs").expect(204);
        create("{'name': 'second'}").expect(200);

        sqs.send("mails", "fails");
        assertThat(SqsClient.bodies(sqs.receive("mails", ""))).containsExactly("fails");
        assertThat(SqsClient.bodies(sqs.receive("mails", ""))).isEmpty();
        assertThat(SqsClient.bodies(sqs.receive("second", "'WaitTimeSeconds': 20")))
                .containsExactly("fails");
    }

    @Test
    void ofSimultaneousCreationsOneWinsAndTheOthersLearnThatTheQueueExists() {
        for (int round = 0; round < 30; round++) {
            assertOneWins(Collections.nCopies(4, "{'name': 'q" + round + "'}"));
        }
    }

    @Test
    void ofSimultaneousCreationsOnDifferentTopicsOneWinsAndTheOthersLeaveNothing() {
        create("{'name': 'other'}").expect(200);
        for (int round = 0; round < 30; round++) {
            String name = "'name': 'q" + round + "'";
            assertOneWins(
                    List.of("{" + name + ", 'topic': 'jobs'}", "{" + name + ", 'topic': 'other'}", "{" + name + "}"));
            boolean hasOwnTopic =
                    root.get(stream + "/queues/q" + round).text("/topic_name").equals("q" + round);
            root.get(stream + "/topics/q" + round).expect(hasOwnTopic ? 200 : 404);
        }
    }

    private void assertOneWins(List<String> bodies) {
        List<CompletableFuture<Reply>> replies = bodies.stream()
                .map(json -> CompletableFuture.supplyAsync(() -> create(json), Thread::startVirtualThread))
                .toList();

        assertThat(replies)
                .map(CompletableFuture::join)
                .filteredOn(reply -> reply.status() != 200)
                .hasSize(bodies.size() - 1)
                .allSatisfy(reply -> reply.has("/code", "consumer_group_name_already_exists"));
    }

    @Test
    void aRefusalNamesItsCauseAndLeavesNoTopic() {
        Map.of(
                        "'name': 'jobs'",
                        "already has a queue",
                        "'name': 'a b'",
                        "letters, digits",
                        "'name': 'a', 'lease': '1m'",
                        "inside the member 'options'",
                        "'name': 'a', 'fifo': true",
                        "fifo",
                        "'name': 'a', 'options': {'lease': 60}",
                        "with its unit",
                        "'name': 'a', 'options': {'queue': 'b'}",
                        "A queue has these options",
                        "'name': 'a', 'options': {'dead_letter_queue': 'a'}",
                        "Create it first",
                        "'name': 'a.fifo', 'options': {'dead_letter_queue': 'jobs'}",
                        "FIFO",
                        "'name': 'a', 'options': {'dead_letter_queue': 'jobs', 'dead_letter_topic': 'jobs'}",
                        "not both")
                .forEach((members, cause) -> assertThat(
                                create("{" + members + "}").refused(400).text("/reason"))
                        .contains(cause));
        create("{'name': 'a', 'topic': 'absent'}").refused(404);
        assertThat(root.get(stream + "/topics").json()).hasSize(1);
    }

    @Test
    void anExistingTopicOutlivesItsQueue() {
        root.post(stream + "/topics", Client.topicJson("plain", 1)).expect(200);
        create("{'name': 'plain'}").refused(400);
        create("{'name': 'plain', 'topic': 'plain'}").expect(200);
        root.delete(stream + "/queues/plain").expect(204);
        root.get(stream + "/topics/plain").expect(200);
    }

    @Test
    void theTopicOfAQueueGetsAWarningInPlaceOfADeadLetterQueue() {
        String group = stream + "/topics/mails/consumer-groups/mails";
        String lookAlike = "{'options': {'dead_letter_topic': 'jobs'}}";
        assertThat(List.of(
                        create("{'name': 'mails', 'options': {'dead_letter_topic': 'jobs'}}"),
                        root.put(group, lookAlike)))
                .allSatisfy(reply -> assertThat(reply.header(WARNING)).startsWith("dead_letter_queue_not_named;"));
        assertThat(List.of(
                        root.put(group, "{'options': {'lease': '1m'}}"),
                        root.put(group, "{'options': {'dead_letter_queue': 'jobs'}}"),
                        root.put(group, lookAlike)))
                .allSatisfy(
                        reply -> assertThat(reply.expect(204).header(WARNING)).isNullOrEmpty());
    }

    @Test
    void everyWayToASecondQueueOnATopicWarns() {
        String groups = stream + "/topics/jobs/consumer-groups";
        assertThat(root.post(groups, "{'name': 'later'}").expect(200).header(WARNING))
                .isNullOrEmpty();
        assertThat(List.of(
                        create("{'name': 'second', 'topic': 'jobs'}"),
                        root.post(groups, "{'name': 'a', 'options': {'queue': 'a'}}"),
                        root.put(groups + "/later", "{'options': {'queue': 'b'}}")))
                .allSatisfy(reply -> assertThat(reply.header(WARNING)).startsWith("queues_share_topic;"));
        sqs.send("jobs", "for both");
        assertThat(SqsClient.bodies(sqs.receive("second", ""))).containsExactly("for both");
    }

    @Test
    void aReaderOfOneTopicSeesOnlyItsQueueAndChangesNothing() {
        create("{'name': 'hidden'}").expect(200);
        Client reader = root.login(
                root.newUser("{'global': {}, 'streams': {'" + root.get(stream).number("/id")
                        + "': {'topics': {'0': {'read_topic': true}}}}}"),
                "a word");

        assertThat(names(reader, "")).containsExactly("jobs");
        reader.get(stream + "/queues/jobs").expect(200);
        reader.get(stream + "/queues/hidden").refused(403);
        reader.get(stream + "/queues/absent").refused(403);
        reader.get("/streams/absent/queues").refused(403);
        reader.delete(stream + "/queues/jobs").refused(403);
        reader.post(stream + "/queues", "{'name': 'a'}").refused(403);
        reader.post(stream + "/queues", "{'name': 'a', 'topic': 'jobs'}").refused(403);
    }

    @Test
    void aUserWhoMayOnlySendOrPollLearnsTheQueuesSettingsButNoCounts() {
        create("{'name': 'hidden'}").expect(200);
        Reply whole = root.get(stream + "/queues/jobs");
        for (String permission : List.of("send_messages", "poll_messages")) {
            Client user = root.login(
                    root.newUser("{'global': {}, 'streams': {'"
                            + root.get(stream).number("/id") + "': {'topics': {'0': {'" + permission + "': true}}}}}"),
                    "a word");

            Reply seen = user.get(stream + "/queues/jobs").expect(200);
            seen.hasMembers("/group", "id", "name", "partitions_count", "options", "paused");
            for (String member : List.of(
                    "/name", "/url", "/topic_id", "/topic_name", "/durability", "/group/id", "/group/options")) {
                assertThat(seen.at(member)).isEqualTo(whole.at(member));
            }
            user.get(stream + "/queues/hidden").refused(403);
            user.get(stream + "/queues/absent").refused(403);
        }
    }

    @Test
    void anAttributeOfAnSqsMessageNamesItsTask() {
        sqs.on(
                        "jobs",
                        "SendMessage",
                        "'MessageBody': '{}', 'MessageAttributes': {'keptlog-task': {'DataType': 'String', 'StringValue': 'resize'}}")
                .expect(200);
        root.get(stream + "/topics/jobs/consumer-groups/jobs/jobs?task=resize").has("/jobs/0/task", "resize");
    }
}
