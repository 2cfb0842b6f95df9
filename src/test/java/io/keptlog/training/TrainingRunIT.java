// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(OS.LINUX)
@Tag("release")
class TrainingRunIT {
    /** Buildah allows a step of a build this many files. The JVM is told of many cores, because libraries open files for each. */
    @Test
    void theTrainingOfAClusterFitsInto1024OpenFiles() {
        Shell.Outcome outcome = Shell.tryRun(
                "sh",
                "-c",
                "ulimit -n 1024 && exec \"$@\"",
                "sh",
                ServerProcess.java(),
                "@src/packaging/jvm.options",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-XX:ActiveProcessorCount=64",
                "-cp",
                UnpackedJar.jar().toString(),
                TrainingRun.class.getName(),
                "3");
        assumeFalse(outcome.output().contains("Nodes are not trained"), "needs more free disk space");
        assertThat(outcome.output().lines())
                .filteredOn(line -> line.matches("(?i).*too many open files.*"))
                .isEmpty();
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
    }
}
