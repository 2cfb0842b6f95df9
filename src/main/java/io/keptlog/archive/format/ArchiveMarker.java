// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.frame.ZstdLibrary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The object {@code keptlog-archive}, which marks a directory or a bucket's prefix as an archive. It has one line with
 * the format's version and one with the id.
 *
 * @param id 32 random hex digits
 */
public record ArchiveMarker(String id) {
    public static final String KEY = "keptlog-archive";
    /**
     * The newest version of the archive's format. An archive of version N may have the frames and journal records of a
     * data directory of version N + 1.
     */
    static final int VERSION = 10;
    /**
     * The oldest version that this build reads. Its content is also valid in the newest version, so an upgrade only
     * changes the number.
     */
    private static final int OLDEST_VERSION = 1;

    private static final Pattern LINES = Pattern.compile("([0-9]{1,9})\n([0-9a-f]{32})\n");

    public static String randomId() {
        return UUID.randomUUID().toString().replace("-", "");
    }

    /**
     * Turns an empty directory or prefix into an archive.
     *
     * @return false when it is an archive already
     */
    public static boolean init(ObjectStore store) throws IOException {
        if (store.get(KEY) != null) {
            var _ = read(store);
            return false;
        }
        List<String> found = new ArrayList<>();
        store.list("", key -> !found.add(key));
        if (!found.isEmpty()) {
            throw new IOException("The place is not empty: it contains " + found.getFirst()
                    + ". Choose an empty directory or prefix.");
        }
        store.prepare(List.of(Commit.PREFIX, DataObject.PREFIX));
        store.put(KEY, ByteBuffer.wrap(new ArchiveMarker(randomId()).bytes()));
        return true;
    }

    /**
     * Reads the marker. All work on an archive begins with this call, so it also checks that the zstd library works on
     * this machine.
     */
    public static ArchiveMarker read(ObjectStore store) throws IOException {
        ZstdLibrary.require();
        return new ArchiveMarker(lines(store).group(2));
    }

    /** Gives the archive this build's version, after which earlier builds refuse it. Call it before the first commit. */
    public void raise(ObjectStore store) throws IOException {
        MatchResult lines = lines(store);
        if (!lines.group(2).equals(id)) {
            throw new IOException("The place has become another archive.");
        }
        if (Integer.parseInt(lines.group(1)) < VERSION) {
            try {
                store.put(KEY, ByteBuffer.wrap(bytes()));
            } catch (IOException e) {
                throw new IOException(
                        "The object " + KEY + " must be replaced once, to raise the archive to format " + VERSION + ". "
                                + e.getMessage(),
                        e);
            }
        }
    }

    private static MatchResult lines(ObjectStore store) throws IOException {
        byte[] bytes = store.get(KEY);
        if (bytes == null) {
            throw new IOException(
                    "The place is not an archive. Check the URL, and that the file system is mounted. For a new archive, run: keptlog archive init URL");
        }
        Matcher lines = LINES.matcher(new String(bytes, UTF_8));
        if (!lines.lookingAt()) {
            throw new DamagedArchiveException("The object " + KEY + " is damaged.");
        }
        int version = Integer.parseInt(lines.group(1));
        if (version < OLDEST_VERSION || version > VERSION) {
            throw new IOException("The archive has format " + version + ", and this program knows the formats up to "
                    + VERSION + ". Use the program that wrote it.");
        }
        return lines;
    }

    public byte[] bytes() {
        return (VERSION + "\n" + id + "\n").getBytes(UTF_8);
    }
}
