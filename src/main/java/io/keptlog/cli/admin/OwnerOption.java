// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.NumericNames;
import io.keptlog.cli.client.ServerClient;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Chooses whose keys or tokens a command is about. */
final class OwnerOption {
    @Option(names = "--user", paramLabel = "USER", description = "Act for this user. Needs manage_users.")
    private @Nullable String user;

    boolean isGiven() {
        return user != null;
    }

    String path(ServerClient client, String ownPath) throws IOException {
        if (user == null) {
            return ownPath;
        }
        NumericNames.requireUnambiguous(client, "/users", "username", user);
        return ServerClient.path("users", user) + ownPath;
    }
}
