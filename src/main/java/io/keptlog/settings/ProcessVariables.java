// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/** The environment variables of this process, read as UTF-8 even without a locale. Use it for every secret. */
public final class ProcessVariables {
    private static final Path OF_PROCESS = Path.of("/proc/self/environ");

    private ProcessVariables() {}

    public static Map<String, String> all() {
        var variables = new HashMap<>(System.getenv());
        variables.replaceAll(ProcessVariables::decoded);
        return variables;
    }

    /** Without LANG, as in most containers, Java replaces every byte that is not ASCII. Linux still has the bytes. */
    static String decoded(String name, String value) {
        if (value.indexOf('\uFFFD') < 0 || !Files.isReadable(OF_PROCESS)) {
            return value;
        }
        try {
            return Stream.of(new String(Files.readAllBytes(OF_PROCESS), UTF_8).split("\0"))
                    .filter(entry -> entry.startsWith(name + "="))
                    .map(entry -> entry.substring(name.length() + 1))
                    .findFirst()
                    .orElse(value);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
