// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** A message keeps the key that routed it. */
@ServerTest
class StoredKeysTest {
    @Autowired
    Client root;

    @Test
    void theSamePayloadWithAnotherKeyIsNoRetry() {
        String events = root.newTopic(1) + "/events";
        String[] first = {"Keptlog-Producer-Id", "7", "Keptlog-Producer-Epoch", "0", "Keptlog-Producer-Sequence", "0"};
        root.send("POST", events + "?key=alice", "paid", first).expect(201);
        root.send("POST", events + "?key=bob", "paid", first).refused(409, 409, "sequence_reused");
        root.send("POST", events + "?key=bob&partition_id=0", "paid", first).refused(409, 409, "sequence_reused");
        root.send("POST", events + "?key=alice", "paid", first).expect(200);
        assertThat(EventsFixture.each(root.get(events), "key")).containsExactly("'alice'");
    }

    @Test
    void aPollShowsWhatOnlyAnEventHasOnRequest() {
        String topic = root.newTopic(1);
        String longValue = "x".repeat(300);
        root.send("POST", topic + "/events?key=c4", "a", "Content-Type", "text/csv", "Keptlog-Header-Long", longValue)
                .expect(201);

        assertThat(root.poll(topic, "kind=first").at("/messages/0").has("event"))
                .isFalse();
        Reply polled = root.poll(topic, "kind=first&with_event=true")
                .has("/messages/0/event/key", "c4")
                .has("/messages/0/event/content_type", "text/csv")
                .has("/messages/0/event/headers/long", longValue);
        assertThat(polled.payloads()).containsExactly("a");
        assertThat(polled.headers().allValues("Keptlog-Warning")).isEmpty();
    }

    @Test
    void everyFormOfBodyStoresItsKey() {
        String topic = root.newTopic(1);
        String key = "'partitioning': {'kind': 'messages_key', 'value': '/wA='}";
        String messages = "'messages': [{'payload': 'YQ=='}, {'payload': 'Yg==', 'user_headers': 'AQI='}]";
        root.post(topic + "/messages", "{" + key + "," + messages + "}").expect(201);
        root.post(topic + "/messages", "{" + messages + "," + key + "}").expect(201);
        root.send("POST", topic + "/messages", "c", "Content-Type", Client.BYTES, "Keptlog-Key", "k1")
                .expect(201);
        root.send("POST", topic + "/messages", "d\n\ne", "Content-Type", Client.NDJSON, "Keptlog-Key", "k2")
                .expect(201);
        root.produce(topic, 0, "f");

        Reply polled = root.poll(topic, "kind=first");
        assertThat(polled.payloads()).containsExactly("a", "b", "a", "b", "c", "d", "", "e", "f");
        assertThat(polled.at("/messages")
                        .valueStream()
                        .map(message -> message.path("key").asString("none")))
                .containsExactly("/wA=", "/wA=", "/wA=", "/wA=", "azE=", "azI=", "azI=", "azI=", "none");
        polled.has("/messages/3/user_headers", "AQI=").has("/messages/4/header/user_headers_length", 0);
        assertThat(polled.at("/messages/4/user_headers")).isEmpty();
    }
}
