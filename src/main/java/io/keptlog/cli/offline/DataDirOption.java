// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The data directory of commands that work on files. */
public final class DataDirOption {
    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Data directory of the server. Default: KEPTLOG_DATA_DIR, else ./data.")
    private @Nullable Path given;

    /** @throws InvalidPathException if the variable is no path */
    public Path directory() {
        return given != null ? given : defaultDirectory(System.getenv());
    }

    /** Refuses root in the directory of another user, whose server could not read the files that root creates. */
    public void requireOwner() throws IOException {
        Path directory = directory();
        String owner = Files.getOwner(directory.resolve("format")).getName();
        if ("root".equals(System.getProperty("user.name")) && !owner.equals("root")) {
            throw new IOException(directory + " belongs to user " + owner
                    + ", who could not read files created by root. Run the command as that user.");
        }
    }

    static Path defaultDirectory(Map<String, String> environment) {
        String given = environment.getOrDefault("KEPTLOG_DATA_DIR", "");
        // The server takes an empty value for none.
        if (SavedText.value(given).isEmpty()) {
            return Path.of("./data");
        }
        // A server may have created the directory with the line end in its name.
        return Path.of(Files.exists(Path.of(given)) ? given : SavedText.value(given));
    }
}
