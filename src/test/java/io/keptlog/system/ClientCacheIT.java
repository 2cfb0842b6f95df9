// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** bin/keptlog makes a small jar with an ahead-of-time cache in the background, and uses them from then on. */
@Tag("release")
class ClientCacheIT {
    private static final Duration MADE_WITHIN = Duration.ofMinutes(3);

    @TempDir
    Path clone;

    private String keptlog(String arguments) {
        String home = Path.of(ServerProcess.java()).getParent().getParent().toString();
        return Shell.tryRun(
                        "bash",
                        "-c",
                        "unset KEPTLOG_JAR; export JAVA_HOME='" + home + "' KEPTLOG_CLIENT_TOKEN=t; '" + clone
                                + "/bin/keptlog' " + arguments)
                .output();
    }

    @Test
    void commandsSayTheSameWithTheCacheAsWithout() throws Exception {
        Path target = Files.createDirectories(clone.resolve("target"));
        Files.copy(ServerProcess.jar(), target.resolve("keptlog.jar"));
        Files.copy(
                Path.of("bin/keptlog"),
                Files.createDirectories(clone.resolve("bin")).resolve("keptlog"));
        assertThat(clone.resolve("bin/keptlog").toFile().setExecutable(true)).isTrue();
        String help = keptlog("--help");
        String refused = keptlog("explain s t --url http://127.0.0.1:1");
        assertThat(refused).contains("connection refused");

        Path client = target.resolve("client");
        Await.until(
                "the cache is made",
                MADE_WITHIN,
                () -> Files.exists(client.resolve("current")) && !Files.exists(client.resolve("lock")));
        Path cache = client.resolve(Files.readString(client.resolve("current")).strip())
                .resolve("keptlog.aot");
        assertThat(Shell.run(
                        ServerProcess.java(),
                        PortableCachesIT.LOG_MACHINE_CODE,
                        "-XX:+UseSerialGC",
                        "--enable-native-access=ALL-UNNAMED",
                        "-XX:AOTMode=on",
                        "-XX:AOTCache=" + cache,
                        "-cp",
                        cache.resolveSibling("keptlog.jar").toString(),
                        "io.keptlog.cli.Commands",
                        "--version"))
                .doesNotContain(PortableCachesIT.MACHINE_CODE);
        Files.delete(target.resolve("keptlog.jar"));
        Files.createFile(target.resolve("keptlog.jar")).toFile().setLastModified(0);
        assertThat(keptlog("--help")).isEqualTo(help);
        assertThat(keptlog("explain s t --url http://127.0.0.1:1")).isEqualTo(refused);
    }
}
