// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/** Tells whether the machine has restarted: while the id is the same, the page cache has kept what a killed process wrote. */
public final class BootId {
    private static final Path LINUX = Path.of("/proc/sys/kernel/random/boot_id");

    private BootId() {}

    /** Empty if the system does not say. */
    public static String read() {
        try {
            return Files.readString(LINUX).strip();
        } catch (IOException e) {
            LoggerFactory.getLogger(BootId.class).debug("The machine has no boot id: {}", e.toString());
            return "";
        }
    }
}
