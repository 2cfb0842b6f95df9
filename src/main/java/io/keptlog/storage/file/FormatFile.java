// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * The {@code format} file: a line with the version of the directory's layout, then a line with the name of each part that was created,
 * sorted. A part that is named here but missing was lost, which differs from a first start.
 */
final class FormatFile {
    /** {@code storage.Format} says what each version adds. */
    static final int VERSION = 11;
    /** Everything in this version and the later ones is valid in the newest one, so only the number has to change. */
    private static final int OLDEST_VERSION = 1;

    private static final int MAX_BYTES = 4096;
    private static final Pattern LINES = Pattern.compile("[0-9]{1,9}\n([a-z]+\n)*");

    private final FileLayer files;
    private final Path file;
    private final SortedSet<String> made = new TreeSet<>();
    private boolean older;

    FormatFile(FileLayer files, Path file) {
        this.files = files;
        this.file = file;
    }

    boolean exists() {
        return files.exists(file);
    }

    void read(Path directory) throws IOException {
        MemorySegment bytes = ChecksummedFile.read(files, file, 0, MAX_BYTES);
        String text = bytes == null ? "" : new String(bytes.toArray(ValueLayout.JAVA_BYTE), US_ASCII);
        if (!LINES.matcher(text).matches()) {
            throw new DataDirectoryException("data directory " + directory
                    + ": the format file is damaged; restore it from a backup. If this version wrote the directory, the file has the lines "
                    + VERSION + ", catalog, offsets and reports");
        }
        List<String> lines = Arrays.asList(text.split("\n"));
        int version = Integer.parseInt(lines.getFirst());
        if (version > VERSION) {
            throw new DataDirectoryException("data directory " + directory + " has format " + version
                    + ", which is newer than this program's " + VERSION + "; use the program that wrote it");
        }
        if (version < OLDEST_VERSION) {
            throw new DataDirectoryException("data directory " + directory + " has the older format " + version
                    + "; make a backup, then run: keptlog convert --data-dir " + directory);
        }
        older = version < VERSION;
        made.addAll(lines.subList(1, lines.size()));
    }

    /** Whether the file that was read names an earlier version than this build writes. */
    boolean isOlder() {
        return older;
    }

    /** Writes the file with this build's version, after which earlier builds refuse the directory. */
    void create() throws IOException {
        write(made);
    }

    synchronized boolean made(String part) {
        return made.contains(part);
    }

    synchronized void markMade(String part) throws IOException {
        if (made.contains(part)) {
            return;
        }
        var next = new TreeSet<>(made);
        next.add(part);
        write(next);
        made.add(part);
    }

    private void write(SortedSet<String> parts) throws IOException {
        var text = new StringBuilder().append(VERSION).append('\n');
        parts.forEach(p -> text.append(p).append('\n'));
        DurableFiles.replace(files, file, MemorySegment.ofArray(text.toString().getBytes(US_ASCII)));
    }
}
