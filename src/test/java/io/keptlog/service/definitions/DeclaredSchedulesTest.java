// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.system.harness.Client;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.json.JsonMapper;

class DeclaredSchedulesTest extends DefinitionsFixture {
    private static final String SCHEDULES = """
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
    void aFileAndAnExportLeaveTheSchedulesOfAnApplicationAlone() {
        apply(SCHEDULES);
        String body = "{'cron': '@yearly', 'payload': 'x', 'task': 'sweep', 'declared_by': 'runtime'}";
        root.put(orders + "/schedules/sweep", body).refused(409);
        root.put(orders + "/schedules/of-a-customer", body).expect(200);

        apply(SCHEDULES).has("/changes", List.of());
        assertThat(root.get("/definitions").text("/text")).contains("sweep").doesNotContain("of-a-customer");
    }

    @Test
    void aFileKeepsWhatItDoesNotNameAndShowsNoPayload() {
        apply(SCHEDULES);
        String change = "streams: {shop: {queues: {reports: {schedules: {daily: %s}}}}}";
        apply("name: shop\n" + change.formatted("{paused: yes}"));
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

    @ParameterizedTest
    @ValueSource(strings = {"*/5 * * * *", "* * * * *", "@daily", "0 6,18 * * *", "0 6 * * MON,FRI"})
    void anExpressionThatLacksItsQuotesIsToldSo(String cron) {
        assertThat(send(root, file(SCHEDULES.replace("\"0 6 * * MON-FRI\"", cron)), false)
                        .refused(400)
                        .text())
                .contains("Line 6", "in quotes")
                .doesNotContain("indentation");
    }

    @Test
    void aFileGetsTheWarningsOfTheApiWhenItChangesASchedule() {
        String text =
                "streams: {shop: {queues: {reports: {schedules: {a: {cron: '*/45 * * * *', key: k, payload: x}}}}}}";

        assertThat(warnings(apply(text)))
                .satisfiesExactlyInAnyOrder(
                        warning -> assertThat(warning).contains("reports/a", "45m"),
                        warning -> assertThat(warning).contains("reports/a", "max_in_flight_per_key=1"));
        assertThat(warnings(apply(text))).isEmpty();
    }

    @Test
    void eachStartWarnsOfAScheduleWhoseWholeListTheFileHasDropped(@Autowired DefinitionsService definitions) {
        Function<String, List<String>> start = text -> {
            var logged = new ListAppender<ILoggingEvent>();
            logged.start();
            var logger = (Logger) LoggerFactory.getLogger(StartupDefinitions.class);
            logger.addAppender(logged);
            try (var startup = new StartupDefinitions(definitions, catalog, CatalogLease.OF_ONE_NODE)) {
                startup.apply(() -> file(text), shop);
            } finally {
                logger.detachAppender(logged);
            }
            return logged.list.stream()
                    .filter(line -> line.getLevel().equals(Level.WARN))
                    .map(ILoggingEvent::getFormattedMessage)
                    .filter(line -> line.contains("does not declare") && line.contains(shop))
                    .toList();
        };
        String withoutQueue = SCHEDULES.replace("reports:", "exports:");

        assertThat(start.apply(SCHEDULES)).isEmpty();
        root.put(orders + "/schedules/by-hand", "{'cron': '@yearly', 'payload': 'x'}")
                .expect(200);
        assertThat(start.apply(withoutQueue)).singleElement().asString().contains("reports/daily");
        assertThat(start.apply(withoutQueue)).singleElement().asString().contains("reports/daily");
        root.get(daily).has("/paused", false);
        root.delete(daily).expect(204);
        assertThat(start.apply(withoutQueue)).isEmpty();
    }

    @Test
    void aRenamedScheduleIsPausedUntilTheFileDeclaresItAgain() {
        String renamed = SCHEDULES.replace("daily:", "morning:");
        String morning = daily.replace("daily", "morning");
        apply(SCHEDULES);
        root.put(daily + "-by-hand", "{'cron': '@yearly', 'payload': 'x'}").expect(200);
        root.put(daily + "-in-code", "{'cron': '@yearly', 'payload': 'x', 'declared_by': 'code'}")
                .expect(200);

        assertThat(send(root, file(renamed), true).text()).contains("paused, because");
        root.get(daily).has("/paused", false).has("/declared_by", "file");
        apply(renamed);
        root.get(daily).has("/paused", true).has("/dropped", true);
        root.get(daily + "-by-hand").has("/paused", false);
        root.get(daily + "-in-code").has("/paused", false);
        assertThat(root.get("/attention").text()).contains(shop + "/reports/daily is paused");
        apply(renamed).has("/changes", List.of());

        apply(SCHEDULES);
        root.get(daily).has("/paused", false).has("/dropped", false);
        root.get(morning).has("/paused", true);
        assertThat(JsonMapper.shared()
                        .readTree(root.get("/definitions?format=json").text("/text"))
                        .at("/streams/" + shop + "/queues/reports/schedules")
                        .propertyNames())
                .containsExactly("daily", "daily-by-hand", "daily-in-code");

        root.post(morning + "/resume", "{}").has("/declared_by", null);
        apply("streams: {shop: {queues: {reports: {schedules: {}}}}}");
        root.get(daily).has("/paused", true);
        root.get(morning).has("/paused", false);
    }

    @Test
    void aTopicAndItsQueueDeclareTheirSchedulesTogether() {
        String both =
                "streams: {shop: {topics: {reports: {schedules: {a: %s}}}, queues: {reports: {schedules: {b: %<s}}}}}"
                        .formatted("{cron: '@yearly', payload: x}");
        apply(both);
        apply(both).has("/changes", List.of());
    }

    @Test
    void aStartWithAnUnchangedFileDeclaresTheSchedulesOfAnEarlierRelease(@Autowired DefinitionsService definitions) {
        definitions.applyAtStart(file(SCHEDULES), shop);
        root.delete(daily).expect(204);
        root.put(daily, "{'cron': '@yearly', 'payload': 'x'}").has("/declared_by", null);

        definitions.applyAtStart(file(SCHEDULES), shop);

        root.get(daily).has("/declared_by", "file").has("/cron", "@yearly");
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
