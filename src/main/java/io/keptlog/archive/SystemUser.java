// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The user of the operating system as whom this process runs. */
final class SystemUser {
    /** Java's name for a user who is not in /etc/passwd, as in most containers. */
    private static final String NAMELESS = "?";

    private SystemUser() {}

    static String name() {
        return name(System.getProperty("user.name", NAMELESS), Path.of("/proc/self"));
    }

    /** Returns the number of a user who has no name, which chown takes as well. */
    static String name(String known, Path ownFile) {
        if (!known.equals(NAMELESS)) {
            return known;
        }
        try {
            return Files.getOwner(ownFile).getName();
        } catch (IOException e) {
            return "unknown";
        }
    }
}
