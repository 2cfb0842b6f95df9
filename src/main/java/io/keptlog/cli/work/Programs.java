// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.terminal.Misuse;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds programs as the system would. */
final class Programs {
    private Programs() {}

    /** @throws Misuse there is no such program */
    static void require(String program) throws Misuse {
        // Windows has rules of its own. There, the first start tells.
        if (System.getenv("PATH") == null || File.separatorChar != '/') {
            return;
        }
        try {
            if (program.contains("/")
                    ? !isProgram(Path.of(program).toFile())
                    : onPath(program).isEmpty()) {
                throw new Misuse("Can't run '" + program + "': " + whyNot(program));
            }
        } catch (InvalidPathException e) {
            throw new Misuse("Can't run '" + program + "': its name does not fit the locale. Set LC_ALL=C.UTF-8.");
        }
    }

    /** Always empty on Windows. */
    static Optional<File> onPath(String program) {
        String path = System.getenv("PATH");
        return path == null || File.separatorChar != '/'
                ? Optional.empty()
                : Stream.of(path.split(":", -1))
                        .map(directory -> new File(directory.isEmpty() ? "." : directory, program))
                        .filter(Programs::isProgram)
                        .findFirst();
    }

    private static boolean isProgram(File file) {
        return file.isFile() && file.canExecute();
    }

    private static String whyNot(String program) {
        if (Files.isRegularFile(Path.of(program))) {
            return program.contains("/")
                    ? "it is not executable."
                    : "it is not on the PATH. For the file in this directory, write ./" + program + ".";
        }
        return "there is no such program."
                + (program.contains(" ") ? " Give each argument separately, or use: -- sh -c 'COMMAND'" : "");
    }
}
