// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Body;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.zip.CRC32C;

/** A batch in the binary form. It is written record by record, so no array is as large as a batch. */
final class BatchBody implements Body {
    private static final int MAGIC = 'K' | 'L' << 8 | 'S' << 16 | Records.VERSION << 24;

    private final List<PendingMessage> batch;
    private final long length;

    /** @param batch each of its messages has a record */
    BatchBody(List<PendingMessage> batch) {
        this.batch = batch;
        long sum = 3L * Integer.BYTES;
        for (PendingMessage one : batch) {
            sum += one.bodyBytes();
        }
        length = sum;
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public void writeTo(OutputStream out) throws IOException {
        var crc = new CRC32C();
        byte[] head = Records.littleEndian(new byte[2 * Integer.BYTES])
                .putInt(MAGIC)
                .putInt(batch.size())
                .array();
        crc.update(head);
        out.write(head);
        for (PendingMessage one : batch) {
            crc.update(one.bytes);
            out.write(one.bytes);
        }
        out.write(Records.littleEndian(new byte[Integer.BYTES])
                .putInt((int) crc.getValue())
                .array());
    }
}
