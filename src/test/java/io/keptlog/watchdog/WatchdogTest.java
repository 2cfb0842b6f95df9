// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.PeriodicTask;
import io.keptlog.system.harness.ServerProcess;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Phaser;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Processes that are stuck for good, with a full standard output and a shutdown hook that never ends. */
@Tag("long")
class WatchdogTest {
    @ParameterizedTest
    @CsvSource({"loop, waits for a lock of \"main\"", "task, Thread deadlocked-task", "carriers, Pinning.<clinit>"})
    void theProcessExitsAndSaysWhy(String stuck, String lastWords) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        ServerProcess.java(),
                        "-XX:TieredStopAtLevel=1",
                        "-Djdk.virtualThreadScheduler.parallelism=2",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Stuck.class.getName(),
                        stuck)
                .start();
        try {
            assertThat(process.waitFor(Duration.ofSeconds(90))).isTrue();
            assertThat(new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8))
                    .contains("Keptlog exits because a thread is stuck", lastWords);
            assertThat(process.exitValue()).isEqualTo(70);
        } finally {
            process.destroyForcibly();
        }
    }

    static final class Stuck {
        private static final Object FIRST = new Object();
        private static final Object SECOND = new Object();

        public static void main(String[] arguments) {
            Runtime.getRuntime().addShutdownHook(new Thread(Stuck::hang));
            var loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
            loop.submit(() -> {}).awaitUninterruptibly();
            new Watchdog(arguments[0].equals("loop") ? Stuck::hang : () -> {}, Duration.ofMillis(20)).start();
            Thread.ofPlatform().start(() -> System.out.writeBytes(new byte[4 << 20]));
            switch (arguments[0]) {
                case "loop" ->
                    holding(
                            FIRST,
                            () -> loop.submit(() -> holding(FIRST, () -> {})).awaitUninterruptibly());
                case "task" -> {
                    var both = new Phaser(2);
                    new PeriodicTask("deadlocked-task", Duration.ZERO, () -> cross(FIRST, both, SECOND))
                            .start(Duration.ZERO);
                    cross(SECOND, both, FIRST);
                }
                default -> {
                    Thread.startVirtualThread(() -> Pinning.load());
                    Thread.startVirtualThread(() -> Pinning.load());
                }
            }
        }

        private static void cross(Object own, Phaser both, Object other) {
            holding(own, () -> {
                both.arriveAndAwaitAdvance();
                holding(other, () -> {});
            });
        }

        private static void holding(Object monitor, Runnable action) {
            synchronized (monitor) {
                action.run();
            }
        }

        static void hang() {
            new Semaphore(0).acquireUninterruptibly();
        }
    }

    /** A virtual thread keeps its carrier while it initialises a class, or waits for that. */
    private static final class Pinning {
        static {
            Stuck.hang();
        }

        static void load() {}
    }
}
