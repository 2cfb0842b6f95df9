// SPDX-License-Identifier: Apache-2.0
package org.apache.bookkeeper.bookie;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.apache.bookkeeper.bookie.FileInfoBackingCache.CachedFileInfo;
import org.jspecify.annotations.NullMarked;

/**
 * Makes the fence of a ledger last. A fence is a bit in the header of the ledger's index file, and the library syncs
 * that file only together with new entries, which a fenced ledger does not get. This class is in the library's package
 * because what it needs is package-private.
 */
@NullMarked
public final class KeptlogIndexFiles {
    /** Index files are two directories deep. */
    private static final int DEPTH = 3;

    private KeptlogIndexFiles() {}

    /** Writes the header of the ledger's index file, and syncs the file. */
    public static void syncHeader(InterleavedLedgerStorage storage, long ledgerId) throws IOException {
        CachedFileInfo file = ((LedgerCacheImpl) storage.ledgerCache)
                .getIndexPersistenceManager()
                .getFileInfo(ledgerId, null);
        try {
            syncHeader(file);
        } finally {
            file.release();
        }
    }

    private static void syncHeader(FileInfo file) throws IOException {
        file.flushHeader();
        // Every write ends with a sync, and the library offers no other.
        long _ = file.write(new ByteBuffer[] {ByteBuffer.allocate(0)}, 0);
    }

    /**
     * Gives a header to each index file that a power cut has left empty, because the library cannot start with such a
     * file. The lost header may have had a fence, so the new one has it. Call this before the storage is opened.
     *
     * @return the files that were empty
     */
    public static List<Path> fenceEmptyFiles(File directory, byte[] masterKey, int headerVersion) throws IOException {
        List<Path> small;
        try (Stream<Path> found = Files.find(directory.toPath(), DEPTH, KeptlogIndexFiles::hasNoPage)) {
            small = found.toList();
        }
        var empty = new ArrayList<Path>();
        for (Path path : small) {
            byte[] bytes = Files.readAllBytes(path);
            if (Arrays.equals(bytes, new byte[bytes.length])) {
                // The library writes a new header only if the old one is too short, and not if it has only zeros.
                Files.write(path, new byte[0]);
                var file = new FileInfo(path.toFile(), masterKey, headerVersion);
                try {
                    boolean _ = file.setFenced();
                    syncHeader(file);
                } finally {
                    file.close(false);
                }
                empty.add(path);
            }
        }
        return empty;
    }

    private static boolean hasNoPage(Path path, BasicFileAttributes attributes) {
        return path.toString().endsWith(".idx") && attributes.size() <= FileInfo.START_OF_DATA;
    }
}
