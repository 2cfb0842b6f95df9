// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.FileNames;
import io.keptlog.domain.KeptlogException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Refuses a start that would put the data where the operator did not mean it to be, or where it would not survive a
 * restart of the machine. The check runs before anything is created or opened.
 */
final class DataDirectoryCheck {
    static final String DATA_DIR = "keptlog.data-dir";

    private static final Logger LOG = LoggerFactory.getLogger(DataDirectoryCheck.class);
    private static final String JOURNAL_DIR = "keptlog.cluster.journal-dir";
    private static final String ALLOW_VOLATILE = "keptlog.allow-volatile-disk";
    private static final String DEFAULT = "./data";
    private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs");

    /** Only a shell removes quotes and expands a tilde. */
    private static final Pattern FOR_A_SHELL = Pattern.compile("^([\"']|~/)");

    /** A variable in the syntax of a shell, of Spring, of Kubernetes, of a template or of Windows. */
    private static final Pattern VARIABLE = Pattern.compile("\\$[\\w{(]|\\{\\{|%[A-Za-z_]\\w{2,}%");

    private DataDirectoryCheck() {}

    /** @throws KeptlogException INVALID_CONFIGURATION */
    static void check(ConfigurableEnvironment environment) {
        Binder settings = Binder.get(environment);
        String given = settings.bind(DATA_DIR, String.class).orElse(DEFAULT);
        Path data = path(DATA_DIR, given.isEmpty() ? DEFAULT : given);
        if (settings.bind(KeptlogProperties.Cluster.METADATA_URI, String.class).isBound()) {
            // The bookies of a separate broker have its data.
            return;
        }
        if (given.isEmpty() && !isInUse(data)) {
            throw refused(DATA_DIR + " is empty. Name the directory, or remove the setting to use " + DEFAULT + ".");
        }
        checkDirectory(settings, DATA_DIR, data);
        String journal = settings.bind(JOURNAL_DIR, String.class).orElse("");
        if (!journal.isEmpty()) {
            checkDirectory(settings, JOURNAL_DIR, path(JOURNAL_DIR, journal));
        }
    }

    private static Path path(String setting, String name) {
        try {
            return Path.of(name.replaceFirst("^file:", ""));
        } catch (InvalidPathException e) {
            throw refused(setting + " " + FileNames.whyInvalid(name, e.getReason()));
        }
    }

    private static void checkDirectory(Binder settings, String setting, Path directory) {
        String name = directory.toString();
        if (FOR_A_SHELL.matcher(name).find() && !isInUse(directory)) {
            throw refused(setting + " is " + name + ". Write the path without quotes and without ~.");
        }
        if (VARIABLE.matcher(name).find() && !isInUse(directory)) {
            throw refused(setting + " is " + name
                    + ", which has a variable that was not replaced. Write the variable as ${NAME}, and set it.");
        }
        if (settings.bind(ALLOW_VOLATILE, Boolean.class).orElse(false)) {
            return;
        }
        String fileSystem = fileSystem(directory);
        if (IN_MEMORY.contains(fileSystem)) {
            throw refused(setting + " is " + directory.toAbsolutePath().normalize() + " on " + fileSystem
                    + ", which loses all data when the machine stops. Use a directory on a disk, or set "
                    + ALLOW_VOLATILE + "=true if the data may be lost.");
        }
    }

    /** A directory that has data stays in use, however it got its name. */
    private static boolean isInUse(Path directory) {
        String[] entries = new File(directory.toString()).list();
        return entries != null && entries.length > 0;
    }

    /** A directory that does not exist yet will be on the file system of its nearest parent that does. */
    private static String fileSystem(Path directory) {
        Path existing = directory.toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() != null) {
            existing = existing.getParent();
        }
        try {
            return Files.getFileStore(existing).type();
        } catch (IOException e) {
            LOG.warn("The type of a file system is unknown: directory={} cause={}", existing, e.toString());
            return "unknown";
        }
    }

    private static KeptlogException refused(String why) {
        return new KeptlogException(ErrorCode.INVALID_CONFIGURATION, why);
    }
}
