// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.Keptlog;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.bookkeeper.server.http.service.BookieStateService.BookieState;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.util.FileSystemUtils;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Starts the server with the variables that a manifest and the kubelet give it, even with service links, and asks it what they would ask. */
@Tag("long")
class KubernetesTest {
    @TempDir
    Path directory;

    @Test
    void aSingleNodeStartsAndAnswersItsProbesAndItsScrape() throws IOException {
        check("docs/kubernetes.yaml", Map.of("KEPTLOG_DATA_DIR", directory.toString()));
    }

    @Test
    void aNodeThatCannotWriteStaysInItsService() throws IOException {
        Map<String, Object> variables = Map.of(
                "SERVER_PORT",
                "0",
                "KEPTLOG_DATA_DIR",
                directory.toString(),
                "KEPTLOG_ROOT_USERNAME",
                Client.USERNAME,
                "KEPTLOG_ROOT_PASSWORD",
                Client.PASSWORD);
        try (ConfigurableApplicationContext server = start(variables)) {
            clientOf(server).newTopic(1);
        }
        FileSystemUtils.deleteRecursively(directory.resolve("streams/0/topics/0/partitions/0"));
        JsonNode probe = read("docs/kubernetes.yaml").getLast().findPath("readinessProbe");
        try (ConfigurableApplicationContext server = start(variables)) {
            clientOf(server).get("/actuator/health/readiness").expect(503);
            clientOf(server).get(probe.at("/httpGet/path").asString()).expect(200);
        }
    }

    @Test
    void theGuardUnderstandsAServerThatCannotLoseANode() throws IOException {
        List<String> probe = read("docs/kubernetes-nodes.yaml").stream()
                .flatMap(manifest -> manifest.findPath("exec").path("command").valueStream())
                .map(JsonNode::asString)
                .toList();
        try (ConfigurableApplicationContext server =
                start(Map.of("SERVER_PORT", "0", "KEPTLOG_DATA_DIR", directory.toString()))) {
            var guard = new ProcessBuilder(probe);
            guard.environment().put("NODES", "127.0.0.1");
            guard.environment().put("PORT", server.getEnvironment().getProperty("local.server.port"));

            Shell.Outcome outcome = Shell.tryRun(guard);

            assertThat(outcome.output()).contains("127.0.0.1 answers 503.");
            assertThat(outcome.exitCode()).isOne();
        }
    }

    @Test
    void onlyABookieThatHasGivenUpFailsItsLivenessProbe() throws IOException {
        var state = new BookieState();
        HttpServer bookie = HttpServer.create(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/api/v1/bookie/state", exchange -> {
                    exchange.sendResponseHeaders(200, 0);
                    JsonMapper.shared().writerWithDefaultPrettyPrinter().writeValue(exchange.getResponseBody(), state);
                });
        var probe = new ProcessBuilder(read("docs/kubernetes-cluster.yaml").stream()
                .filter(manifest -> manifest.at("/metadata/name").asString().equals("bookie"))
                .flatMap(manifest ->
                        manifest.findPath("livenessProbe").at("/exec/command").valueStream())
                .map(word ->
                        word.asString().replace("8080", "" + bookie.getAddress().getPort()))
                .toList());
        probe.environment().put("POD_IP", "127.0.0.1");
        bookie.start();
        try {
            assertThat(Shell.tryRun(probe).exitCode()).isZero();
            state.setShuttingDown(true);
            Await.until(
                    "the probe fails",
                    Duration.ofMinutes(1),
                    () -> Shell.tryRun(probe).exitCode() == 1);
        } finally {
            bookie.stop(0);
        }
        assertThat(Shell.tryRun(probe).exitCode()).as("while it starts").isZero();
    }

    /** checks/kubernetes.py tries those of the nodes. */
    @Test
    void separateBookiesHaveTheGuardAndTheBudgetOfNodes() throws IOException {
        List<JsonNode> nodes = read("docs/kubernetes-nodes.yaml");
        List<JsonNode> separate = read("docs/kubernetes-cluster.yaml");

        assertThat(spec(separate, "Deployment", "keptlog-guard"))
                .isEqualTo(spec(nodes, "Deployment", "keptlog-guard").replace("\"nodes\"", "\"broker\""));
        assertThat(spec(separate, "Service", "broker")).contains("\"clusterIP\":\"None\"");
        assertThat(spec(separate, "PodDisruptionBudget", "bookie"))
                .isEqualTo(spec(nodes, "PodDisruptionBudget", "keptlog").replace("\"keptlog\"", "\"bookie\""));
    }

    private static String spec(List<JsonNode> manifests, String kind, String name) {
        return manifests.stream()
                .filter(manifest -> manifest.path("kind").asString().equals(kind)
                        && manifest.at("/metadata/name").asString().equals(name))
                .findFirst()
                .orElseThrow()
                .path("spec")
                .toString();
    }

    /** ClusterGuideIT starts nodes, and checks/compose.sh does so in containers. */
    @Test
    void everyPodOfTheClusterFindsItsOwnNameInTheListBeforeItIsReady() throws IOException {
        List<JsonNode> manifests = read("docs/kubernetes-nodes.yaml");
        JsonNode set = manifests.getLast();
        String service = set.at("/spec/serviceName").asString();
        Map<String, String> variables = new HashMap<>();
        set.findPath("env")
                .forEach(entry -> variables.put(
                        entry.path("name").asString(), entry.path("value").asString("")));

        assertThat(variables)
                .containsKey("KEPTLOG_CLUSTER_SECRET")
                .containsEntry("KEPTLOG_CLUSTER_NODE", "$(POD_NAME)." + service + ":3100");
        assertThat(NodeAddress.parseAll(variables.get("KEPTLOG_CLUSTER_NODES")))
                .isEqualTo(IntStream.range(0, set.at("/spec/replicas").asInt())
                        .mapToObj(pod ->
                                new NodeAddress(set.at("/metadata/name").asString() + "-" + pod + "." + service, 3100))
                        .toList());
        assertThat(set.at("/spec/podManagementPolicy").asString()).isEqualTo("Parallel");
        assertThat(set.at("/spec/updateStrategy/type").asString())
                .as("checks/kubernetes.py shows what a rolling update does")
                .isEqualTo("OnDelete");
        assertThat(manifests)
                .filteredOn(manifest -> manifest.at("/metadata/name").asString().equals(service))
                .singleElement()
                .matches(names -> names.at("/spec/publishNotReadyAddresses").asBoolean(false));
        assertThat(set.findValues("httpGet"))
                .isEqualTo(read("docs/kubernetes.yaml").getLast().findValues("httpGet"));
    }

    @Test
    @Tag("release")
    void aBrokerStartsAndAnswersItsProbesAndItsScrape() throws Exception {
        try (var cluster = new LocalCluster(directory, 0)) {
            check(
                    "docs/kubernetes-cluster.yaml",
                    Map.of(
                            "KEPTLOG_CLUSTER_METADATA_URI", cluster.metadataUri(),
                            "KEPTLOG_CLUSTER_PEER_PORT", "0",
                            "KEPTLOG_CLUSTER_SESSION_TIMEOUT", "30s"));
        }
    }

    /** @param local directories, addresses and ports for this machine */
    private static void check(String file, Map<String, String> local) throws IOException {
        List<JsonNode> manifests = read(file);
        JsonNode pod = manifests.stream()
                .map(manifest -> manifest.at("/spec/template"))
                .filter(template ->
                        template.at("/metadata/labels/app").asString("").equals("keptlog"))
                .findFirst()
                .orElseThrow();
        assertThat(pod.at("/spec/enableServiceLinks").asBoolean(true)).isFalse();
        JsonNode container = pod.at("/spec/containers/0");
        Map<String, Object> variables = new HashMap<>(Map.of("SERVER_PORT", "0"));
        addLinks("kubernetes", "https", 443, variables);
        manifests.stream()
                .filter(manifest -> manifest.path("kind").asString().equals("Service"))
                .filter(service -> !service.at("/spec/clusterIP").asString("").equals("None"))
                .forEach(service -> addLinks(
                        service.at("/metadata/name").asString(),
                        service.at("/spec/ports/0/name").asString(),
                        service.at("/spec/ports/0/port").asInt(),
                        variables));
        container.path("env").forEach(entry -> variables.put(entry.path("name").asString(), value(entry)));
        variables.putAll(local);
        assertThat(variables).containsKey("KEPTLOG_PORT_3000_TCP_PROTO");

        try (ConfigurableApplicationContext server = start(variables)) {
            Client root = clientOf(server);
            for (String probe : List.of("startupProbe", "livenessProbe", "readinessProbe")) {
                root.as(null)
                        .get(container.at("/" + probe + "/httpGet/path").asString())
                        .expect(200);
            }
            JsonNode monitor =
                    read("docs/kubernetes-monitoring.yaml").getFirst().path("spec");
            assertThat(monitor.at("/selector/matchLabels")).isEqualTo(pod.at("/metadata/labels"));
            assertThat(monitor.at("/podMetricsEndpoints/0/port")).isEqualTo(container.at("/ports/0/name"));
            root.post(
                            "/users",
                            "{'username':'prometheus','password':'scrape','status':'active',"
                                    + "'permissions':{'global':{'read_servers':true}}}")
                    .expect(200);
            root.as("prometheus", "scrape")
                    .get(monitor.at("/podMetricsEndpoints/0/path").asString())
                    .expect(200);
        }
    }

    private static Client clientOf(ConfigurableApplicationContext server) {
        return new Client("http://127.0.0.1:" + server.getEnvironment().getProperty("local.server.port"));
    }

    private static List<JsonNode> read(String file) throws IOException {
        List<JsonNode> manifests = new ArrayList<>();
        new Yaml()
                .loadAll(Files.readString(Path.of(file)))
                .forEach(manifest -> manifests.add(JsonMapper.shared().valueToTree(manifest)));
        return manifests;
    }

    private static void addLinks(String service, String portName, int port, Map<String, Object> variables) {
        String name = service.toUpperCase(Locale.ROOT).replace('-', '_');
        String link = name + "_PORT_" + port + "_TCP";
        variables.put(name + "_SERVICE_HOST", "10.96.0.7");
        variables.put(name + "_SERVICE_PORT", "" + port);
        variables.put(name + "_SERVICE_PORT_" + portName.toUpperCase(Locale.ROOT), "" + port);
        variables.put(name + "_PORT", "tcp://10.96.0.7:" + port);
        variables.put(link, "tcp://10.96.0.7:" + port);
        variables.put(link + "_PROTO", "tcp");
        variables.put(link + "_PORT", "" + port);
        variables.put(link + "_ADDR", "10.96.0.7");
    }

    /** The secret was made from files, so its values end with a newline. */
    private static String value(JsonNode entry) {
        return switch (entry.at("/valueFrom/secretKeyRef/key").asString("")) {
            case "username" -> Client.USERNAME + "\n";
            case "password" -> Client.PASSWORD + "\n";
            default ->
                entry.path("value")
                        .asString("of the pod")
                        .replace("$(POD_NAME)", "broker-0")
                        .replace("$(POD_IP)", "127.0.0.1");
        };
    }

    private static ConfigurableApplicationContext start(Map<String, Object> variables) {
        var environment = new StandardEnvironment();
        String name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        environment.getPropertySources().replace(name, new SystemEnvironmentPropertySource(name, variables));
        SpringApplication application = Keptlog.application();
        application.setEnvironment(environment);
        return application.run();
    }
}
