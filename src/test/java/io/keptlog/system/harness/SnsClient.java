// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Calls SNS actions with the key of an {@link SqsClient}. Parameters and headers are names and values in turns. */
public record SnsClient(SqsClient sqs, List<String> headers) {
    public SnsClient(SqsClient sqs) {
        this(sqs, List.of());
    }

    /** As an SDK marks the attempts of one call. */
    public SnsClient attempt(String invocationId, int number) {
        return new SnsClient(
                sqs, List.of("amz-sdk-invocation-id", invocationId, "amz-sdk-request", "attempt=" + number));
    }

    public String arn(String topic) {
        return "arn:aws:sns:" + SqsClient.REGION + ":" + sqs.account() + ":" + topic;
    }

    public Reply call(String action, String... parameters) {
        return sqs.form(
                Clock.systemUTC(),
                "sns",
                "/",
                SqsClient.encode(and(parameters, "Action", action)),
                headers.toArray(String[]::new));
    }

    public Reply on(String topic, String action, String... parameters) {
        return call(action, and(parameters, "TopicArn", arn(topic)));
    }

    public Reply create(String topic, String... attributes) {
        return call(
                "CreateTopic",
                and(
                        attributes(topic.endsWith(".fifo") ? and(attributes, "FifoTopic", "true") : attributes),
                        "Name",
                        topic));
    }

    public Reply subscribe(String topic, String queue, String... attributes) {
        return on(topic, "Subscribe", and(attributes(attributes), "Protocol", "sqs", "Endpoint", sqs.arn(queue)));
    }

    public Reply subscribeRaw(String topic, String queue) {
        return subscribe(topic, queue, "RawMessageDelivery", "true");
    }

    public Reply publish(String topic, String message, String... parameters) {
        return on(topic, "Publish", and(parameters, "Message", message));
    }

    public Reply publishInOrder(String topic, String message, String group, String deduplicationId) {
        return publish(topic, message, "MessageGroupId", group, "MessageDeduplicationId", deduplicationId);
    }

    private static String[] attributes(String[] pairs) {
        return IntStream.range(0, pairs.length)
                .boxed()
                .flatMap(i -> Stream.of("Attributes.entry." + (i / 2 + 1) + (i % 2 == 0 ? ".key" : ".value"), pairs[i]))
                .toArray(String[]::new);
    }

    public static String[] and(String[] first, String... more) {
        return Stream.concat(Stream.of(first), Stream.of(more)).toArray(String[]::new);
    }

    /** The text of an element of a successful reply. */
    public static String value(Reply reply, String element) {
        return SqsClient.xml(reply.expect(200), "//" + element).getFirst();
    }

    /** Requires an error as SNS has them, and returns its message. */
    public static String refused(Reply reply, int status, String code) {
        assertThat(SqsClient.xml(reply.expect(status), "/ErrorResponse/Error/Code"))
                .as(reply.toString())
                .containsExactly(code);
        return SqsClient.xml(reply, "//Message").getFirst();
    }

    /** Receives and deletes all that a queue has, and returns the bodies. */
    public List<String> drain(String queue) {
        var bodies = new ArrayList<String>();
        for (Reply some = sqs.receive(queue, ""); !some.at("/Messages").isEmpty(); some = sqs.receive(queue, "")) {
            bodies.addAll(SqsClient.bodies(some));
            some.at("/Messages")
                    .forEach(one -> sqs.on(
                                    queue,
                                    "DeleteMessage",
                                    "'ReceiptHandle': '"
                                            + one.path("ReceiptHandle").asString() + "'")
                            .expect(200));
        }
        return bodies;
    }
}
