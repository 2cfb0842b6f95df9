// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import tools.jackson.databind.JsonNode;

/** A real Prometheus with the shipped rules, in which the minutes are shortened. It ends with this process. */
final class Prometheus {
    private static final Path RULES = Path.of("docs/monitoring/prometheus-rules.yaml");
    private static final Pattern MINUTES = Pattern.compile("(?<=for: |offset |\\[)(\\d+)m\\b");

    private final Client api;

    /** Returns when it has read every server. */
    Prometheus(Path directory, ChaosCluster cluster) throws IOException {
        Files.createDirectories(directory);
        String rules = MINUTES.matcher(Files.readString(RULES))
                .replaceAll(
                        minutes -> shortened(Long.parseLong(minutes.group(1))).toSeconds() + "s");
        Files.writeString(directory.resolve("rules.yaml"), rules);
        Path settings = Files.writeString(directory.resolve("prometheus.yaml"), settings(cluster));
        String address = "127.0.0.1:" + FreePorts.next();
        ServerProcess process = ServerProcess.spawn(
                List.of(
                        "prometheus",
                        "--config.file=" + settings,
                        "--storage.tsdb.path=" + directory.resolve("data"),
                        "--web.listen-address=" + address),
                Map.of(),
                directory.resolve("log"));
        Runtime.getRuntime().addShutdownHook(new Thread(process::close));
        api = new Client("http://" + address).as(null);
        Awaitility.await("Prometheus reads every server")
                .pollInterval(Duration.ofSeconds(1))
                .ignoreExceptions()
                .atMost(Nodes.PATIENCE)
                .until(() -> query("keptlog_faults").size() == cluster.urls().size());
    }

    static Duration shortened(long minutes) {
        return Duration.ofSeconds(4 + 2 * minutes);
    }

    private static String settings(ChaosCluster cluster) {
        String targets = cluster.urls().stream()
                .map(url -> "'" + URI.create(url).getAuthority() + "'")
                .collect(Collectors.joining(", "));
        return """
                global: {scrape_interval: 5s, evaluation_interval: 2s}
                rule_files: [rules.yaml]
                scrape_configs:
                  - job_name: keptlog
                    scheme: https
                    tls_config: {ca_file: '%s'}
                    metrics_path: /actuator/prometheus
                    basic_auth: {username: '%s', password: '%s'}
                    static_configs: [{targets: [%s]}]
                """.formatted(cluster.certificates().bothAuthorities(), Client.USERNAME, Client.PASSWORD, targets);
    }

    /** The advice of each alert that fires now, by its name. The consumer of {@link ChaosArchive} is meant to fall behind, so it is left out. */
    Map<String, String> firing() {
        var advice = new TreeMap<String, String>();
        for (JsonNode alert : api.get("/api/v1/alerts").expect(200).at("/data/alerts")) {
            if (alert.path("state").asString().equals("firing")
                    && !alert.at("/labels/consumer").asString("").equals(ChaosArchive.WORKER)) {
                advice.put(
                        alert.at("/labels/alertname").asString(),
                        alert.at("/annotations/description").asString());
            }
        }
        return advice;
    }

    /** The names of all alerts that have fired since the start. */
    List<String> fired() {
        return query("group by (alertname) (last_over_time(ALERTS{alertstate='firing'}[7d]))")
                .valueStream()
                .map(series -> series.at("/metric/alertname").asString())
                .sorted()
                .toList();
    }

    private JsonNode query(String expression) {
        return api.get("/api/v1/query?query=" + URLEncoder.encode(expression, UTF_8))
                .expect(200)
                .at("/data/result");
    }
}
