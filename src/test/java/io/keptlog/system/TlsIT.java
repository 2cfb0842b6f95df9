// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

/** A server with a certificate in PEM files, as docs/operating.md has it, and the commands that people reach it with. */
@Tag("long")
class TlsIT {
    @TempDir
    Path directory;

    /** A command of docs/operating.md that begins so, as one line. */
    private static String documented(String start) throws IOException {
        return Files.readString(Path.of("docs/operating.md"))
                .replaceAll("\\\\\n +", "")
                .lines()
                .filter(line -> line.startsWith(start))
                .findFirst()
                .orElseThrow();
    }

    private static Shell.Outcome keptlog(int port, String arguments) {
        return Shell.tryRun(
                "env",
                "KEPTLOG_CLIENT_URL=https://127.0.0.1:" + port,
                "KEPTLOG_CLIENT_USERNAME=" + Client.USERNAME,
                "KEPTLOG_CLIENT_PASSWORD=" + Client.PASSWORD,
                "SERVER_SSL_BUNDLE=https",
                "SERVER_PORT=" + port,
                "bash",
                "-c",
                UnpackedJar.shellCommand() + " " + arguments);
    }

    @Test
    void aServerWithACertificateIsReachedByTlsAlone() throws Exception {
        assumeTrue(Shell.has("openssl"), "openssl makes the certificate");
        Shell.run("bash", "-c", documented("openssl req ").replace("tls.", directory + "/tls."));
        Path accessLog = directory.resolve("access");
        List<String> arguments = new ArrayList<>(List.of(documented("java -jar target/keptlog.jar --server.address")
                .replace("/etc/keptlog/", directory + "/")
                .split(" +")));
        arguments.removeAll(List.of("java", "-jar", "target/keptlog.jar"));
        assertThat(arguments).hasSize(4);
        arguments.add("--keptlog.access-log=" + accessLog);
        try (ServerProcess server = ServerProcess.launch(directory.resolve("data"), arguments.toArray(String[]::new))) {
            int port = server.awaitPort().port();
            Await.until("ready", Duration.ofMinutes(4), () -> server.log().contains("Durability: "));
            assertThat(server.log()).contains("Ready: https://127.0.0.1:").doesNotContain("without TLS");
            Shell.Outcome made = keptlog(port, "stream create secure --ca-file '" + directory.resolve("tls.crt") + "'");
            assertThat(made.exitCode()).as(made.output()).isZero();
            Shell.Outcome stranger = keptlog(port, "stream list");
            assertThat(stranger.exitCode()).as(stranger.output()).isEqualTo(2);
            assertThat(stranger.output()).contains("Can't connect to", "--ca-file");
            assertThat(keptlog(port, "produce secure t README.md").output())
                    .contains("--ca-file")
                    .doesNotContain("Retrying");
            assertThat(keptlog(port, "stream list --url http://127.0.0.1:" + port)
                            .output())
                    .contains("it uses https, not http");
            Shell.Outcome health = keptlog(port, "health");
            assertThat(health.exitCode()).as(health.output()).isZero();
            assertThat(RawSocket.send(port, "GET", "/ping", "").status())
                    .as("no answer without TLS")
                    .isNotEqualTo(200);
            assertThat(server.terminate(Duration.ofSeconds(60))).isIn(0, 143);
        }
        Shell.run("openssl", "genrsa", "-out", directory + "/tls.key", "2048");
        try (ServerProcess server = ServerProcess.launch(directory.resolve("data"), arguments.toArray(String[]::new))) {
            assertThat(server.awaitExit(Duration.ofMinutes(3))).isEqualTo(1);
            assertThat(server.log())
                    .contains("matches none of the certificates")
                    .doesNotContain("\tat ");
        }
        try (Stream<Path> files = Files.list(accessLog)) {
            assertThat(Files.readAllLines(files.findFirst().orElseThrow()))
                    .extracting(JsonMapper.shared()::readTree)
                    .anySatisfy(line -> {
                        assertThat(line.path("method").asString()).isEqualTo("POST");
                        assertThat(line.path("path").asString()).isEqualTo("/streams");
                        assertThat(line.path("statusCode").asString()).isEqualTo("200");
                    });
        }
    }
}
