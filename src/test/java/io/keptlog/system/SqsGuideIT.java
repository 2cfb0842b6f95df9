// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows the guides for SQS, SNS and Celery as pasted, against one server. A block that begins with its name becomes a file, and after each command the script waits for the output that the page shows. */
@Tag("long")
class SqsGuideIT {
    private static final Path MINIO = Path.of("target/s3/bin").toAbsolutePath();
    private static final Path PYTHON = Path.of("target/sqs/venv/bin").toAbsolutePath();
    private static final Pattern BLOCK = Pattern.compile("```(bash|python|text)\n(.*?)```", Pattern.DOTALL);
    private static final String BEGINNING = """
            set -eu -o pipefail
            exec > output 2>&1
            shown() {
              local end=$((SECONDS + 300))
              until grep -q -- "$1" <(tail -c "+$from" output); do [ $SECONDS -lt $end ]; sleep 0.2; done
            }
            """;

    private static ServerProcess server;

    @BeforeAll
    static void start(@TempDir Path directory) {
        assumeTrue(Files.isExecutable(PYTHON.resolve("celery")), "checks/sqs.py install has not run");
        server = ServerProcess.start(directory.resolve("data"));
    }

    @AfterAll
    static void stop() {
        if (server != null) {
            server.close();
        }
    }

    @Test
    void theCeleryApplicationWorks(@TempDir Path directory) throws IOException {
        follow(Files.readString(Path.of("docs/celery.md")), directory);
    }

    @Test
    void theExamplesWork(@TempDir Path directory) throws IOException {
        follow(Files.readString(Path.of("docs/sqs.md")), directory);
    }

    @Test
    void theExamplesOfSnsAndMinioWork(@TempDir Path directory) throws IOException {
        assumeTrue(Files.isExecutable(MINIO.resolve("minio")), ".ci/install s3 has not run");
        follow(Files.readString(Path.of("docs/sns.md")).replace(":9000", ":" + FreePorts.next()), directory);
    }

    private static void follow(String page, Path directory) throws IOException {
        Path launcher = Files.createDirectories(directory.resolve("bin")).resolve("keptlog");
        Files.writeString(launcher, "#!/bin/sh\nexec " + UnpackedJar.shellCommand() + " \"$@\"\n");
        assertThat(launcher.toFile().setExecutable(true)).isTrue();

        Files.createSymbolicLink(
                directory.resolve("examples"), Path.of("examples").toAbsolutePath());

        var script = new StringBuilder(BEGINNING);
        for (MatchResult block : BLOCK.matcher(page).results().toList()) {
            String text = block.group(2);
            switch (block.group(1)) {
                case "python" -> {
                    if (text.startsWith("# ")) {
                        Files.writeString(directory.resolve(text.substring("# ".length(), text.indexOf('\n'))), text);
                    }
                }
                case "bash" ->
                    script.append("from=$(($(wc -c < output) + 1))\n").append(text);
                default ->
                    text.lines()
                            .forEach(line -> script.append("shown '")
                                    .append(line.replace("...", ".*").replace("[", "\\["))
                                    .append("'\n"));
            }
        }
        // Python then writes whole lines, as on a terminal. Without any buffer, another command's output can split a
        // line.
        Path site = Files.createDirectory(directory.resolve("site"));
        Files.writeString(
                site.resolve("sitecustomize.py"),
                "import sys\nsys.stdout.reconfigure(line_buffering=True, write_through=False)\n");
        int port = server.port();
        Shell.Outcome outcome = PastedCommands.run(script.toString(), directory, port, environment(port, site));
        assertThat(outcome.exitCode())
                .as(Files.readString(directory.resolve("output")))
                .isZero();
    }

    private static Map<String, String> environment(int port, Path site) {
        Map<String, String> environment = new HashMap<>(ServerProcess.ROOT);
        environment.putAll(Map.of(
                "KEPTLOG_CLIENT_URL",
                "http://127.0.0.1:" + port,
                "PATH",
                PYTHON + ":" + MINIO + ":" + System.getenv("PATH"),
                "PYTHONPATH",
                site.toString(),
                // The page replaces these. If that failed, its clients would still find no other endpoint and no other
                // key.
                "AWS_ENDPOINT_URL",
                "http://127.0.0.1:" + port,
                "AWS_ACCESS_KEY_ID",
                "madeUp",
                "AWS_SECRET_ACCESS_KEY",
                "madeUp",
                "AWS_EC2_METADATA_DISABLED",
                "true"));
        environment.putAll(Map.of("MINIO_UPDATE", "off", "MINIO_BROWSER", "off"));
        return environment;
    }
}
