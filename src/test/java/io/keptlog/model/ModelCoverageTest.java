// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.CaseFormat;
import io.keptlog.service.catalog.TopicOption;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.sqs.QueueAttribute;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Each call that changes something, and each option, is in the model or is excused here with a reason. */
class ModelCoverageTest {
    private static final Map<String, String> CALLS = Map.of(
            "They decide who may call, and touch no message.",
            "changePassword logout refreshToken deleteAccessKey"
                    + " createPersonalAccessToken deletePersonalAccessToken loginWithPersonalAccessToken createReadLink"
                    + " rotateSigningKey",
            "They place copies on bookies, which the simulated machine does not have.",
            "setPersistence removePersistence setBookieRack removeBookie repairReplication",
            "It changes the name or the quorums of a stream, and groups know their stream by its id.",
            "updateStream",
            "It leaves no group to check.",
            "deleteStream",
            "It stores the offset of a plain consumer, which has no jobs.",
            "pollDeferredAndCommit",
            "They only read.",
            "explainToken takeSnapshot GetQueueUrl GetQueueAttributes ListQueues ListQueueTags ListDeadLetterSourceQueues ListMessageMoveTasks"
                    + " ListTopics GetTopicAttributes ListTagsForResource ListSubscriptions ListSubscriptionsByTopic GetSubscriptionAttributes",
            "Tags of SNS topics have no effect.",
            "TagResource UntagResource",
            "They are always refused.",
            "AddPermission RemovePermission");

    private static final Map<String, String> OPTIONS = Map.of(
            "They are reported, but have no effect.",
            "compression_algorithm FifoThroughputLimit Policy KmsMasterKeyId KmsDataKeyReusePeriodSeconds SqsManagedSseEnabled",
            "They only refuse a request, before anything is stored. That also holds for the MaximumMessageSize of an SNS topic.",
            "replication_factor MaximumMessageSize",
            "They can only be read.",
            "QueueArn CreatedTimestamp LastModifiedTimestamp ApproximateNumberOfMessages"
                    + " ApproximateNumberOfMessagesNotVisible ApproximateNumberOfMessagesDelayed");

    /** OpenApiFileTest keeps openapi.yaml equal to the routes. */
    @Test
    void everyRouteThatChangesSomethingAndEveryAwsActionIsAnOperation() throws Exception {
        JsonNode api = JsonMapper.shared().valueToTree(new Yaml().load(Files.readString(Path.of("openapi.yaml"))));
        Stream<String> routes = api.path("paths")
                .valueStream()
                .flatMap(JsonNode::propertyStream)
                .filter(route -> !Set.of("get", "head", "options").contains(route.getKey()))
                .map(route -> route.getValue().path("operationId").asString());
        Stream<String> actions = Stream.of(
                        Class.forName("io.keptlog.http.sqs.Action"), Class.forName("io.keptlog.http.sns.SnsAction"))
                .flatMap(type -> Stream.of(type.getEnumConstants()))
                .map(action -> CaseFormat.UPPER_UNDERSCORE.to(CaseFormat.UPPER_CAMEL, action.toString()));

        requireCovered(
                Stream.concat(routes, actions),
                Stream.of(Operation.values()).flatMap(one -> one.calls.stream()),
                CALLS);
    }

    @Test
    void everyOptionOfTopicsGroupsAndQueuesIsTried() {
        Stream<String> offered = Stream.of(
                        Stream.of(TopicOption.values())
                                .map(option -> option.name().toLowerCase(Locale.ROOT)),
                        GroupOption.KEYS.stream(),
                        Stream.of(QueueAttribute.values()).map(QueueAttribute::wireName))
                .flatMap(Function.identity());
        Stream<String> tried = Stream.of(
                        Options.OF_TOPICS, Options.OF_GROUPS, Options.OF_QUEUES, Options.OF_FIFO_QUEUES)
                .flatMap(List::stream)
                .map(Options.Option::key);

        requireCovered(
                offered,
                Stream.concat(tried, Stream.of(Queues.FIFO, Queues.REDRIVE, Queues.ALLOW, Group.DEAD_LETTER_QUEUE)),
                OPTIONS);
    }

    private static void requireCovered(Stream<String> offered, Stream<String> modelled, Map<String, String> excuses) {
        Stream<String> excused = excuses.values().stream().flatMap(names -> Stream.of(names.split(" ")));
        assertThat(Stream.concat(modelled, excused))
                .as("add what is new to Operation or Options, or excuse it in this test")
                .containsExactlyInAnyOrderElementsOf(offered.toList());
    }
}
