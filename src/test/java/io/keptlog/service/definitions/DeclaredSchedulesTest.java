// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;

class DeclaredSchedulesTest extends DefinitionsFixture {
    private static final String SCHEDULES =
            """
            streams:
              shop:
                queues:
                  reports:
                    schedules:
                      daily: {cron: "0 6 * * MON-FRI", zone: Europe/Berlin, payload: '{"kind": "$${daily}"}'}
                topics:
                  orders:
                    schedules:
                      sweep: {every: 24h, task: sweep, payload: 007, key: k, headers: {team: "true"}, content_type: text/csv}
            """;

    private final String daily = Client.topic(shop, "reports") + "/schedules/daily";

    @Test
    void anExportRebuildsTheSchedulesOfQueuesAndTopics() {
        apply(SCHEDULES);
        apply(SCHEDULES).has("/changes", List.of());
        String before = root.get(daily)
                .has("/payload", "{\"kind\": \"${daily}\"}")
                .at("/next")
                .toString();
        String export = root.get("/definitions").expect(200).text("/text");
        Object stream = new Yaml()
                .<Map<String, Map<String, Object>>>load(export)
                .get("streams")
                .get(shop);
        root.delete("/streams/" + shop).expect(204);

        apply(new Yaml().dump(Map.of("streams", Map.of("shop", stream))));
        apply(SCHEDULES).has("/changes", List.of());
        assertThat(root.get(daily).at("/next")).hasToString(before);
        root.get(orders + "/schedules/sweep")
                .has("/task", "sweep")
                .has("/payload", "007")
                .has("/headers/team", "true")
                .has("/every", "1d");
    }

    @Test
    void aFileKeepsWhatItDoesNotNameAndShowsNoPayload() {
        apply(SCHEDULES);
        String change = "streams: {shop: {queues: {reports: {schedules: {daily: %s}}}}}";
        apply(change.formatted("{paused: yes}"));
        apply(SCHEDULES).has("/changes", List.of());
        assertThat(apply(change.formatted("{every: 1h, payload: '${SECRET}'}")).text())
                .contains("every=1h", "new payload");
        root.get(daily).has("/paused", true).has("/cron", null).has("/zone", "UTC");
        assertThat(apply("streams: {shop: {queues: {reports: }}}")
                        .at("/undeclared")
                        .toString())
                .contains("reports/daily");
    }

    @Test
    void aMistakeNamesItsLineAndChangesNothing() {
        assertThat(send(root, file(SCHEDULES.replace("MON-FRI", "9")), false)
                        .refused(400)
                        .text())
                .contains("Line 6 (cron)", "day of the week");
        root.get("/streams/" + shop).refused(404);
    }

    @Test
    void anSqsClientReceivesTheJobsOfBothKindsOfQueue() {
        apply(FILE.replace("send_messages: true,", "send_messages: true, poll_messages: true,"));
        for (String queue : List.of("mails", "steps.fifo")) {
            apply("streams: {shop: {queues: {%s: {schedules: {s: {cron: '@yearly', payload: go}}}}}}".formatted(queue));
            root.post(Client.topic(shop, queue) + "/schedules/s/run", "{}").expect(200);
            var received = sqs().receive(queue, "'WaitTimeSeconds': 20");
            assertThat(received.text()).contains("\"go\"", "keptlog-scheduled-for");
        }
    }
}
