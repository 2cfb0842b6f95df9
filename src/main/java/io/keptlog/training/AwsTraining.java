// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import io.keptlog.access.SignatureV4;
import io.keptlog.access.SignatureV4.Service;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.commons.codec.digest.DigestUtils;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The part of the {@link TrainingRun} that uses a queue of SQS, and a topic of SNS that the queue subscribes to. */
final class AwsTraining {
    private static final String NAME = "aws";
    private static final String REGION = "us-east-1";
    private static final String BODY = "x".repeat(200);
    private static final int BATCH = 10;

    private final JsonNode key;

    private AwsTraining(JsonNode key) {
        this.key = key;
    }

    static void run(List<String> urls, String login, Duration length)
            throws IOException, InterruptedException, ExecutionException {
        String first = urls.getFirst();
        var _ = TrainingClient.post(first + "/streams", login, Map.of("name", NAME));
        var client = new AwsTraining(
                TrainingClient.post(first + "/access-keys", login, Map.of("stream", NAME, "name", NAME)));
        String queue = client.sqs(first, "CreateQueue", Map.of("QueueName", NAME))
                .path("QueueUrl")
                .asString();
        String queueArn = client.sqs(
                        first, "GetQueueAttributes", Map.of("QueueUrl", queue, "AttributeNames", List.of("All")))
                .at("/Attributes/QueueArn")
                .asString();
        String topicArn = queueArn.replace(":sqs:", ":sns:");
        client.sns(first, "Action=CreateTopic&Name=" + NAME);
        client.sns(first, "Action=Subscribe&Protocol=sqs&TopicArn=" + topicArn + "&Endpoint=" + queueArn);
        TrainingClient.repeat(length, urls, (url, round) -> {
            if (round % 5 == 0) {
                client.sns(url, "Action=Publish&TopicArn=" + topicArn + "&Message=" + BODY);
            }
            client.work(url, queue, round % 2 == 0 ? 1 : BATCH);
        });
    }

    private void work(String url, String queue, int messages) throws IOException, InterruptedException {
        forEach(
                url,
                queue,
                "SendMessage",
                "MessageBody",
                Stream.generate(() -> BODY).limit(messages).toList());
        JsonNode received = sqs(
                url,
                "ReceiveMessage",
                Map.of(
                        "QueueUrl",
                        queue,
                        "MaxNumberOfMessages",
                        messages,
                        "WaitTimeSeconds",
                        1,
                        "VisibilityTimeout",
                        600,
                        "MessageSystemAttributeNames",
                        List.of("All")));
        forEach(url, queue, "DeleteMessage", "ReceiptHandle", received.findValuesAsString("ReceiptHandle"));
    }

    /** Calls the action for one value, and its batch for several. */
    private void forEach(String url, String queue, String action, String member, List<String> values)
            throws IOException, InterruptedException {
        if (values.size() == 1) {
            var _ = sqs(url, action, Map.of("QueueUrl", queue, member, values.getFirst()));
        } else if (!values.isEmpty()) {
            var entries = IntStream.range(0, values.size())
                    .mapToObj(i -> Map.of("Id", "m" + i, member, values.get(i)))
                    .toList();
            var _ = sqs(url, action + "Batch", Map.of("QueueUrl", queue, "Entries", entries));
        }
    }

    private JsonNode sqs(String url, String action, Map<String, ?> members) throws IOException, InterruptedException {
        var headers =
                Map.of("content-type", "application/x-amz-json-1.0", SignatureV4.TARGET_HEADER, "AmazonSQS." + action);
        return JsonMapper.shared()
                .readTree(signAndSend(
                        url, Service.SQS, headers, JsonMapper.shared().writeValueAsString(members)));
    }

    private void sns(String url, String form) throws IOException, InterruptedException {
        String _ = signAndSend(url, Service.SNS, Map.of("content-type", "application/x-www-form-urlencoded"), form);
    }

    private String signAndSend(String url, Service service, Map<String, String> ofService, String body)
            throws IOException, InterruptedException {
        String time = SignatureV4.TIME.format(Instant.now());
        var headers = new TreeMap<>(ofService);
        headers.putAll(Map.of(
                "host",
                URI.create(url).getAuthority(),
                "x-amz-date",
                time,
                "amz-sdk-invocation-id",
                UUID.randomUUID().toString()));
        String unsigned = "%s Credential=%s/%s/%s/%s/aws4_request, SignedHeaders=%s, Signature="
                .formatted(
                        SignatureV4.ALGORITHM,
                        key.path("access_key_id").asString(),
                        time.substring(0, time.indexOf('T')),
                        REGION,
                        service.signingName(),
                        String.join(";", headers.keySet()));
        var request = new SignatureV4.SignedRequest(
                service,
                "POST",
                "/",
                null,
                name -> Stream.ofNullable(headers.get(name)).toList(),
                DigestUtils.sha256Hex(body));
        headers.put(
                "authorization",
                unsigned
                        + SignatureV4.parse(unsigned)
                                .compute(
                                        request,
                                        time,
                                        key.path("secret_access_key").asString()));
        // The HTTP client sets it.
        headers.remove("host");
        return TrainingClient.send("POST", url + "/", headers, body);
    }
}
