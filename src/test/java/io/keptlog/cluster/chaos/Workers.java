// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Our three kinds of workers, each as a process that is named after its group, and the user whose token they share. */
final class Workers {
    static final String COMMAND = "command";
    static final List<String> NAMES = List.of("java", "spring", COMMAND);

    private static final String USER = "/users/worker";
    private static final String PERMISSIONS = "{'global': {'read_topics': true, 'poll_messages': true}}";

    /** Without the server's classes, whose settings and listeners would become those of the application. */
    private static final String SPRING_LIBRARIES =
            "(spring-(boot|boot-autoconfigure|boot-health|aop|beans|context|core|expression|messaging|tx)"
                    + "|jackson-(annotations|core|databind)|micrometer-(commons|observation)|commons-logging|jakarta.validation-api|jspecify"
                    + "|slf4j-api|logback-(classic|core)|httpcore5|zstd-jni|lz4-java)-\\d.*jar";

    private final ChaosCluster cluster;
    private final Client root;
    private final Path tokenFile;
    private String tokenName = "";

    /** Starts them without waiting. Their groups must exist. */
    Workers(ChaosPlan plan, ChaosCluster cluster) throws IOException {
        this.cluster = cluster;
        root = cluster.clients().getFirst();
        tokenFile = plan.directory().resolve("token");
        ChaosRun.created(() -> root.post(
                "/users", "{'username': 'worker', 'password': 'a word', 'permissions': " + PERMISSIONS + "}"));
        createToken();

        String urls = String.join(",", cluster.urls());
        String token = tokenFile.toString();
        String authorities = cluster.certificates().publishedAuthority().toString();
        String classPath = System.getProperty("java.class.path");
        cluster.addWorker("java", "", List.of("-cp", classPath, JavaWorker.class.getName(), urls, token, authorities));

        var command = new ArrayList<>(UnpackedJar.command(plan.app()));
        command.addAll(List.of("work", JavaWorker.STREAM, JavaWorker.TOPIC, "--group=" + COMMAND, "--parallel=4"));
        command.addAll(List.of("--url=" + urls, "--token-file=" + token));
        command.add("--ca-file=" + authorities);
        command.addAll(List.of("--", "sh", "-c", "read -r job; echo \"$0$job\"", JavaWorker.RAN));
        cluster.addWorker(COMMAND, "", command);

        String spring = compileSpringWorker(classPath, plan.directory().resolve("spring-classes"));
        cluster.addWorker(
                "spring",
                "Started SpringWorker",
                List.of(
                        "-cp",
                        spring,
                        "worker.SpringWorker",
                        "--spring.main.banner-mode=off",
                        "--keptlog.client.url=" + urls,
                        "--keptlog.client.token-file=" + token,
                        "--keptlog.client.ca-file=" + authorities));
    }

    /** The starter is built after the server, so this takes its sources. Returns the application's class path. */
    private static String compileSpringWorker(String classPath, Path classes) {
        String libraries = Stream.of(classPath.split(":", -1))
                .filter(entry -> new File(entry).getName().matches(SPRING_LIBRARIES))
                .collect(Collectors.joining(":"));
        Shell.run(
                ServerProcess.java() + "c",
                "-J-XX:TieredStopAtLevel=1",
                "-J-XX:+UseSerialGC",
                "-proc:none",
                "-parameters",
                "--class-path=" + libraries,
                "--source-path=clients/keptlog-client/src/main/java:clients/keptlog-spring-boot-starter/src/main/java",
                "-d",
                classes.toString(),
                "src/test/resources/io/keptlog/cluster/chaos/SpringWorker.java");
        return classes + ":" + libraries;
    }

    List<Part> parts() {
        return NAMES.stream().map(cluster::part).toList();
    }

    Set<String> ran(String worker) {
        return cluster.part(worker)
                .linesOfAllRuns()
                .filter(line -> line.startsWith(JavaWorker.RAN))
                .map(line -> line.substring(JavaWorker.RAN.length()))
                .collect(Collectors.toSet());
    }

    /** Writes a new token to the workers' file. */
    void createToken() {
        Reply created = ChaosRun.created(() -> {
            tokenName = Client.freshName("token");
            return root.post(USER + "/personal-access-tokens", "{'name': '%s', 'expiry': 0}", tokenName);
        });
        Certificates.replace(tokenFile, created.text("/token"));
    }

    String tokenName() {
        return tokenName;
    }

    void deleteToken(String name) {
        Await.until(name + " is deleted", Nodes.PATIENCE, () -> {
            root.delete(USER + "/personal-access-tokens/" + name);
            Reply left = root.get(USER + "/personal-access-tokens");
            return left.status() == 200 && !left.text().contains('"' + name + '"');
        });
    }

    void permit(boolean permitted) {
        String body = "{'permissions': " + (permitted ? PERMISSIONS : "null") + "}";
        Await.until(
                body,
                Nodes.PATIENCE,
                () -> root.put(USER + "/permissions", body).status() == 204);
    }
}
