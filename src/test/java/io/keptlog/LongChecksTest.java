// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tries the runner of {@code checks/long.sh} with steps that only note that they have run. */
@Tag("long")
class LongChecksTest {
    @TempDir
    Path checkout;

    @BeforeEach
    void makeCheckout() {
        assumeTrue(Shell.has("python3") && Shell.has("git"), "needs python3 and git");
        shell("git init -q && echo target > .gitignore && git add . "
                + "&& git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -qm first");
    }

    @Test
    void aRunGoesOnWhereItWasInterruptedAndRepeatsAFailureOnlyOnRequest() throws IOException {
        // The last step leaves a process in another session, and sends SIGTERM to the runner.
        Files.writeString(checkout.resolve("plan"), """
                part one alone 1
                step good 60 echo good $TEST_SEED >> target/ran
                step bad 60 echo bad $TEST_SEED >> target/ran; test -e target/mended
                step last 60 test -e target/child && exit; setsid sleep 600 & echo $! > target/child; kill $RUNNER; wait
                """);

        assertThat(run("TEST_SEED=7", "").exitCode()).isEqualTo(143);
        long child = Long.parseLong(
                Files.readString(checkout.resolve("target/child")).strip());
        assertThat(ProcessHandle.of(child)).isEmpty();

        Files.createFile(checkout.resolve("target/mended"));
        Shell.Outcome resumed = run("", "");
        assertThat(resumed.exitCode()).isEqualTo(1);
        assertThat(resumed.output()).contains("one.last has passed", "one.bad has failed");

        Shell.Outcome repeated = run("", "--again");
        assertThat(repeated.exitCode()).isEqualTo(4);
        assertThat(repeated.output()).contains("one.bad failed in an earlier attempt");

        Files.writeString(
                checkout.resolve("plan"), "part one alone 1\nstep good 60 echo good $TEST_SEED >> target/ran");
        assertThat(run("TEST_SEED=8", "").exitCode()).isZero();
        assertThat(Files.readAllLines(checkout.resolve("target/ran")))
                .containsExactly("good 7", "bad 7", "bad 7", "good 8");
    }

    @Test
    void aStepDoesNotCountIfTheWorkingTreeHasChangedUnderIt() throws IOException {
        Files.writeString(checkout.resolve("plan"), """
                part one alone 1
                step first 60 echo first >> target/ran
                step second 60 echo second >> target/ran; test -e target/edited || touch target/edited edit
                step third 60 echo third >> target/ran
                """);

        Shell.Outcome disturbed = run("", "");
        assertThat(disturbed.exitCode()).isEqualTo(1);
        assertThat(disturbed.output()).contains("The working tree has changed");

        Files.delete(checkout.resolve("edit"));
        assertThat(run("", "").exitCode()).isZero();
        assertThat(Files.readAllLines(checkout.resolve("target/ran")))
                .containsExactly("first", "second", "second", "third");
    }

    @Test
    void theBudgetsOfTheShortFormFitIntoTwoHours() throws IOException {
        Map<String, Integer> lanes = Files.readAllLines(Path.of("checks/long.sh")).stream()
                .filter(line -> line.matches(" +\\w+ +(shared|beside|alone) +\\d+|build_budget=\\d+"))
                .map(line -> line.strip().split("[ =]+", -1))
                .collect(Collectors.toMap(
                        words -> words[words.length - 2],
                        words -> Integer.parseInt(words[words.length - 1]),
                        Integer::sum));

        int together = Math.max(lanes.get("shared"), lanes.get("beside"));
        assertThat(lanes.get("build_budget") + together + lanes.get("alone")).isLessThanOrEqualTo(120);
    }

    private Shell.Outcome run(String variables, String options) {
        return shell("RUNNER=$$ %s exec python3 '%s' run short %s < plan"
                .formatted(variables, Path.of("checks/steps.py").toAbsolutePath(), options));
    }

    private Shell.Outcome shell(String script) {
        var builder = new ProcessBuilder("bash", "-c", script).directory(checkout.toFile());
        builder.environment().keySet().removeIf(name -> name.equals("TEST_SEED") || name.startsWith("GIT_"));
        return Shell.tryRun(builder);
    }
}
