// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/**
 * Tells whether the machine has restarted: while the id is the same, the page cache has kept what a killed process wrote.
 *
 * @param value empty if the system does not say
 */
public record BootId(String value) {
    private static final Path LINUX = Path.of("/proc/sys/kernel/random/boot_id");

    public static BootId read() {
        try {
            return new BootId(Files.readString(LINUX).strip());
        } catch (IOException e) {
            LoggerFactory.getLogger(BootId.class).debug("The machine has no boot id: {}", e.toString());
            return new BootId("");
        }
    }
}
