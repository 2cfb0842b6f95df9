// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Client;
import java.util.List;
import java.util.Map;

/**
 * The results, cancellations, limits for each key and tasks of {@link SampleData}, which need data directory 9 or
 * cluster catalog 10.
 */
final class SampleResults {
    private static final int LARGE_RESULTS = 6;

    private final SampleData sample;
    private final String stream;
    private final String topic;
    private final String group;
    private int sent;

    SampleResults(SampleData sample, String stream) {
        this.sample = sample;
        this.stream = stream;
        this.topic = stream + "/topics/reports";
        this.group = topic + "/consumer-groups/printer";
    }

    void write() {
        sample.call(
                "POST", stream + "/topics", Client.topicJson("reports", 1, "consumer_offset_durability", "persisted"));
        sample.call(
                "POST",
                topic + "/consumer-groups",
                "{'name':'printer','options':{'lease':'1h','order':'none','result_expiry':'30d',"
                        + "'max_in_flight_per_key':'2','rate_limit_per_key':'100/1h'}}");
        // Large results move to the hidden log, while the last small one can stay in its acknowledgement's record.
        for (int i = 0; i < LARGE_RESULTS; i++) {
            finish("'" + "page ".repeat(12_000) + i + "'");
        }
        finish("{'url':'report.pdf','pages':[1,2.50,null]}");
        send();
        sample.call("POST", sample.claim(group) + "/ack", "");
        int running = send();
        sample.claim(group);
        int waiting = send();
        for (int offset : List.of(running, waiting)) {
            sample.call("POST", group + "/jobs/0/" + offset + "/cancel", "");
        }
        sample.call(
                "PUT", topic + "/schedules/with-task", "{'every':'3650d','task':'print','payload':'{}','paused':true}");

        sample.ask("GET", topic + "/events?from=first", "", Map.of());
        sample.ask("GET", topic + "/schedules/with-task", "", Map.of());
        for (int offset : List.of(0, LARGE_RESULTS, LARGE_RESULTS + 1, running, waiting)) {
            sample.ask("GET", group + "/jobs/0/" + offset, "", Map.of());
        }
    }

    private void finish(String result) {
        int offset = send();
        sample.call(
                "POST",
                sample.claim(group) + "/ack",
                "{'results':[{'offset':%d,'result':%s}]}".formatted(offset, result));
    }

    /** Sends a job, and returns its offset. */
    private int send() {
        sample.send("POST", topic + "/events?key=anna&task=print", "{}", Map.of("Content-Type", "application/json"))
                .expect(201);
        return sent++;
    }
}
