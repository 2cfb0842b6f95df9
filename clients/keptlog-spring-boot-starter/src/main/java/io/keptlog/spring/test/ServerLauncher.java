// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;

/**
 * The main class of the child process. It ends the server when standard input closes, so that a test run that is killed leaves no server behind.
 * Only this class file is copied to the child, so it must use nothing but the JDK, and have no nested class.
 */
final class ServerLauncher {
    private ServerLauncher() {}

    /** The arguments are the jar's main class, and then its own. */
    public static void main(String[] arguments) throws ReflectiveOperationException {
        var watch = new Thread(ServerLauncher::endWithParent, "parent-watch");
        watch.setDaemon(true);
        watch.start();
        Class.forName(arguments[0]).getMethod("main", String[].class).invoke(null, (Object)
                Arrays.copyOfRange(arguments, 1, arguments.length));
    }

    private static void endWithParent() {
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            System.err.println("Cannot read from the parent process: " + e);
        }
        Runtime.getRuntime().halt(0);
    }
}
