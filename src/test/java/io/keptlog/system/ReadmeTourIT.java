// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands of the README and of the tour, taken as they are and run in bash. Only the port is another one. */
@Tag("long")
class ReadmeTourIT {
    @TempDir
    Path directory;

    @Test
    void theReadmeWorksAsPrinted() throws Exception {
        Files.copy(Path.of("README.md"), directory.resolve("README.md"));
        Path target = Files.createDirectory(directory.resolve("target"));
        Files.copy(Path.of("target/class-path"), target.resolve("class-path"));
        followReadme(directory, Map.of("PATH", pathWithMavenStub()));
    }

    @Tag("release")
    @Test
    void theReadmeWorksInAFreshClone() throws Exception {
        Path clone = directory.resolve("clone");
        Shell.run("git", "clone", "-q", Path.of("").toAbsolutePath().toString(), clone.toString());
        followReadme(clone, Map.of());
        assertThat(clone.resolve("target/test-classes/io/keptlog/ArchitectureTest.class"))
                .as("no test is compiled")
                .doesNotExist();
        assertThat(clone.resolve("target/linted-classes")).doesNotExist();
    }

    @Test
    void theTourWorksAsPasted() throws Exception {
        Files.copy(Path.of("README.md"), directory.resolve("README.md"));
        tour(directory, pathWithMavenStub());
    }

    /** The jar that was built stands in for {@code mvn spring-boot:run}, so that a test does not build inside a build. */
    private String pathWithMavenStub() throws Exception {
        Path stubs = Files.createDirectories(directory.resolve("stubs"));
        Path mvn = Files.writeString(
                stubs.resolve("mvn"),
                """
                #!/bin/sh
                [ "$1" != -q ] || shift
                [ "$*" = spring-boot:run ] || exit 64
                exec '%s' '%s'
                """
                        .formatted(UnpackedJar.java(), String.join("' '", UnpackedJar.command())));
        Files.setPosixFilePermissions(mvn, PosixFilePermissions.fromString("rwxr-xr-x"));
        return stubs + ":" + Path.of(ServerProcess.java()).getParent() + ":" + System.getenv("PATH");
    }

    /** The first command keeps its terminal, and the others follow in a second one when it says that it is ready. */
    private static void followReadme(Path where, Map<String, String> variables) throws Exception {
        Path readme = where.resolve("README.md");
        String[] terminals = PastedCommands.of(readme).split("\n", 2);
        String script =
                """
                set -eu
                %s > keptlog.out 2>&1 < /dev/null &
                until grep -qs Ready: keptlog.out; do kill -0 $! || { cat keptlog.out; exit 1; }; sleep 0.2; done
                %s
                """
                        .formatted(terminals[0], terminals[1]);
        int port = FreePorts.next();
        String program = Files.readString(readme).split("```java\n", 2)[1].split("```", 2)[0];
        assertThat(program).as("the program names its port").contains("127.0.0.1:3000");
        Files.writeString(where.resolve("First.java"), program.replace("127.0.0.1:3000", "127.0.0.1:" + port));
        Map<String, String> environment = new HashMap<>(variables);
        environment.put("SERVER_PORT", Integer.toString(port));
        Shell.Outcome outcome = PastedCommands.run(script, where, port, environment);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(PastedCommands.requireShown(readme, outcome.output()))
                .as("the poll has the message")
                .contains("\"payload\":\"cGFpZA==\"");
    }

    private static void tour(Path where, String path) throws Exception {
        int port = FreePorts.next();
        Path readme = where.resolve("README.md");
        Path tour = Path.of("docs/start.md");
        String script = PastedCommands.of(tour);
        assertThat(script).as("the tour names its port").contains("127.0.0.1:3000");
        Shell.Outcome outcome = PastedCommands.run(
                "set -u\n" + script + "\ncurl -fs -o /dev/null http://127.0.0.1:3000/ping",
                where,
                port,
                Map.of("PATH", path, "SERVER_PORT", Integer.toString(port)));
        String seen = outcome.output();
        System.out.println(seen);
        PastedCommands.requireShown(tour, seen);
        assertThat(outcome.exitCode())
                .as("the server runs at the end of the tour\n" + Files.readString(where.resolve("keptlog.out")))
                .isZero();
        long lines = Files.readString(readme).lines().count();
        assertThat(seen)
                .contains("ready again\n")
                .contains("\"stored_in\":\"stable_storage\"")
                .contains("\"stored_lines\":" + lines)
                .doesNotContain("command not found")
                .doesNotContain("\"reason\"");
        assertThat(count(seen, "README.md came back byte for byte")).as(seen).isEqualTo(2);
        assertThat(count(seen, "\"stored_offset\":0")).as(seen).isEqualTo(3);
        assertThat(count(seen, "\"data\":{\"order\": 1039"))
                .as("the order, once before and once after the kill")
                .isEqualTo(2);
        assertThat(seen.strip()).as("nothing to report").endsWith("[]");
    }

    private static long count(String text, String part) {
        return Pattern.compile(part, Pattern.LITERAL).matcher(text).results().count();
    }
}
