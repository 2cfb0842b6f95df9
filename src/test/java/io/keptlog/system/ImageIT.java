// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Builds the image, which takes minutes, and runs it. Needs a container engine that has the base images or can pull them. Part of {@code checks/long.sh}. */
@Tag("scale")
class ImageIT {
    private static final String IMAGE = "keptlog-readme-test";
    private static final Pattern BASE_IMAGE = Pattern.compile("(?m)^FROM (\\S+/\\S+)");

    /** The tour's docker lines as they are, except for names and the port. */
    // Reported elsewhere: rqlite PR 2400.
    @Test
    void theImageOfTheTourKeepsMessagesWhenItIsKilled() throws IOException {
        String engine = Stream.of("docker", "podman")
                .filter(name -> Shell.has(name) && Shell.tryRun(name, "info").exitCode() == 0)
                .findFirst()
                .orElse("");
        assumeFalse(engine.isEmpty(), "skipped: neither docker nor podman runs here");
        for (String image : BASE_IMAGE
                .matcher(Files.readString(Path.of("Dockerfile")))
                .results()
                .map(from -> from.group(1))
                .toList()) {
            if (Shell.tryRun(engine, "image", "inspect", image).exitCode() != 0) {
                var pull = Shell.tryRun(engine, "pull", image);
                assumeTrue(pull.exitCode() == 0, "skipped: cannot pull the base image " + image + ": " + pull);
            }
        }
        String address = "127.0.0.1:" + FreePorts.next();
        List<String> lines = PastedCommands.single(Path.of("docs/start.md")).stream()
                .filter(line -> line.startsWith("docker "))
                .map(line -> line.replace("docker ", engine + " ")
                        .replace("keptlog", IMAGE)
                        .replace("127.0.0.1:3000", address))
                .toList();
        assertThat(lines).hasSize(2);
        Shell.run("bash", "-c", lines.get(0));
        try {
            Shell.run("bash", "-c", lines.get(1).replace(" run ", " run --detach "));
            Client client = clientOf(engine, address);
            String topic = client.newTopic(1, "durability", "persisted");
            client.produce(topic, 0, "kept");
            Shell.run(engine, "kill", IMAGE);
            Shell.run(engine, "start", IMAGE);
            assertThat(clientOf(engine, address).poll(topic, "").payloads()).containsExactly("kept");
        } finally {
            Shell.tryRun(engine, "rm", "--force", IMAGE);
            Shell.tryRun(engine, "volume", "rm", IMAGE);
            Shell.tryRun(engine, "rmi", IMAGE);
        }
    }

    /** Waits until the container is ready, and logs in with the password that its first start has generated. */
    private static Client clientOf(String engine, String address) {
        Client stranger = new Client("http://" + address).as(null);
        Await.until(
                "the container is ready",
                Duration.ofMinutes(2),
                () -> stranger.get("/actuator/health/readiness").status() == 200);
        String password = Shell.run(engine, "exec", IMAGE, "cat", "/data/secret/root-password")
                .strip();
        assertThat(Shell.run(engine, "logs", IMAGE))
                .contains("/data/secret/root-password")
                .doesNotContain(password);
        return stranger.as("iggy", password);
    }
}
