// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * The jobs of {@link SampleData} that are in the middle of their lives while they have a name, an expiry or a batch.
 * They need data directory 10 or cluster catalog 11. Each has a payload of its own, by which the model test knows it.
 */
final class SampleTasks {
    private static final Map<String, String> JSON = Map.of("Content-Type", "application/json");
    private static final String LATER = "&deliver_after=300d";
    private static final String RETRY = "{'outcome':'retry','delay':'12h','reason':'the provider is away'}";
    private static final String SNOOZE = "{'outcome':'return','delay':'12h'}";

    private final SampleData sample;
    private final String stream;
    private int payloads;

    /** @param stream the stream's name */
    SampleTasks(SampleData sample, String stream) {
        this.sample = sample;
        this.stream = stream;
    }

    void write() {
        names("unique");
        names("replace");
        expiries();
        batchWithResults();
    }

    /** A job has no key, its name as its key, as the libraries of 0.9.0 send it, or a key of its own. */
    private void names(String option) {
        var queue = new Queue(option);
        for (String key : List.of("", "&key=%1$s", "&key=acme")) {
            String named = option + "=%1$s" + key;
            String suffix = "-" + queue.jobs;

            queue.send(named.formatted("retrying" + suffix));
            queue.release(RETRY);
            queue.send(named.formatted("retrying" + suffix) + LATER);

            queue.send(named.formatted("snoozed" + suffix));
            queue.release(SNOOZE);

            queue.send(named.formatted("waiting" + suffix) + LATER);
            queue.send(named.formatted("waiting" + suffix) + LATER);
        }
        queue.send(option + "=of-two-keys&key=acme" + LATER);
        queue.send(option + "=of-two-keys&key=globex" + LATER);
        queue.send(option + "=running");
        sample.claim(queue.group);
        queue.send(option + "=running" + LATER);
        queue.send(option + "=ready");
        queue.askAboutJobs();
    }

    private void expiries() {
        var queue = new Queue("expiring");
        for (String outcome : List.of(RETRY, SNOOZE, "{'outcome':'reject','reason':'no such customer'}")) {
            queue.send("expires=300d");
            queue.release(outcome);
        }
        queue.send("expires=300d");
        queue.send("expires=300d&deliver_at=" + Instant.now().minus(Duration.ofDays(301)));
        queue.askAboutJobs();
    }

    /** The last job is held, because one job of its batch has a result and the other is retrying. */
    private void batchWithResults() {
        var queue = new Queue("summed");
        sample.send(
                        "POST",
                        queue.topic + "/events?last=true",
                        "{'events':[{'data':'five'},{'data':'seven'},{'data':'sum'}]}",
                        Map.of("Content-Type", "application/vnd.keptlog.events+json", "Idempotency-Key", "may"))
                .expect(201);
        queue.jobs = 3;
        sample.call("POST", sample.claim(queue.group) + "/ack", "{'results':[{'offset':0,'result':5}]}");
        queue.release(RETRY);
        queue.askAboutJobs();
    }

    /** A new topic with one partition and one group. */
    private final class Queue {
        final String topic;
        final String group;
        int jobs;

        Queue(String name) {
            String topics = "/streams/" + stream + "/topics";
            sample.call("POST", topics, Client.topicJson(name, 1, "consumer_offset_durability", "persisted"));
            topic = topics + "/" + name;
            group = topic + "/consumer-groups/worker";
            sample.call(
                    "POST", topic + "/consumer-groups", "{'name':'worker','options':{'lease':'1h','order':'none'}}");
        }

        void send(String options) {
            sample.send("POST", topic + "/events?task=price&" + options, "{'price':" + payloads++ + "}", JSON)
                    .expect(201);
            jobs++;
        }

        /** Claims the only job that is ready, and releases it. */
        void release(String body) {
            sample.call("POST", sample.claim(group) + "/release", body);
        }

        void askAboutJobs() {
            // A count waits until the group has decided between all jobs of one name.
            sample.call("GET", group, "");
            for (int offset = 0; offset < jobs; offset++) {
                sample.ask("GET", group + "/jobs/0/" + offset, "", Map.of());
            }
            for (String state : List.of("scheduled", "retrying", "dead")) {
                sample.ask("GET", group + "/jobs?state=" + state, "", Map.of());
            }
        }
    }
}
