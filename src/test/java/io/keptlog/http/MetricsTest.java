// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** The server's metrics are those that docs/reference/metrics.md, the dashboard and the alerts name; and how requests are counted. */
@ServerTest
class MetricsTest {
    private static final Path PAGE = Path.of("docs/reference/metrics.md");
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `(keptlog_[a-z_]+)` \\| ([a-z]+) \\| ([^|]*) \\|");
    private static final Pattern FAMILY = Pattern.compile("(?m)^# TYPE (\\S+) (\\S+)$");
    private static final Pattern SAMPLE = Pattern.compile("(?m)^([a-z_]+)(?:\\{([^}]*)})? ");
    private static final Pattern LABEL = Pattern.compile("([a-z_]+)=\"");
    private static final Pattern NAMED = Pattern.compile("\\b(?:keptlog|http|jvm|process|tomcat)_[a-z_]+\\b");
    private static final Pattern IN_QUOTES = Pattern.compile("`([a-z_]+)`");

    /** Labels that belong to a kind of metric. */
    private static final Set<String> OF_KINDS = Set.of("le", "quantile");

    @Autowired
    Client root;

    private String topic = "";
    private String scraped = "";

    @BeforeEach
    void awaitGauges() {
        topic = root.newTopic(1);
        WorkGroup group = WorkGroup.create(root, topic, "").fillWith("task=ocr", 1);
        group.say(group.claim(""), "ack", "").expect(200);
        group.set("'paused': true").expect(204);
        String stream = Client.streamOf(topic);
        root.post(stream + "/queues", "{'name': 'audit'}").expect(200, 201);
        root.post(stream + "/sns-topics", "{'name': 'news'}").expect(200, 201);
        root.put(stream + "/sns-topics/news/subscriptions/audit", "{}").expect(200, 204);
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            scraped = scrape();
            assertThat(scraped)
                    .contains(
                            "keptlog_partition_at_risk_messages{",
                            "keptlog_group_dead_letters{",
                            "keptlog_sns_copies_total{",
                            "reason=\"paused\"",
                            "http_server_requests_seconds");
        });
    }

    private String scrape() {
        return root.get("/actuator/prometheus").expect(200).text();
    }

    private static Set<String> found(Pattern pattern, String text) {
        return pattern.matcher(text)
                .results()
                .map(found -> found.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Kind and labels of Keptlog's own metrics, by name. */
    private Map<String, String> exported() {
        Map<String, String> kinds = new TreeMap<>();
        FAMILY.matcher(scraped)
                .results()
                .filter(family -> family.group(1).matches("keptlog_.*(?<!_max)"))
                .forEach(family -> kinds.put(family.group(1), family.group(2)));
        Map<String, Set<String>> labels = new TreeMap<>();
        SAMPLE.matcher(scraped).results().forEach(sample -> {
            String name = sample.group(1);
            String family = kinds.containsKey(name) ? name : name.replaceFirst("_(bucket|count|sum)$", "");
            labels.computeIfAbsent(family, f -> new TreeSet<>()).addAll(found(LABEL, String.valueOf(sample.group(2))));
        });
        labels.values().forEach(names -> names.removeAll(OF_KINDS));
        kinds.replaceAll((name, kind) -> kind + " " + labels.getOrDefault(name, Set.of()));
        return kinds;
    }

    @Test
    void theTableOfMetricsNamesWhatTheServerExports() throws IOException {
        String table = Files.readString(PAGE).split("## The archive")[0];
        Map<String, String> documented = new TreeMap<>();
        ROW.matcher(table)
                .results()
                .forEach(row -> documented.put(row.group(1), row.group(2) + " " + found(IN_QUOTES, row.group(3))));
        // The meters appear one by one, so a scrape can see only some of those that a round adds.
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            scraped = scrape();
            assertThat(exported()).isEqualTo(documented);
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"grafana-dashboard.json", "grafana-dashboard-cluster.json", "prometheus-rules.yaml"})
    void dashboardsAndAlertsNameOnlyMetricsThatExist(String file) throws IOException {
        Set<String> families = found(FAMILY, scraped);
        families.addAll(found(ROW, Files.readString(PAGE)));
        List<String> named = NAMED.matcher(Files.readString(Path.of("docs/monitoring", file)))
                .results()
                .map(MatchResult::group)
                .distinct()
                .toList();
        assertThat(named).hasSizeGreaterThan(8).allSatisfy(name -> assertThat(families)
                .containsAnyOf(name, name.replaceFirst("_(bucket|count|sum)$", "")));
    }

    private List<String> requestSeries() {
        return scrape().lines()
                .filter(line -> line.startsWith("http_server_requests_seconds_count"))
                .toList();
    }

    private long requests(String... labels) {
        return requestSeries().stream()
                .filter(line -> List.of(labels).stream().allMatch(line::contains))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    @Test
    void produceAndPollAreTimedUnderSpringsNameWithItsTagsLikeEveryOtherRequest() {
        String uri = "uri=\"/streams/{stream_id}/topics/{topic_id}/messages\"";
        String[] stored = {uri, "method=\"POST\"", "status=\"201\"", "outcome=\"SUCCESS\""};
        String[] polled = {uri, "method=\"GET\"", "status=\"200\"", "outcome=\"SUCCESS\""};
        String[] refused = {uri, "method=\"POST\"", "status=\"400\"", "outcome=\"CLIENT_ERROR\""};
        long storedBefore = requests(stored);
        long polledBefore = requests(polled);
        long refusedBefore = requests(refused);
        root.produce(topic, 0, "one");
        root.produce(topic, 0, "two");
        root.poll(topic, "kind=first&count=2");
        root.post(topic + "/messages", "{").expect(400);
        root.get(topic).expect(200);
        assertThat(requests(stored)).isEqualTo(storedBefore + 2);
        assertThat(requests(polled)).isEqualTo(polledBefore + 1);
        assertThat(requests(refused)).isEqualTo(refusedBefore + 1);
        assertThat(requestSeries().stream().map(line -> found(LABEL, line)).distinct())
                .as("one set of tags for all, else the registry refuses the meter")
                .hasSize(1);
        assertThat(requests("uri=\"/streams/{stream_id}/topics/{topic_id}\""))
                .as("the others are timed by Spring")
                .isPositive();
    }

    // Reported elsewhere: quarkus #50226.
    @Test
    void randomPathsCreateNoNewSeries() {
        root.get("/nothing/here").expect(404);
        root.get("/streams/nothing-here").expect(404);
        int before = requestSeries().size();
        for (int i = 0; i < 100; i++) {
            root.get("/nothing/" + i).expect(404);
            root.get("/streams/nothing-" + i).expect(404);
        }
        assertThat(requestSeries()).hasSize(before);
    }
}
