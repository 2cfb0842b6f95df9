// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.awaitility.core.ConditionTimeoutException;

/** A program that runs beside a test until it is closed. */
public final class Background implements AutoCloseable {
    private static final Duration DEADLINE = ServerProcess.START_DEADLINE;

    private final Process process;
    private final Path output;

    private Background(Process process, Path output) {
        this.process = process;
        this.output = output;
    }

    /** @param output the file for standard output and error */
    public static Background start(ProcessBuilder command, Path output) throws IOException {
        return new Background(
                command.redirectErrorStream(true)
                        .redirectOutput(output.toFile())
                        .start(),
                output);
    }

    public String output() throws IOException {
        return Files.readString(output);
    }

    /** Fails with the program's output if it ends first, or if the condition does not come true. */
    public void await(String what, Callable<Boolean> condition) throws IOException {
        try {
            Await.until(what, DEADLINE, () -> {
                assertThat(process.isAlive())
                        .as("still running; it has printed: %s", output())
                        .isTrue();
                return condition.call();
            });
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("Waited in vain for " + what + ". The program has printed: " + output(), e);
        }
    }

    /** Sends SIGTERM, and returns the exit code. */
    public int stop() throws InterruptedException {
        process.destroy();
        assertThat(process.waitFor(DEADLINE)).as("ended after SIGTERM").isTrue();
        return process.exitValue();
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
