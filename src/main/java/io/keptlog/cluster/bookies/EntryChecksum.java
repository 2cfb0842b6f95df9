// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.netty.buffer.ByteBuf;
import java.util.zip.CRC32C;
import org.apache.bookkeeper.proto.checksum.DigestManager;

/** Checks an entry as a bookie stores and sends it: the CRC32C stands between the header and the data, and covers both. */
final class EntryChecksum {
    private EntryChecksum() {}

    /** The ID in the entry's header, behind that of its ledger; −1 if the entry is too short. */
    static long entryId(ByteBuf entry) {
        return entry.readableBytes() < 2 * Long.BYTES ? -1 : entry.getLong(entry.readerIndex() + Long.BYTES);
    }

    /** Leaves the buffer as it is. False for the entries of ledgers with another digest, which Keptlog does not create. */
    static boolean matches(ByteBuf entry) {
        int header = entry.readerIndex();
        int data = header + DigestManager.METADATA_LENGTH + Integer.BYTES;
        if (entry.writerIndex() < data) {
            return false;
        }
        var crc = new CRC32C();
        crc.update(entry.nioBuffer(header, DigestManager.METADATA_LENGTH));
        crc.update(entry.nioBuffer(data, entry.writerIndex() - data));
        return (int) crc.getValue() == entry.getInt(data - Integer.BYTES);
    }
}
