// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

/** {@code GET G/tasks}, and the metrics of tasks. */
@ServerTest
class GroupTasksTest {
    @Autowired
    Client root;

    private WorkGroup group(String options) {
        return WorkGroup.create(root, root.newTopic(1), options);
    }

    private Reply figures(WorkGroup group, String query) {
        return root.get(group.path() + "/tasks" + query).expect(200);
    }

    private List<String> series(WorkGroup group, String name) {
        return root.get("/actuator/prometheus")
                .text()
                .lines()
                .filter(line -> line.startsWith(name + "{") && line.contains("group=\"" + group.name() + "\""))
                .toList();
    }

    @Test
    void eachTaskCountsItsOwnJobsOnce() {
        WorkGroup group = group("'max_deliveries': 2").fillWith("task=ocr", 3).fillWith("task=mail", 1);
        group.fill("without-a-task");
        Reply claim = group.claim("max_messages=5");
        group.say(claim, "release", "{'offsets': [0], 'delay': '0s', 'reason': 'page 17 is torn'}")
                .expect(200);
        group.say(claim, "release", "{'offsets': [1], 'delay': '1h', 'outcome': 'return'}")
                .expect(200);
        group.say(claim, "ack", "").expect(200);
        group.say(claim, "ack", "").expect(200);
        group.say(group.claim(""), "release", "{'reason': 'page 4 is torn'}").expect(200);

        Reply all = figures(group, "")
                .has("/complete", true)
                .has("/tasks/0/name", "mail")
                .has("/tasks/0/done", 1)
                .has("/tasks/0/failed", 0)
                .has("/tasks/1/name", "ocr")
                .has("/tasks/1/done", 1)
                .has("/tasks/1/failed", 2)
                .has("/tasks/1/died", 1)
                .has("/tasks/1/recent/died", 1);
        assertThat(all.at("/tasks")).hasSize(2);
        assertThat(all.at("/tasks/1/recent/failure_share").asDouble()).isEqualTo(2.0 / 3);
        assertThat(all.at("/tasks/1").propertyNames())
                .containsExactlyInAnyOrder("name", "done", "failed", "died", "recent", "wait", "run");
        assertThat(all.at("/tasks/1/run").propertyNames()).containsExactlyInAnyOrder("median_ms", "p95_ms");

        Reply one = figures(group, "?task=ocr&steps=true")
                .has("/tasks/0/reasons/0/reason", "page 4 is torn")
                .has("/tasks/0/reasons/0/count", 2)
                .has("/tasks/0/reasons/0/offset", 0);
        assertThat(one.at("/tasks")).hasSize(1);
        assertThat(one.at("/tasks/0/steps"))
                .hasSize(5)
                .allMatch(list -> list.size() == one.at("/times").size());
        assertThat(one.at("/tasks/0/steps/failed")
                        .valueStream()
                        .mapToLong(JsonNode::asLong)
                        .sum())
                .isEqualTo(2);
        assertThat(figures(group, "?task=none").at("/tasks")).isEmpty();

        assertThat(series(group, "keptlog_task_failed_tries_total"))
                .anyMatch(line -> line.contains("task=\"ocr\"") && line.endsWith(" 2.0"));
        assertThat(series(group, "keptlog_task_wait_seconds_count"))
                .anyMatch(line -> line.contains("task=\"ocr\"") && line.endsWith(" 3"));
        assertThat(series(group, "keptlog_task_run_seconds_count"))
                .anyMatch(line -> line.contains("task=\"ocr\"") && line.endsWith(" 3"));
    }

    @Test
    void anExpiredLeaseIsAFailureWithoutARunTime() {
        WorkGroup group = group("'max_deliveries': 1").fillWith("task=ocr", 1);
        group.claim("lease=1s").expect(200);

        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> figures(group, "").has("/tasks/0/died", 1));

        Reply ocr = figures(group, "?task=ocr").has("/tasks/0/failed", 1).has("/tasks/0/reasons/0/count", 1);
        assertThat(ocr.at("/tasks/0").has("run")).isFalse();
    }

    @Test
    void badParametersAreRefused() {
        WorkGroup group = group("");
        for (String query : List.of("steps=yes", "task=a&task=b", "task=%20a", "name=a")) {
            root.get(group.path() + "/tasks?" + query).expect(400);
        }
        root.get(group.topic() + "/consumer-groups/none/tasks").expect(404);
    }

    @Test
    void jobsThatOnlyWaitForALimitOrAPauseAreNotRunnable() {
        WorkGroup free = group("'order': 'none'").fill("a", "a", "a", "a");
        WorkGroup paused = group("'paused': true").fill("a");
        WorkGroup withoutWorker = group("'max_in_flight': 2").fill("a", "b", "c", "d");
        WorkGroup atLimit = group("'rate_limit': '1/1h'").fill("a", "b", "c", "d");
        WorkGroup keyAtLimit =
                group("'order': 'none', 'rate_limit_per_key': '1/1h'").fill("a", "a", "a", "b");
        List.of(free, atLimit, keyAtLimit).forEach(group -> group.claim("").expect(200));

        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(List.of(free, paused, withoutWorker, atLimit, keyAtLimit).stream()
                                .flatMap(group -> series(group, "keptlog_group_runnable_messages").stream())
                                .map(line -> line.substring(line.lastIndexOf(' ') + 1)))
                        .containsExactly("3.0", "0.0", "2.0", "0.0", "1.0"));
    }
}
