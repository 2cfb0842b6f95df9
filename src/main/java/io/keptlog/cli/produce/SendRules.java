// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.TopicName;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.util.Map;

/**
 * What a topic asks of its senders. The reply to a request without events says so, also to a user who may only send.
 *
 * @param partitionCount negative if the server has not told it
 * @param tasksTakeObjects whether a job with a task is refused unless its payload is a JSON object
 */
record SendRules(int partitionCount, int eventMaxBytes, boolean tasksTakeObjects) {
    private static final SendRules UNKNOWN = new SendRules(-1, Limits.PAYLOAD_MAX_BYTES, false);

    static SendRules ask(ServerClient client, TopicName topic) throws IOException, InterruptedException {
        try {
            Answer reply = client.send(
                    "POST",
                    topic.path() + "/events",
                    Body.of("{\"events\":[]}".getBytes(UTF_8)),
                    Map.of("Content-Type", "application/vnd.keptlog.events+json"));
            return new SendRules(
                    number(reply, "Keptlog-Partitions-Count", UNKNOWN.partitionCount),
                    number(reply, "Keptlog-Max-Event-Bytes", UNKNOWN.eventMaxBytes),
                    reply.header("Keptlog-Task-Payload").contains("json-object"));
        } catch (ServerRefused e) {
            if (e.isTransient()) {
                throw e;
            }
            // The same cause fails the first messages, which report it.
            return UNKNOWN;
        }
    }

    private static int number(Answer reply, String header, int otherwise) {
        return reply.header(header).stream()
                .mapToInt(Integer::parseInt)
                .findFirst()
                .orElse(otherwise);
    }
}
