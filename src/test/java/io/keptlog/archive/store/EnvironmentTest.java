// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.cli.Commands;
import io.keptlog.system.harness.Shell;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code keptlog archive list} in a process with an environment of its own. Every address is that of one mock on 127.0.0.1. */
@Tag("long")
class EnvironmentTest {
    @TempDir
    Path home;

    private final List<String> requests = new CopyOnWriteArrayList<>();
    private ServerSocket mock;
    private String address;

    /** A proxy that demands a password, and then refuses all the same. */
    @BeforeEach
    void start() throws IOException {
        mock = new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"));
        address = "127.0.0.1:" + mock.getLocalPort();
        Thread.ofPlatform().daemon().start(() -> {
            while (!mock.isClosed()) {
                try (Socket client = mock.accept()) {
                    String head = new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8))
                            .lines()
                            .takeWhile(line -> !line.isEmpty())
                            .collect(Collectors.joining("\n"));
                    requests.add(head);
                    String status = head.contains(": Basic ")
                            ? "403 Blocked by policy"
                            : "407 Who\r\nProxy-Authenticate: Basic realm=\"office\"";
                    client.getOutputStream()
                            .write(("HTTP/1.1 " + status + "\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
                                    .getBytes(UTF_8));
                } catch (IOException e) {
                    System.out.println("The mock lost a connection: " + e);
                }
            }
        });
    }

    @AfterEach
    void stop() throws IOException {
        mock.close();
    }

    private Shell.Outcome list(String url, Map<String, String> environment, String... javaOptions) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "--enable-native-access=ALL-UNNAMED",
                "-Duser.home=" + home));
        command.addAll(List.of(javaOptions));
        command.addAll(List.of(
                "-cp", System.getProperty("java.class.path"), Commands.class.getName(), "archive", "list", url));
        var process = new ProcessBuilder(command);
        process.environment().clear();
        process.environment()
                .putAll(Map.of(
                        "HOME",
                        home.toString(),
                        "AWS_EC2_METADATA_DISABLED",
                        "true",
                        "AWS_REGION",
                        "us-east-1",
                        "AWS_ENDPOINT_URL",
                        "https://" + address,
                        "AWS_ENDPOINT_URL_STS",
                        "https://" + address));
        process.environment().putAll(environment);
        return Shell.tryRun(process);
    }

    private String failureOfBucket(Map<String, String> environment) {
        Shell.Outcome outcome = list("s3://bucket?region=us-east-1&endpoint=https://" + address, environment);
        assertThat(outcome.exitCode()).as(outcome.output()).isEqualTo(2);
        return outcome.output();
    }

    private void requireTunnelWithPassword() {
        assertThat(requests)
                .allMatch(head -> head.startsWith("CONNECT " + address))
                .anyMatch(head -> head.contains(Base64.getEncoder().encodeToString("ann:hidden".getBytes(UTF_8))));
    }

    @Test
    void aBucketIsReachedThroughHttpsProxy() {
        assertThat(failureOfBucket(Map.of(
                        "AWS_ACCESS_KEY_ID", "key",
                        "AWS_SECRET_ACCESS_KEY", "secret",
                        "HTTPS_PROXY", "http://ann:hidden@" + address)))
                .contains("Blocked by policy")
                .doesNotContain("hidden");
        requireTunnelWithPassword();
    }

    @Test
    void aRoleUsesTheProxyTooAndItsFailureIsQuoted() throws IOException {
        Path token = Files.writeString(home.resolve("token"), "token");
        assertThat(failureOfBucket(Map.of(
                        "AWS_ROLE_ARN",
                        "arn:aws:iam::123456789012:role/archive",
                        "AWS_WEB_IDENTITY_TOKEN_FILE",
                        token.toString(),
                        "https_proxy",
                        "ann:hidden@" + address)))
                .containsPattern("These sources failed: WebIdentityTokenFile: [^;]*Blocked by policy[^;]*$");
        requireTunnelWithPassword();
    }

    @Test
    void aProfileWithSsoIsToldWhatToDo() throws IOException {
        Path config = Files.writeString(
                home.resolve("config"),
                "[default]\nsso_start_url=https://" + address
                        + "\nsso_region=us-east-1\nsso_account_id=123456789012\nsso_role_name=archive\n");
        assertThat(failureOfBucket(Map.of("AWS_CONFIG_FILE", config.toString())))
                .contains("aws configure export-credentials");
        assertThat(requests).isEmpty();
    }

    @Test
    void aMistypedProfileIsNamed() {
        assertThat(failureOfBucket(Map.of("AWS_PROFILE", "prodd")).strip())
                .endsWith("These sources failed: Profile: Profile file contained no credentials for profile 'prodd'");
    }

    @Test
    void zstdIsLoadedWithoutATemporaryDirectoryOrTheWayOutIsNamed() throws IOException {
        Path nas = home.resolve("nas");
        try (ObjectStore store = new DirectoryStore(nas)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        String nowhere = home.resolve("nowhere").toString();
        Shell.Outcome fallback = list("file://" + nas, Map.of(), "-Djava.io.tmpdir=" + nowhere);
        assertThat(fallback.exitCode()).as(fallback.output()).isZero();
        assertThat(home.toFile().list()).containsExactly("nas");

        Shell.Outcome failure = list("file://" + nas, Map.of(), "-DZstdTempFolder=" + nowhere);
        assertThat(failure.exitCode()).isEqualTo(2);
        assertThat(failure.output()).contains("-DZstdTempFolder=DIR").doesNotContain("\tat ");
    }
}
