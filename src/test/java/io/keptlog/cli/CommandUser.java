// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs commands against the shared server, as its first user. */
record CommandUser(Client root, String connection) {
    static CommandUser of(Client root, int port, Path directory) throws IOException {
        Path password = Files.writeString(directory.resolve("password"), Client.PASSWORD);
        return new CommandUser(
                root,
                "--url http://127.0.0.1:" + port + " --username " + Client.USERNAME + " --password-file " + password);
    }

    /** The arguments STREAM and TOPIC for a topic's path. */
    static String names(String topic) {
        return topic.replace("/streams/", "").replace("/topics/", " ");
    }

    CommandRun run(String command) {
        return run(command, new byte[0]);
    }

    CommandRun run(String command, byte[] input) {
        String[] parts = command.split(" -- ", 2);
        return CommandRun.of(parts[0] + " " + connection + (parts.length == 1 ? "" : " -- " + parts[1]), input);
    }
}
