// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SqsClient;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.boot.test.web.server.LocalServerPort;

/** A new stream with the queue {@code jobs}, and a key of the first user for it. */
@ServerTest
abstract class SqsFixture {
    static final String INVALID = "InvalidParameterValue";
    static final String NO_QUEUE = "AWS.SimpleQueueService.NonExistentQueue";

    @LocalServerPort
    int port;

    Client root;
    String stream;
    SqsClient sqs;

    @BeforeEach
    void aQueue() {
        root = new Client(server());
        stream = root.newStream();
        sqs = SqsClient.of(server(), root, stream);
        sqs.create("jobs", "").expect(200);
    }

    /** A user can have only so many keys. */
    @AfterEach
    void deleteTheKey() {
        root.delete("/access-keys/" + sqs.keyName());
    }

    String server() {
        return "http://127.0.0.1:" + port;
    }

    /** The payloads of a topic, as texts. */
    List<String> stored(String topic) {
        return root.get(stream + "/topics/" + topic + "/events?payload=base64")
                .expect(200)
                .at("/events")
                .valueStream()
                .map(event -> new String(
                        Base64.getDecoder().decode(event.path("base64").asString()), UTF_8))
                .toList();
    }

    void addQueue(String topic, String queue) {
        root.post(
                        stream + "/topics/" + topic + "/consumer-groups",
                        "{'name': '%s', 'options': {'queue': '%s'}}",
                        "for-" + queue,
                        queue)
                .expect(200, 201);
    }

    String redriveTo(String queue, String count) {
        return "'RedrivePolicy': '{\\'deadLetterTargetArn\\': \\'" + sqs.arn(queue) + "\\', \\'maxReceiveCount\\': "
                + count + "}'";
    }
}
