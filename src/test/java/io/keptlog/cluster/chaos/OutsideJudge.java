// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.FailOnSkip;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Shell.Outcome;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** {@code checks/judge}, a program in Go that decides with Porcupine on a history, such as a {@link HistoryFile}. Without Go or the library it is skipped, which the output says, unless {@link FailOnSkip} applies. */
public final class OutsideJudge {
    private static final File SOURCE = new File("checks/judge");

    private OutsideJudge() {}

    /** Fails if the judge rejects the history or finds no verdict. */
    public static void accepts(Path history) {
        String go = go();
        if (go.isEmpty()) {
            assertThat(FailOnSkip.applies())
                    .withFailMessage("FAIL_ON_SKIP forbids skipping Porcupine, but Go or its library is missing.")
                    .isFalse();
            return;
        }
        String judge = history.resolveSibling("judge").toString();
        build(go, "build", "-o", judge, ".");
        Outcome verdict = Shell.tryRun(judge, "-timeout", "10m", history.toString());
        System.out.println(verdict.output());
        assertThat(verdict.exitCode()).as(verdict.output()).isZero();
    }

    /** Runs a Go command on the judge's source, which must succeed. */
    static void build(String... command) {
        Outcome outcome = inSource(command);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
    }

    /** The program that builds the judge. Empty if it cannot be built here; then the output says why. */
    static String go() {
        String go = Stream.of("/usr/local/go/bin/go", "/usr/bin/go")
                .filter(path -> Files.isExecutable(Path.of(path)))
                .findFirst()
                .orElse("");
        if (go.isEmpty()) {
            System.out.println("the outside judge was skipped: Go is not installed");
            return "";
        }
        Outcome library = inSource(go, "mod", "download");
        if (library.exitCode() != 0) {
            System.out.println(
                    "the outside judge was skipped: " + library.output().strip());
            return "";
        }
        return go;
    }

    private static Outcome inSource(String... command) {
        return Shell.tryRun(new ProcessBuilder(command).directory(SOURCE));
    }
}
