// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A version of Tomcat that has renamed a private field costs memory and one warning. */
@Tag("release")
class ChangedTomcatIT {
    private static final String CHANGED = "org/apache/catalina/connector/OutputBuffer.class";

    @TempDir
    Path directory;

    @Test
    void theServerStartsAndAWaitingPollGetsItsMessage() throws IOException {
        List<String> command = List.of(
                ServerProcess.java(),
                "-XX:TieredStopAtLevel=1",
                "-Xmx256m",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                withRenamedField() + ":" + UnpackedJar.jar(),
                "io.keptlog.Keptlog",
                ServerProcess.SHOW_PORT,
                "--server.port=0",
                "--keptlog.write-timeout=30s",
                "--keptlog.data-dir=" + directory.resolve("data"));
        try (var server = ServerProcess.spawn(command, ServerProcess.ROOT, directory.resolve("log"))) {
            server.awaitReady();
            Client client = server.client();
            String topic = client.newTopic(1);
            var poll = CompletableFuture.supplyAsync(() -> client.poll(topic, "wait=60s"), Thread::startVirtualThread);
            Await.until(
                    "the poll waits",
                    Duration.ofMinutes(1),
                    () -> client.get("/actuator/prometheus").text().contains("keptlog_live_readers 1"));
            client.produce(topic, 0, "served");

            assertThat(poll.join().payloads()).containsExactly("served");
            assertThat(server.log().lines())
                    .filteredOn(line -> line.contains("version of Tomcat"))
                    .singleElement()
                    .asString()
                    .contains("WARN", "OutputBuffer.bb");
        }
    }

    /** A directory for the front of the class path. A class file has each name once, behind its length. */
    private Path withRenamedField() throws IOException {
        Path classes = directory.resolve("classes");
        Files.createDirectories(classes.resolve(CHANGED).getParent());
        try (InputStream original = getClass().getResourceAsStream("/" + CHANGED)) {
            String bytes = new String(original.readAllBytes(), ISO_8859_1);
            Files.writeString(classes.resolve(CHANGED), bytes.replace("\1\0\2bb", "\1\0\2zz"), ISO_8859_1);
        }
        return classes;
    }
}
