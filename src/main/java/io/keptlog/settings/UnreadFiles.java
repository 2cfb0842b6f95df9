// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Refuses files of settings that lie where those are read and are named almost like them, such as {@code application.YAML}.
 * Without them the server would start with other settings, for example without its archive.
 */
final class UnreadFiles {
    /** Notepad adds {@code .txt}. */
    private static final Pattern LIKE_SETTINGS =
            Pattern.compile("(?i)(applications?|keptlog)\\.(ya?ml|properties)(\\.(txt|ya?ml|properties))? *");

    /** Such a file is unread only if the operator has chosen other locations. */
    private static final Pattern USUAL = Pattern.compile("application\\.(ya?ml|properties)");

    /** A definitions file or a manifest is often called keptlog.yaml too, but has none of these names at its top level. */
    private static final Pattern SETTING = Pattern.compile("(?m)^(keptlog|server|spring|management|logging)[.:]");

    private static final int EXAMINED_BYTES = 1 << 20;

    private UnreadFiles() {}

    /** @throws KeptlogException INVALID_CONFIGURATION */
    static void refuse(ConfigurableEnvironment environment) {
        if (environment.containsProperty("spring.config.location")) {
            // The operator has named all files that count.
            return;
        }
        for (Path file : find(environment)) {
            if (hasSettings(file)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION,
                        "The file " + file + " has settings, but is not read under that name. Name it"
                                + " application.yaml or application.properties, in lower case, or move it away.");
            }
        }
    }

    private static boolean hasSettings(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(EXAMINED_BYTES);
            // The names of settings are in ASCII, so this finds them in any encoding.
            return SETTING.matcher(new String(bytes, ISO_8859_1).replaceAll("[^\\x01-\\x7f]", ""))
                    .find();
        } catch (IOException e) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    "The file " + file + " is named like settings, but cannot be read (" + e + "). Move it away.");
        }
    }

    private static List<Path> find(ConfigurableEnvironment environment) {
        List<String> read = SettingsSources.files(environment);
        return Stream.concat(
                        Stream.of(Path.of(""), Path.of("config")), SettingsSources.jarDirectory(environment).stream())
                .map(directory -> directory.toAbsolutePath().normalize())
                .distinct()
                .flatMap(UnreadFiles::candidates)
                .filter(file -> read.stream().noneMatch(other -> isSame(file, other)))
                .toList();
    }

    /** A directory that is missing or cannot be listed has none. */
    private static Stream<Path> candidates(Path directory) {
        return Stream.of(Objects.requireNonNullElse(directory.toFile().list(), new String[0]))
                .filter(LIKE_SETTINGS
                        .asMatchPredicate()
                        .and(USUAL.asMatchPredicate().negate()))
                .sorted()
                .map(directory::resolve)
                .filter(Files::isRegularFile);
    }

    /** Follows links, and knows file systems that ignore case. */
    private static boolean isSame(Path file, String other) {
        try {
            return new File(other).isFile() && Files.isSameFile(file, Path.of(other));
        } catch (IOException e) {
            // The file is then read, which names the cause.
            return false;
        }
    }
}
