// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Finds files that lie where settings files do and are named almost like one, such as {@code application.YAML}. They stay unread, because
 * reading them could move a running installation to another data directory.
 */
public final class UnreadFiles {
    /** Notepad adds {@code .txt}. */
    private static final Pattern LIKE_SETTINGS =
            Pattern.compile("(?i)(applications?|keptlog)\\.(ya?ml|properties)(\\.(txt|ya?ml|properties))? *");

    /** Such a file is unread only if the operator has chosen other locations. */
    private static final Pattern USUAL = Pattern.compile("application\\.(ya?ml|properties)");

    private UnreadFiles() {}

    public static List<Path> find(ConfigurableEnvironment environment) {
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
            // A warning too many does no harm.
            return false;
        }
    }
}
