// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Client;
import java.util.List;
import java.util.Map;

/**
 * The names, expiries, batches and declared schedules of {@link SampleData}, which need data directory 10 or cluster
 * catalog 11.
 */
final class SampleJobOptions {
    private static final Map<String, String> JSON = Map.of("Content-Type", "application/json");
    private static final String RARELY = "'every':'3650d','task':'report','payload':'{}'";

    private final SampleData sample;
    private final String stream;

    /** @param stream the stream's name */
    SampleJobOptions(SampleData sample, String stream) {
        this.sample = sample;
        this.stream = stream;
    }

    void write() {
        namesAndExpiries();
        batch();
        severalKeys();
        schedules();
        sample.user(stream + "-operator", "{'global':{'manage_jobs':true},'streams':null}");
    }

    /** Two jobs give way and one expires. Of the others, one is a dead letter and three wait. */
    private void namesAndExpiries() {
        String topic = topic("named", 1);
        String group = group(topic);
        List<String> jobs = List.of(
                "expires=1ms",
                "replace=doc-7&deliver_after=300d",
                "replace=doc-7&deliver_after=300d",
                "unique=doc-8&deliver_after=200d",
                "unique=doc-8&deliver_after=300d",
                "expires=300d&deliver_after=1d",
                "unique=doc-9&expires=300d");
        sample.send("POST", topic + "/events?task=reindex&" + jobs.getFirst(), "{}", JSON)
                .expect(201);
        sample.call("GET", group + "/jobs/0/0?wait=30s", "");
        for (String options : jobs.subList(1, jobs.size())) {
            sample.send("POST", topic + "/events?task=reindex&" + options, "{}", JSON)
                    .expect(201);
        }
        sample.call("POST", sample.claim(group) + "/release", "{'outcome':'reject','reason':'no such document'}");
        // A count waits until the group has decided between all jobs of one name.
        sample.call("GET", group, "");

        sample.ask("GET", topic + "/events?from=first", "", Map.of());
        askAboutJobs(group, jobs.size());
        // These calls find their jobs only if the group still has the names.
        for (String name : List.of("doc-7", "doc-8")) {
            sample.ask("POST", group + "/jobs/cancel-waiting", "{'task':'reindex','name':'" + name + "'}", JSON);
        }
    }

    /** The last job is held, because its batch has a job that is done, a dead one, a cancelled one and an open one. */
    private void batch() {
        String topic = topic("batched", 1);
        String group = group(topic);
        sendTwice(topic + "/events?last=true&ids=true", "{'data':0},{'data':1},{'data':2},{'data':3},{'data':'last'}");
        sample.call("POST", sample.claim(group) + "/ack", "");
        sample.call("POST", sample.claim(group) + "/release", "{'outcome':'reject','reason':'no such page'}");
        sample.call("POST", group + "/jobs/0/2/cancel", "");
        askAboutJobs(group, 5);
    }

    /** Each partition stores its share of this request under a key of its own. */
    private void severalKeys() {
        sendTwice(
                topic("shared", 2) + "/events?ids=true",
                "{'data':0,'key':'anna'},{'data':1,'key':'ben'},{'data':2,'key':'carl'},{'data':3,'unique':'dora'}");
    }

    private void schedules() {
        String schedules = topic("declared", 2) + "/schedules";
        sample.call(
                "PUT",
                schedules + "/of-a-customer",
                "{" + RARELY + ",'declared_by':'runtime','unique':true,'expires':'300d'}");
        for (String name : List.of("of-the-code", "dropped")) {
            sample.call("PUT", schedules + "/" + name, "{" + RARELY + ",'declared_by':'code'}");
        }
        sample.call("POST", schedules + "/dropped/pause", "{'dropped_by':'code'}");
        sample.ask("GET", schedules, "", Map.of());
    }

    /** Sends the events now, and repeats the request among the questions. */
    private void sendTwice(String path, String events) {
        String body = "{'events':[" + events + "]}";
        Map<String, String> headers =
                Map.of("Content-Type", "application/vnd.keptlog.events+json", "Idempotency-Key", "order-1");
        sample.send("POST", path, body, headers).expect(201);
        sample.ask("POST", path, body, headers);
    }

    private void askAboutJobs(String group, int count) {
        for (int offset = 0; offset < count; offset++) {
            sample.ask("GET", group + "/jobs/0/" + offset, "", Map.of());
        }
    }

    /** Creates a topic, and returns its path. */
    private String topic(String name, int partitions) {
        String topics = "/streams/" + stream + "/topics";
        sample.call(
                "POST",
                topics,
                Client.topicJson(
                        name, partitions, "consumer_offset_durability", "persisted", "idempotency_window", "30 days"));
        return topics + "/" + name;
    }

    /** Creates a group, and returns its path. */
    private String group(String topic) {
        sample.call("POST", topic + "/consumer-groups", "{'name':'worker','options':{'lease':'1h','order':'none'}}");
        return topic + "/consumer-groups/worker";
    }
}
