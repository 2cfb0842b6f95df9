// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.bookkeeper.bookie.EntryLogMetadata;

/**
 * One of BookKeeper's entry logs that takes no more entries. After its header come records, each behind a length of four
 * bytes. They are entries, and at the end of a full file the list of its ledgers with their sizes.
 */
record EntryLogFile(Path path, int entryMaxBytes) {
    private static final int HEADER_BYTES = 1_024;
    private static final int BUFFER_BYTES = 64 << 10;

    // A record of the list has these two in place of an entry's IDs, then the number of its rows, then the rows.
    private static final long LIST_LEDGER = -1;
    private static final long LIST_ENTRY = -2;
    private static final int LIST_HEADER_BYTES = 20;
    private static final int LIST_ROW_BYTES = 16;
    private static final int LIST_ROWS_MAX = 10_000;

    interface Visitor {
        void visit(long ledgerId, long offset, ByteBuf entry) throws IOException;
    }

    static EntryLogFile find(List<File> directories, long logId, int entryMaxBytes) throws FileNotFoundException {
        String name = Long.toHexString(logId) + ".log";
        return directories.stream()
                .map(directory -> directory.toPath().resolve(name))
                .filter(Files::exists)
                .map(found -> new EntryLogFile(found, entryMaxBytes))
                .findFirst()
                .orElseThrow(() -> new FileNotFoundException(name));
    }

    /** Whether these ledgers account for every byte of the file. An unused file may even lack its header. */
    boolean hasSizeOf(EntryLogMetadata ledgers) throws IOException {
        long rows = ledgers.getLedgersMap().size();
        long listBytes =
                Math.ceilDiv(rows, LIST_ROWS_MAX) * (Integer.BYTES + LIST_HEADER_BYTES) + rows * LIST_ROW_BYTES;
        long restBytes = Math.max(0, Files.size(path) - HEADER_BYTES) - ledgers.getTotalSize();
        return restBytes == 0 || restBytes == listBytes;
    }

    /** @throws IOException at the first record that is unreadable, cut off or damaged */
    void walk(Visitor visitor) throws IOException {
        long size = Files.size(path);
        var buffer = new byte[BUFFER_BYTES];
        try (var in = new DataInputStream(new BufferedInputStream(Files.newInputStream(path), BUFFER_BYTES))) {
            in.skipNBytes(Math.min(size, HEADER_BYTES));
            for (long offset = HEADER_BYTES; offset < size; ) {
                int length = in.readInt();
                if (length < LIST_HEADER_BYTES || length > entryMaxBytes) {
                    throw new IOException("the record at byte " + offset + " has a wrong length");
                }
                buffer = length <= buffer.length ? buffer : new byte[length];
                in.readFully(buffer, 0, length);
                ByteBuf record = Unpooled.wrappedBuffer(buffer, 0, length);
                if (!isList(record)) {
                    if (!EntryChecksum.matches(record)) {
                        throw new IOException("the entry at byte " + offset + " has a wrong checksum");
                    }
                    visitor.visit(record.getLong(0), offset, record);
                }
                offset += Integer.BYTES + length;
            }
        }
    }

    private static boolean isList(ByteBuf record) {
        return record.getLong(0) == LIST_LEDGER
                && EntryChecksum.entryId(record) == LIST_ENTRY
                && record.readableBytes() == LIST_HEADER_BYTES + (long) record.getInt(2 * Long.BYTES) * LIST_ROW_BYTES;
    }
}
