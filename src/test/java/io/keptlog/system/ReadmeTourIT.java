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
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands of the README and of the tour, taken as they are and run in bash. Only the port is another one. */
class ReadmeTourIT {
    @TempDir
    Path directory;

    /** The jar that was built stands in for {@code mvn spring-boot:run}, so that the tour does not build inside a build. */
    @Test
    void theTourWorksAsPasted() throws Exception {
        Files.copy(Path.of("README.md"), directory.resolve("README.md"));
        Path bin = Files.createDirectories(directory.resolve("bin"));
        Path mvn = Files.writeString(
                bin.resolve("mvn"),
                "#!/bin/sh\n[ \"$*\" = '-q spring-boot:run' ] || exit 64\nexec '" + ServerProcess.java() + "' '"
                        + String.join("' '", UnpackedJar.command()) + "'\n");
        Files.setPosixFilePermissions(mvn, PosixFilePermissions.fromString("rwxr-xr-x"));
        tour(directory, bin + ":" + System.getenv("PATH"));
    }

    /** A stranger's way: a fresh clone, Maven builds and runs it, and the README's first screen gives a receipt. */
    @Test
    @Tag("long")
    void aFreshCloneGivesTheReadmesReceipt() throws Exception {
        Path clone = directory.resolve("clone");
        Shell.run("git", "clone", "-q", Path.of("").toAbsolutePath().toString(), clone.toString());
        Path readme = clone.resolve("README.md");
        List<String> start = PastedCommands.single(readme);
        List<String> calls = PastedCommands.of(readme)
                .lines()
                .filter(line -> !line.isBlank())
                .toList();
        // The README shows the send first, and then what comes before it.
        String script =
                """
                set -eu
                %s
                %s > keptlog.out 2>&1 < /dev/null &
                until grep -qs Ready: keptlog.out; do kill -0 $! || { cat keptlog.out; exit 1; }; sleep 0.2; done
                %s
                %s
                """
                        .formatted(
                                start.get(0),
                                start.get(1).replaceFirst("#.*", ""),
                                String.join("\n", calls.subList(1, calls.size())),
                                calls.getFirst());
        int port = FreePorts.next();
        Shell.Outcome outcome = PastedCommands.run(script, clone, port, Map.of("SERVER_PORT", Integer.toString(port)));
        PastedCommands.requireShown(readme, outcome.output());
        assertThat(clone.resolve("target/test-classes/io/keptlog/ArchitectureTest.class"))
                .as("no test is compiled")
                .doesNotExist();
        assertThat(clone.resolve("target/linted-classes")).doesNotExist();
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
