// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Publishing without an AWS client. The model test checks that the right queues get the message. */
class PublishRouteTest extends SnsFixture {
    private String publish;

    @BeforeEach
    void subscribe() {
        publish = stream + "/sns-topics/news/publish";
        root.put(stream + "/sns-topics/news/subscriptions/a", "{}").expect(200);
    }

    @Test
    void aDryRunStoresAndCountsNothing() {
        Reply reply = root.post(publish, "{'message': 'x', 'dry_run': true}").expect(200);
        root.post(publish, "{'message': '', 'dry_run': true}").expect(400);

        reply.has("/subscriptions/0/queue", "a").has("/subscriptions/0/matches", true);
        assertThat(reply.json().has("message_id")).isFalse();
        root.get(stream + "/sns-topics/news").has("/published", 0).has("/refused", 0);
        root.get(stream + "/topics/a").has("/messages_count", 0);
    }

    @Test
    void aRetryWithTheSameKeyStoresNoSecondCopy() {
        String id = withKey("first").has("/duplicate", false).text("/message_id");

        withKey("first").has("/message_id", id).has("/duplicate", true);
        assertThat(withKey("second").text("/message_id")).isNotEqualTo(id);
        root.get(stream + "/topics/a").has("/messages_count", 2);
        assertThat(root.get(stream + "/topics/a/events").text()).contains(id, "arn:aws:sns:us-east-1:");
    }

    @Test
    void aFifoTopicSaysThatItHasDroppedADuplicateWithOrWithoutSubscriptions() {
        sns.create("t.fifo").expect(200);
        String fifo = stream + "/sns-topics/t.fifo/publish";
        String body = "{'message': '%s', 'group_id': 'g', 'deduplication_id': '%s'}";
        root.post(fifo, body, "to nobody", "1").has("/duplicate", false);
        root.post(fifo, body, "to nobody", "1").has("/duplicate", true);

        sns.subscribe("t.fifo", "a").expect(200);
        String id = root.post(fifo, body, "first", "2").has("/duplicate", false).text("/message_id");
        root.post(fifo, body, "second", "2").has("/duplicate", true).has("/message_id", id);

        root.get(stream + "/topics/a").has("/messages_count", 1);
    }

    @Test
    void aMessageCanBeAsLargeAsItsTopicAllows() {
        root.post(publish, "{'message': '%s'}", "x".repeat(256 << 10)).expect(200);
        assertThat(root.post(publish, "{'message': 'x%s'}", "x".repeat(256 << 10))
                        .expect(400)
                        .text())
                .contains("MaximumMessageSize");
    }

    private Reply withKey(String message) {
        return root.send("POST", publish, "{\"message\": \"" + message + "\"}", "Idempotency-Key", "k")
                .expect(200);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{} | must not be empty",
                "{'message': '\\ud800'} | surrogate",
                "{'message': 'x', 'dryrun': true} | dry_run",
                "{'message': 'x', 'attributes': {'n': 5}} | must be a string",
                "{'message': 'x', 'attributes': {'n': null}} | must be a string",
                "{'message': 'x', 'attributes': {'AWS.n': 'v'}} | needs a name",
                "{'message': 'x', 'deduplication_id': 'd'} | only for FIFO"
            })
    void anInvalidMessageIsRefusedWithItsCause(String body, String cause) {
        assertThat(root.post(publish, body).expect(400).text()).contains(cause);
    }

    @Test
    void itNeedsThePermissionToSendToTheWholeStream() {
        String body = "{'message': 'x', 'dry_run': true}";
        String ofOneTopic =
                "{'global': {}, 'streams': {'" + streamId + "': {'topics': {'0': {'send_messages': true}}}}}";
        String ofTheStream = "{'global': {}, 'streams': {'" + streamId + "': {'send_messages': true}}}";

        userWith(ofOneTopic).post(publish, body).expect(403);
        userWith("{'global': {'read_streams': true}}").post(publish, body).expect(403);
        userWith(ofTheStream).post(publish, body).expect(200);
        root.post(stream + "/sns-topics/none/publish", body).expect(404);
    }

    private Client userWith(String permissions) {
        return root.as(root.newUser(permissions), "a word");
    }
}
