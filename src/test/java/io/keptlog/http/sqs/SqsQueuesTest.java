// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static io.keptlog.system.harness.SqsClient.bodies;
import static io.keptlog.system.harness.SqsClient.refused;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Creating, describing and deleting queues. */
class SqsQueuesTest extends SqsFixture {
    @Autowired
    CatalogService catalog;

    private Reply attributes(String queue) {
        return sqs.on(queue, "GetQueueAttributes", "'AttributeNames': ['All']").expect(200);
    }

    private Reply set(String queue, String attributes) {
        return sqs.on(queue, "SetQueueAttributes", "'Attributes': {" + attributes + "}");
    }

    @Test
    void aQueueIsAPersistedTopicWithAGroup() {
        sqs.call("GetQueueUrl", "{'QueueName': 'jobs'}").has("/QueueUrl", sqs.url("jobs"));
        root.get(stream + "/topics/jobs")
                .has("/partitions_count", 1)
                .has("/options/durability/value", "persisted")
                .has("/options/consumer_offset_durability/value", "persisted")
                .has("/options/idempotency_window/value", "300000000")
                .has("/options/message_expiry/value", "345600000000");
        root.get(stream + "/topics/jobs/consumer-groups/jobs").has("/options/queue/value", "jobs");
        attributes("jobs")
                .has("/Attributes/QueueArn", sqs.arn("jobs"))
                .has("/Attributes/VisibilityTimeout", "30")
                .has("/Attributes/MessageRetentionPeriod", "345600")
                .has("/Attributes/MaximumMessageSize", "1048576");
        sqs.call("GetQueueUrl", "{'QueueName': 'Jobs'}").has("/__type", "com.amazonaws.sqs#QueueDoesNotExist");
    }

    @ParameterizedTest
    @CsvSource({
        "VisibilityTimeout,43200",
        "VisibilityTimeout,0",
        "DelaySeconds,901",
        "MessageRetentionPeriod,60",
        "MaximumMessageSize,1024",
        "ReceiveMessageWaitTimeSeconds,20",
        "ContentBasedDeduplication,true",
        "DeduplicationScope,messageGroup"
    })
    void anAttributeReadsBackAndMustMatchToCreateTheQueueAgain(String name, String value) {
        String given = "'FifoQueue': 'true', '" + name + "': '" + value + "'";
        sqs.create("new.fifo", given).expect(200);
        attributes("new.fifo").has("/Attributes/" + name, value);
        sqs.create("new.fifo", given).expect(200);
        sqs.create("new.fifo", "'FifoQueue': 'true'").expect(200);

        sqs.create("old.fifo", "'FifoQueue': 'true'").expect(200);
        Reply differs = sqs.create("old.fifo", given).has("/__type", "com.amazonaws.sqs#QueueNameExists");
        assertThat(refused(differs, 400, "QueueAlreadyExists"))
                .contains("A queue already exists with the same name and a different value for attribute " + name);
        set("old.fifo", given).expect(200);
        attributes("old.fifo").has("/Attributes/" + name, value);
    }

    @ParameterizedTest
    @CsvSource({
        "VisibilityTimeout,43201,InvalidAttributeValue",
        "DelaySeconds,-1,InvalidAttributeValue",
        "Policy,{},InvalidAttributeValue",
        "KmsMasterKeyId,key,InvalidAttributeValue",
        "SqsManagedSseEnabled,true,InvalidAttributeValue",
        "Colour,red,InvalidAttributeName",
        "QueueArn,arn,InvalidAttributeName",
        "FifoQueue,false,InvalidAttributeName",
        "ContentBasedDeduplication,true,InvalidAttributeName",
        "RedrivePolicy,{},InvalidParameterValue"
    })
    void aBadAttributeCreatesAndChangesNothing(String name, String value, String code) {
        String given = "'" + name + "': '" + value + "', 'MaximumMessageSize': '2048'";
        assertThat(refused(sqs.create("new", given), 400, code)).contains(name);
        root.get(stream + "/topics/new").refused(404);
        refused(set("jobs", given), 400, code);
        attributes("jobs").has("/Attributes/MaximumMessageSize", "1048576");
    }

    @Test
    void namesAreCheckedAndMayBeNumbers() {
        for (String name : List.of("a b", "a.b", "x".repeat(81), "plain.fifo")) {
            refused(sqs.create(name, ""), 400, INVALID);
        }
        refused(sqs.create("plain", "'FifoQueue': 'true'"), 400, INVALID);
        sqs.create("0", "").expect(200);
        sqs.send("0", "x");
        assertThat(stored("jobs")).isEmpty();
        assertThat(bodies(sqs.receive("0", ""))).containsExactly("x");
    }

    @Test
    void workersThatStartTogetherAllGetTheQueue() throws Exception {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Callable<Reply> create = () -> sqs.create("celery", "'VisibilityTimeout': '1800'");
            for (Future<Reply> reply : threads.invokeAll(Collections.nCopies(8, create))) {
                reply.get().expect(200);
            }
        }
    }

    @Test
    void aCreationThatAnEarlierReleaseLeftHalfwayIsFinishedButNoOtherTopicIsTaken(@Autowired PartitionCreator creator) {
        creator.apply(
                1,
                (state, incarnations) -> {
                    StreamEntry parent = state.findStream(Identifier.parse(sqs.account(), "stream"));
                    TopicEntry plain =
                            catalog.newTopic(parent, parent.nextTopicId(), "half", 1, Map.of(), incarnations);
                    TopicEntry half = plain.with("half", plain.options().madeForQueue());
                    return new CatalogChange.DefinitionsApplied(
                            List.of(), List.of(half), List.of(), state.definitions());
                },
                () -> {});
        sqs.create("half", "'MessageRetentionPeriod': '120'").expect(200);
        attributes("half").has("/Attributes/MessageRetentionPeriod", "120");

        root.post(stream + "/topics", Client.topicJson("events", 1)).expect(200);
        refused(sqs.create("events", ""), 400, "QueueAlreadyExists");
    }

    @Test
    void purgingAndDeletingTouchOnlyTheGroupUntilTheLastOneGoes() {
        addQueue("jobs", "second");
        sqs.send("jobs", "in flight");
        sqs.receive("jobs", "");
        sqs.on("second", "SendMessage", "'MessageBody': 'delayed', 'DelaySeconds': 600")
                .expect(200);
        sqs.send("jobs", "visible");
        attributes("jobs")
                .has("/Attributes/ApproximateNumberOfMessages", "1")
                .has("/Attributes/ApproximateNumberOfMessagesNotVisible", "1")
                .has("/Attributes/ApproximateNumberOfMessagesDelayed", "1");

        sqs.on("jobs", "PurgeQueue", "").expect(200);
        attributes("jobs")
                .has("/Attributes/ApproximateNumberOfMessages", "0")
                .has("/Attributes/ApproximateNumberOfMessagesNotVisible", "0")
                .has("/Attributes/ApproximateNumberOfMessagesDelayed", "0");
        sqs.send("jobs", "later");
        assertThat(bodies(sqs.receive("jobs", ""))).containsExactly("later");

        sqs.on("jobs", "DeleteQueue", "").expect(200);
        refused(sqs.on("jobs", "ReceiveMessage", ""), 400, NO_QUEUE);
        assertThat(bodies(sqs.receive("second", ""))).containsExactly("in flight", "visible", "later");
        sqs.on("second", "DeleteQueue", "").expect(200);
        root.get(stream + "/topics/jobs").refused(404);
        sqs.create("jobs", "").expect(200);
        assertThat(sqs.receive("jobs", "").text()).isEqualTo("{}");
    }

    @Test
    void aTopicThatWasNotMadeForAQueueKeepsItsMessagesAndItsRetention() {
        root.post(stream + "/topics", Client.topicJson("events", 2)).expect(200);
        addQueue("events", "hooks");
        sqs.send("hooks", "x");
        set(
                        "hooks",
                        "'MessageRetentionPeriod': '" + attributes("hooks").text("/Attributes/MessageRetentionPeriod")
                                + "'")
                .expect(200);
        sqs.on("hooks", "DeleteQueue", "").expect(200);
        assertThat(stored("events")).containsExactly("x");
        root.get(stream + "/topics/events").has("/options/message_expiry/value", "18446744073709551615");
    }

    @Test
    void queuesAreListedInPagesAndTagsReadBack() {
        sqs.call("CreateQueue", "{'QueueName': 'jobs-2', 'tags': {'team': 'a', 'tier': '1'}}")
                .expect(200);
        sqs.create("mail", "").expect(200);
        Reply first = sqs.call("ListQueues", "{'QueueNamePrefix': 'jobs', 'MaxResults': 1}")
                .has("/QueueUrls", List.of(sqs.url("jobs")));
        sqs.call(
                        "ListQueues",
                        "{'QueueNamePrefix': 'jobs', 'MaxResults': 1, 'NextToken': '" + first.text("/NextToken") + "'}")
                .hasMembers("", "QueueUrls")
                .has("/QueueUrls", List.of(sqs.url("jobs-2")));
        sqs.call("ListQueues", "{'QueueNamePrefix': 'x'}").hasMembers("");

        sqs.on("jobs-2", "TagQueue", "'Tags': {'team': 'b'}").expect(200);
        sqs.on("jobs-2", "UntagQueue", "'TagKeys': ['tier', 'absent']").expect(200);
        root.put(stream + "/topics/jobs-2/consumer-groups/jobs-2", "{'options': {'lease': '5s'}}")
                .expect(200, 204);
        sqs.on("jobs-2", "ListQueueTags", "").has("/Tags", Map.of("team", "b"));
        attributes("jobs-2").has("/Attributes/VisibilityTimeout", "5");
        String many = IntStream.range(0, 50).mapToObj(i -> "'t" + i + "': ''").collect(Collectors.joining(", "));
        refused(sqs.on("jobs-2", "TagQueue", "'Tags': {" + many + "}"), 400, INVALID);
    }

    @Test
    void aMessageMovesAfterExactlyMaxReceiveCountAlsoToAQueueThatWasCreatedAgain() {
        refused(set("jobs", redriveTo("dead", "2")), 400, INVALID);
        sqs.create("dead", "").expect(200);
        refused(set("jobs", redriveTo("dead", "null")), 400, INVALID);
        set("jobs", redriveTo("dead", "\\'2\\'")).expect(200);
        sqs.create("jobs", redriveTo("dead", "2")).expect(200);
        sqs.on("dead", "DeleteQueue", "").expect(200);
        sqs.create("dead", "").expect(200);
        sqs.on("dead", "ListDeadLetterSourceQueues", "").has("/queueUrls", List.of(sqs.url("jobs")));

        String id = sqs.on(
                        "jobs",
                        "SendMessage",
                        "'MessageBody': 'x', 'MessageAttributes': {'n': {'DataType': 'Number', 'StringValue': '1'}}")
                .text("/MessageId");
        sqs.receive("jobs", "'VisibilityTimeout': 0").has("/Messages/0/Attributes/ApproximateReceiveCount", "1");
        sqs.receive("jobs", "'VisibilityTimeout': 0").has("/Messages/0/Attributes/ApproximateReceiveCount", "2");
        assertThat(bodies(sqs.receive("jobs", ""))).isEmpty();
        sqs.receive("dead", "'WaitTimeSeconds': 20")
                .has("/Messages/0/MessageId", id)
                .hasMembers("/Messages/0/MessageAttributes", "n")
                .has("/Messages/0/MessageAttributes/n/DataType", "Number")
                .has("/Messages/0/Attributes/DeadLetterQueueSourceArn", sqs.arn("jobs"));

        root.put(stream + "/topics/jobs/consumer-groups/jobs", "{'options': {'max_deliveries': 7}}")
                .expect(200, 204);
        assertThat(attributes("jobs").text("/Attributes/RedrivePolicy")).contains(sqs.arn("dead"), ":7");
        set("jobs", "'RedrivePolicy': ''").expect(200);
        assertThat(attributes("jobs").text()).doesNotContain("RedrivePolicy");
    }

    @Test
    void aDeadLetterIsRetriedAsInAnyGroup() {
        sqs.create("dead", "").expect(200);
        set("jobs", redriveTo("dead", "1")).expect(200);
        String id = sqs.send("jobs", "x");
        sqs.receive("jobs", "'VisibilityTimeout': 0").has("/Messages/0/MessageId", id);
        assertThat(bodies(sqs.receive("jobs", ""))).isEmpty();

        root.post(stream + "/topics/jobs/consumer-groups/jobs/jobs/retry", "{'state': 'dead'}")
                .has("/count", 1);
        sqs.receive("jobs", "'WaitTimeSeconds': 20").has("/Messages/0/MessageId", id);
    }

    @Test
    void aQueueGoesOnAfterItsTopicWasPurged() {
        sqs.send("jobs", "old");
        String handle = "'ReceiptHandle': '" + sqs.receive("jobs", "").text("/Messages/0/ReceiptHandle") + "'";
        root.delete(stream + "/topics/jobs/purge").expect(204);
        root.produce(stream + "/topics/jobs", 0, "new");

        sqs.on("jobs", "DeleteMessage", handle).expect(200);
        assertThat(bodies(sqs.receive("jobs", ""))).containsExactly("new");
    }
}
