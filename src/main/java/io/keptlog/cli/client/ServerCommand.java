// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** A command that sends requests to a server. {@code Commands} turns its exceptions into one line on standard error and an exit code. */
public abstract class ServerCommand implements Callable<Integer> {
    static final int DONE = 0;
    public static final int REFUSED = 1;
    public static final int NO_ANSWER = 2;
    public static final String EXIT_CODES =
            "Exit code: 0 done, 1 the server refused the request or the command could not finish, 2 the server is not"
                    + " reachable or the arguments are invalid.";

    @Mixin
    private final ServerOptions server = new ServerOptions();

    protected abstract void run(ServerClient client) throws IOException, InterruptedException;

    @Override
    public final Integer call() throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            run(client);
            return DONE;
        }
    }
}
