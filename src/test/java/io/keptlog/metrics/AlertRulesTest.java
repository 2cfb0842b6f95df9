// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.domain.Finding;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The alerts fire when they should and say what to do, and the dashboards' queries are valid. Prometheus' own tool evaluates them. */
class AlertRulesTest {
    private static final String RULES = "docs/monitoring/prometheus-rules.yaml";
    private static final String RULES_TEST = "src/test/resources/prometheus-rules-test.yaml";
    private static final String GUIDE = "docs/monitoring.md";
    private static final JsonMapper JSON = JsonMapper.builder().build();

    private static JsonNode read(String yaml) throws IOException {
        return JSON.valueToTree(new Yaml().<Object>load(Files.readString(Path.of(yaml))));
    }

    private static List<JsonNode> alerts() throws IOException {
        return read(RULES)
                .path("groups")
                .valueStream()
                .flatMap(group -> group.path("rules").valueStream())
                .toList();
    }

    private static void promtool(String command, String file) {
        assumeTrue(Shell.has("promtool"), "needs promtool (package prometheus)");
        Shell.run("promtool", command, "rules", file);
    }

    @Test
    @Tag("long")
    void alertsFireWhenTheyShouldAndOnlyThen() {
        promtool("test", RULES_TEST);
    }

    @Test
    void everyAlertIsTestedWhileItFiresAndWhileItDoesNot() throws IOException {
        JsonNode tests = read(RULES_TEST).path("tests");
        for (JsonNode alert : alerts()) {
            String name = alert.path("alert").asString();
            assertThat(tests.valueStream()
                            .filter(test -> test.path("name").asString().equals(name)))
                    .as(name)
                    .isNotEmpty()
                    .allSatisfy(test -> assertThat(
                                    test.path("promql_expr_test").valueStream().map(expected -> expected.path(
                                                    "exp_samples")
                                            .toString()
                                            .contains(name)))
                            .containsExactly(false, true));
        }
    }

    @Test
    void everyAlertSaysWhatHappensAndWhatToDo() throws IOException {
        for (JsonNode alert : alerts()) {
            JsonNode texts = alert.path("annotations");
            String whatToDo = texts.path("description").asString("");
            assertThat(texts.path("summary").asString("")).as("%s", alert).isNotBlank();
            assertThat(whatToDo).as("%s", alert).isNotBlank();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"grafana-dashboard.json", "grafana-dashboard-cluster.json"})
    void theQueriesOfADashboardAreValid(String dashboard, @TempDir Path directory) throws IOException {
        var rules = new ArrayList<Map<String, String>>();
        JSON.readTree(Files.readString(Path.of("docs/monitoring", dashboard)))
                .findValuesAsString("expr")
                .forEach(query -> rules.add(
                        Map.of("record", "query:" + rules.size(), "expr", query.replace("$__rate_interval", "1m"))));
        assertThat(rules).hasSizeGreaterThan(10);
        Path file = directory.resolve("queries.yaml");
        // JSON is YAML.
        Files.writeString(
                file, JSON.writeValueAsString(Map.of("groups", List.of(Map.of("name", "queries", "rules", rules)))));
        promtool("check", file.toString());
    }

    @Test
    void theGuideExplainsEveryReasonAndTheRulesNameNoOther() throws IOException {
        List<String> reasons =
                Stream.of(Finding.Reason.values()).map(Finding.Reason::wireName).toList();
        assertThat(Files.readString(Path.of(GUIDE)))
                .contains(reasons.stream().map(reason -> "`" + reason + "`").toList());
        assertThat(Pattern.compile("reason=\"(\\w+)\"")
                        .matcher(Files.readString(Path.of(RULES)))
                        .results()
                        .map(found -> found.group(1)))
                .isNotEmpty()
                .isSubsetOf(reasons);
    }

    @Test
    void theAutoscalerLeavesOutJobsThatWaitForALimitButKeepsAPodWhileJobsFinish(@TempDir Path directory)
            throws IOException {
        String example = Files.readString(Path.of(GUIDE)).split("```(yaml)?", -1)[1];
        String query = JSON.valueToTree(new Yaml().<Object>load(example))
                .at("/spec/triggers/0/metadata/query")
                .asString();
        var series = new ArrayList<Map<String, String>>();
        for (String group : List.of("mailer", "other")) {
            Map.of(
                            "ready_messages", "50 50 50 50 50",
                            "runnable_messages", "50 0 0 0 0",
                            "running_messages", "4 2 0 0 0",
                            "done_messages_total", "0 0 9 9 9")
                    .forEach((name, values) -> series.add(Map.of(
                            "series",
                            "keptlog_group_%s{stream='office', topic='invoices', group='%s'}".formatted(name, group),
                            "values",
                            values)));
        }
        var expected = new ArrayList<Map<String, Object>>();
        Map.of("0m", 54, "1m", 2, "2m", 1, "4m", 0)
                .forEach((time, jobs) -> expected.add(Map.of(
                        "expr",
                        query,
                        "eval_time",
                        time,
                        "exp_samples",
                        List.of(Map.of("labels", "{}", "value", jobs)))));
        Path file = directory.resolve("test.yaml");
        JSON.writeValue(
                file,
                Map.of(
                        "tests",
                        List.of(Map.of("interval", "1m", "input_series", series, "promql_expr_test", expected))));
        promtool("test", file.toString());
    }
}
