// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A consumer group as one user sees it, with the calls of a worker. */
public record WorkGroup(Client user, String topic, String name) {
    /** @param options the inside of the JSON object, with single quotes */
    public static WorkGroup create(Client user, String topic, String options) {
        var group = new WorkGroup(user, topic, Client.freshName("group"));
        user.post(topic + "/consumer-groups", "{'name': '%s', 'options': {" + options + "}}", group.name)
                .expect(200);
        return group;
    }

    public WorkGroup as(Client other) {
        return new WorkGroup(other, topic, name);
    }

    public String path() {
        return topic + "/consumer-groups/" + name;
    }

    public Reply get() {
        return user.get(path()).expect(200);
    }

    public Reply set(String options) {
        return user.put(path(), "{'options': {" + options + "}}");
    }

    /** Sends one event for each key; its text is the key. */
    public WorkGroup fill(String... keys) {
        for (String key : keys) {
            user.send("POST", topic + "/events?key=" + key, key).expect(201);
        }
        return this;
    }

    /** Sends one event for each key to partition 0 in one request, whose last event waits for the others. */
    public WorkGroup fillBatch(String... keys) {
        String events = Stream.of(keys)
                .map(key -> "{\"text\": \"" + key + "\", \"key\": \"" + key + "\"}")
                .collect(Collectors.joining(",", "{\"events\": [", "]}"));
        user.send(
                        "POST",
                        topic + "/events?last=true&partition_id=0",
                        events,
                        "Content-Type",
                        "application/vnd.keptlog.events+json",
                        "Idempotency-Key",
                        Client.freshName("batch"))
                .expect(201);
        return this;
    }

    /** Sends so many events with these parameters, such as {@code unique=a}, each in a request of its own. */
    public WorkGroup fillWith(String query, int count) {
        for (int i = 0; i < count; i++) {
            user.send("POST", topic + "/events?" + query, "job " + i).expect(201);
        }
        return this;
    }

    public Reply claim(String query, String... headers) {
        return user.send("POST", path() + "/claims" + (query.isEmpty() ? "" : "?" + query), "", headers);
    }

    /** Sends the body as {@code curl -d} does. */
    public Reply post(String below, String json) {
        return user.send(
                "POST", path() + below, json.replace('\'', '"'), "Content-Type", "application/x-www-form-urlencoded");
    }

    /** @param verb ack, extend or release */
    public Reply say(Reply claim, String verb, String json) {
        return post("/claims/" + claim.expect(200).text("/claim_id") + "/" + verb, json);
    }

    public Reply rejectNext() {
        return say(claim(""), "release", "{'outcome': 'reject', 'reason': 'no such customer'}")
                .expect(200);
    }

    public static List<Long> offsets(Reply claim) {
        return claim.expect(200)
                .at("/events")
                .valueStream()
                .map(event -> event.path("offset").asLong())
                .toList();
    }
}
