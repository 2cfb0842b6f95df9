// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class ApplyCommandTest {
    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @Test
    void aFileWithoutANameIsKnownByItsPath(@TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        String first = Client.freshName("user");
        String second = Client.freshName("user");
        Path ours = Files.createDirectory(directory.resolve("ours")).resolve("keptlog.yaml");
        Path theirs = Files.createDirectory(directory.resolve("theirs")).resolve("keptlog.yaml");

        for (Path file : List.of(ours, theirs)) {
            Files.writeString(file, "users: {" + (file.equals(ours) ? first : second) + ": }");
            assertThat(user.run("apply " + file).out()).contains("Made 1 change.");
        }
        Files.writeString(ours, "users: {}");

        assertThat(user.run("apply " + ours).out()).contains("update user " + first + ": switched off");
        root.get("/users/" + first).has("/status", "inactive");
        root.get("/users/" + second).has("/status", "active");
        root.delete("/users/" + first).expect(204);
        root.delete("/users/" + second).expect(204);
    }
}
