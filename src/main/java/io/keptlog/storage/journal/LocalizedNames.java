// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Journal files that earlier releases named with the digits of the JVM's locale, such as Persian ones, and then did not find again. The newest
 * one of a directory gets its proper name, and the others are put aside. Nothing is deleted, and the next start completes what a crash leaves.
 */
final class LocalizedNames {
    private static final Logger LOG = LoggerFactory.getLogger(LocalizedNames.class);
    private static final Pattern NAME = Pattern.compile("[\\p{Nd}&&[^0-9]]{20}\\.(journal|previous)");

    private LocalizedNames() {}

    /**
     * Call this before any journal is read. Files with proper names win, because somebody may have repaired the directory and used it since.
     * The exception are offsets beside a catalog that has no such file: nobody could log in when they were written, so they are empty.
     */
    static void rename(FileLayer files, Path offsets, Path reports, List<Path> catalog) throws IOException {
        boolean lockedOut = true;
        for (Path copy : catalog) {
            lockedOut &= proper(list(files, copy)).isEmpty();
        }
        rename(files, offsets, lockedOut);
        rename(files, reports, false);
        for (Path copy : catalog) {
            rename(files, copy, false);
        }
    }

    private static void rename(FileLayer files, Path directory, boolean replace) throws IOException {
        List<Path> all = list(files, directory);
        List<Path> localized = all.stream()
                .filter(LocalizedNames::isLocalized)
                .sorted(Comparator.comparing(LocalizedNames::properName))
                .toList();
        if (localized.isEmpty()) {
            return;
        }
        boolean use = replace || proper(all).isEmpty();
        for (Path file : use ? proper(all) : List.<Path>of()) {
            move(files, file, properName(file) + ".replaced");
        }
        for (Path file : localized) {
            move(files, file, properName(file) + (use && file.equals(localized.getLast()) ? "" : ".localized"));
        }
    }

    /** The files of a directory that count, for tools that read it before a server has renamed them. */
    static List<Path> withoutLeftovers(List<Path> all) {
        return proper(all).isEmpty()
                ? all
                : all.stream().filter(file -> !isLocalized(file)).toList();
    }

    private static List<Path> list(FileLayer files, Path directory) throws IOException {
        return files.exists(directory) ? files.list(directory) : List.of();
    }

    private static List<Path> proper(List<Path> all) {
        return all.stream()
                .filter(file -> JournalLayout.generation(file) >= 0 && !isLocalized(file))
                .toList();
    }

    private static boolean isLocalized(Path file) {
        return NAME.matcher(name(file)).matches();
    }

    /** Without LANG, Java cannot decode the name, but the path's URI has its bytes. */
    private static String name(Path file) {
        String name = String.valueOf(file.getFileName());
        return name.indexOf('\uFFFD') < 0 ? name : file.toUri().getPath().replaceFirst(".*/", "");
    }

    private static String properName(Path file) {
        var name = new StringBuilder();
        name(file).chars().forEach(c -> name.append((char) (Character.isDigit(c) ? '0' + Character.digit(c, 10) : c)));
        return name.toString();
    }

    /** Not through the file layer, which takes paths as text. */
    private static void move(FileLayer files, Path file, String name) throws IOException {
        Path target = file.resolveSibling(name);
        Files.move(file, target, StandardCopyOption.ATOMIC_MOVE);
        files.syncDirectory(Objects.requireNonNull(target.getParent()));
        LOG.warn("Renamed a journal file that was written in another locale, or in its place: to={}", target);
    }
}
