// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cli.client.Profiles.Profile;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

class ServerOptionsTest {
    private static final URI SERVER = URI.create("http://127.0.0.1:3000");

    @TempDir
    Path directory;

    @Command
    private static final class Asking {
        @Mixin
        private final ServerOptions server;

        Asking(Map<String, String> environment) {
            server = new ServerOptions(environment);
        }
    }

    private static String authorization(Map<String, String> environment, String... arguments) throws IOException {
        var asking = new Asking(environment);
        new CommandLine(asking).parseArgs(arguments);
        return asking.server.credentials(SERVER).header();
    }

    private static String basic(String pair) {
        return "Basic " + Base64.getEncoder().encodeToString(pair.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void secretsComeFromTheEnvironmentAndFilesAndTheNearerOneWins() throws IOException {
        Path password = Files.writeString(directory.resolve("password"), "from file\nmore\n");
        Path token = Files.writeString(directory.resolve("token"), "tok\n");
        Map<String, String> root = Map.of("KEPTLOG_ROOT_USERNAME", "root", "KEPTLOG_ROOT_PASSWORD", "rp");
        assertThat(authorization(root)).isEqualTo(basic("root:rp"));
        assertThat(authorization(Map.of("KEPTLOG_CLIENT_USERNAME", "ann", "KEPTLOG_CLIENT_PASSWORD", "pä")))
                .isEqualTo(basic("ann:pä"));
        assertThat(authorization(root, "--username", "bob", "--password-file", password.toString()))
                .isEqualTo(basic("bob:from file"));
        assertThat(authorization(Map.of("KEPTLOG_CLIENT_TOKEN", "t1"))).isEqualTo("Bearer t1");
        assertThat(authorization(
                        Map.of("KEPTLOG_CLIENT_TOKEN", "t1"),
                        "--username",
                        "bob",
                        "--password-file",
                        password.toString()))
                .isEqualTo(basic("bob:from file"));
        assertThat(authorization(root, "--token-file", token.toString())).isEqualTo("Bearer tok");
    }

    @Test
    void theVariableOfATokenFileWinsOverPasswordsUnlessAnArgumentNamesAUser() throws IOException {
        Path token = Files.writeString(directory.resolve("token"), "mailer\n");
        for (String password : List.of("KEPTLOG_ROOT_PASSWORD", "KEPTLOG_CLIENT_PASSWORD")) {
            Map<String, String> both = Map.of(
                    "KEPTLOG_CLIENT_URL",
                    SERVER.toString(),
                    "KEPTLOG_CLIENT_TOKEN_FILE",
                    token.toString(),
                    password,
                    "rp");
            assertThat(connected(both)).endsWith("Bearer mailer");
            assertThat(connected(both, "--username", "root")).endsWith(basic("root:rp"));
        }
    }

    @Test
    void withoutASecretAndWithoutATerminalItSaysWhatToSet() {
        assertThatThrownBy(() -> authorization(Map.of()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("KEPTLOG_CLIENT_PASSWORD");
        assertThatThrownBy(() -> authorization(
                        Map.of(),
                        "--token-file",
                        Files.createFile(directory.resolve("empty")).toString()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("is empty");
    }

    @Test
    void theSecretOfAProfileOnlyGoesToItsServer() throws IOException {
        Path token = Files.writeString(directory.resolve("token"), "prod\n");
        Map<String, String> home = Map.of("XDG_CONFIG_HOME", directory.toString());
        Profiles.load(home).put("prod", new Profile("http://127.0.0.1:1", null, null, token, null));
        assertThat(connected(home)).isEqualTo("http://127.0.0.1:1 Bearer prod");
        assertThatThrownBy(() -> connected(home, "--profile", "prod", "--url", "http://127.0.0.1:2"))
                .hasMessageContaining("No password or token");
        var other = new HashMap<>(home);
        other.put("KEPTLOG_CLIENT_URL", "http://127.0.0.1:3");
        other.put("KEPTLOG_CLIENT_TOKEN", "other");
        assertThat(connected(other)).isEqualTo("http://127.0.0.1:3 Bearer other");
        assertThat(connected(other, "--profile", "prod")).isEqualTo("http://127.0.0.1:1 Bearer prod");
        assertThatThrownBy(() -> connected(home, "--profile", "test")).hasMessageContaining("no profile 'test'");
        Profiles.load(home).delete("prod");
        assertThat(Profiles.load(home).all()).isEmpty();
    }

    @Test
    void aProfileHasSeveralServersAndItsSecretGoesToEachOfThem() throws IOException {
        Path token = Files.writeString(directory.resolve("token"), "prod\n");
        Map<String, String> home = Map.of("XDG_CONFIG_HOME", directory.toString());
        var asking = new Asking(home);
        new CommandLine(asking)
                .parseArgs("--url", "http://127.0.0.1:1, http://127.0.0.1:2", "--token-file", token.toString());
        Profiles.load(home).put("prod", asking.server.profile());
        assertThat(Profiles.load(home).current().url()).isEqualTo("http://127.0.0.1:1,http://127.0.0.1:2");
        assertThat(connected(home)).isEqualTo("http://127.0.0.1:1 Bearer prod");
        assertThat(connected(home, "--profile", "prod", "--url", "http://127.0.0.1:2"))
                .isEqualTo("http://127.0.0.1:2 Bearer prod");
        assertThatThrownBy(() -> connected(home, "--profile", "prod", "--url", "http://127.0.0.1:2,http://127.0.0.1:3"))
                .hasMessageContaining("No password or token");
    }

    private static String connected(Map<String, String> environment, String... arguments) throws IOException {
        var asking = new Asking(environment);
        new CommandLine(asking).parseArgs(arguments);
        try (ServerClient client = asking.server.connect()) {
            return client + " " + asking.server.credentials(SERVER).header();
        }
    }

    @Test
    void partsOfAPathAreEncodedEach() {
        assertThat(ServerClient.path("streams", "a/b c+ü%", "topics", "..;"))
                .isEqualTo("/streams/a%2Fb%20c%2B%C3%BC%25/topics/..%3B");
    }

    @Test
    void aUrlWithAPasswordIsRefusedWithoutRepeatingIt() {
        for (String url : List.of("http://ann:secret@127.0.0.1:3000", "http://127.0.0.1:1,http://ann:secret,#@host")) {
            var asking = new Asking(Map.of("KEPTLOG_CLIENT_TOKEN", "t"));
            new CommandLine(asking).parseArgs("--url", url);

            assertThatThrownBy(asking.server::connect)
                    .hasMessageContaining("--username")
                    .hasMessageNotContaining("secret");
            assertThatThrownBy(asking.server::profile).hasMessageContaining("--username");
        }
    }

    @Test
    void credentialsSayWhereTheyCameFromButNotTheSecret() throws IOException {
        var asking = new Asking(Map.of("KEPTLOG_ROOT_USERNAME", "root", "KEPTLOG_ROOT_PASSWORD", "secret"));

        assertThat(asking.server.credentials(SERVER))
                .hasToString("The user was root, and the password came from KEPTLOG_ROOT_PASSWORD.");
        assertThat(new Asking(Map.of("KEPTLOG_CLIENT_TOKEN", "bad"))
                        .server
                        .credentials(SERVER)
                        .origin())
                .contains("KEPTLOG_CLIENT_TOKEN", "keptlog token create");
    }

    @Test
    void aLineEndInAVariableIsNotPartOfItsValue() throws IOException {
        var asking = new Asking(Map.of("KEPTLOG_ROOT_USERNAME", "root\r", "KEPTLOG_ROOT_PASSWORD", "secret\r\n"));

        assertThat(asking.server.credentials(SERVER).header()).isEqualTo(basic("root:secret"));
    }

    @Test
    void aTokenLosesItsLineFeedAndIsNeverRepeatedInAnError() throws IOException {
        assertThat(authorization(Map.of("KEPTLOG_CLIENT_TOKEN", "secret\n"))).isEqualTo("Bearer secret");
        assertThatThrownBy(() -> authorization(Map.of("KEPTLOG_CLIENT_TOKEN", "secret\nmore")))
                .hasMessageContaining("KEPTLOG_CLIENT_TOKEN")
                .hasMessageNotContaining("secret");
    }
}
