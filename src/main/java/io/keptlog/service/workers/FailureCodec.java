// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/** The records of a file of failures (docs/formats.md). A reader stops at the first one that is torn or damaged. */
final class FailureCodec {
    /** Length and checksum. */
    private static final int FRAME_BYTES = 2 * Integer.BYTES;
    /** Partition, incarnation, time, and the numbers of offsets and of the reason's bytes. */
    private static final int FIXED_BYTES = Integer.BYTES + 2 * Long.BYTES + 2 * Short.BYTES;

    private FailureCodec() {}

    static byte[] encode(int partitionId, long incarnation, long[] offsets, Failure failure) throws IOException {
        var deflated = new ByteArrayOutputStream();
        try (var out = new DeflaterOutputStream(deflated)) {
            out.write(failure.detail().getBytes(UTF_8));
        }
        byte[] reason = failure.reason().getBytes(UTF_8);
        int length = FIXED_BYTES + offsets.length * Long.BYTES + reason.length + deflated.size();
        ByteBuffer record = ByteBuffer.allocate(FRAME_BYTES + length)
                .position(FRAME_BYTES)
                .putInt(partitionId)
                .putLong(incarnation)
                .putLong(failure.timeMillis())
                .putShort((short) offsets.length);
        for (long offset : offsets) {
            record.putLong(offset);
        }
        record.putShort((short) reason.length).put(reason).put(deflated.toByteArray());
        return record.putInt(0, length)
                .putInt(Integer.BYTES, checksum(record.slice(FRAME_BYTES, length)))
                .array();
    }

    /** The failures of one job, oldest first. */
    static List<Failure> find(byte[] file, int partitionId, long incarnation, long offset) throws IOException {
        List<Failure> found = new ArrayList<>();
        ByteBuffer records = ByteBuffer.wrap(file);
        while (records.remaining() >= FRAME_BYTES) {
            int length = records.getInt();
            int checksum = records.getInt();
            if (length < FIXED_BYTES || length > records.remaining()) {
                break;
            }
            ByteBuffer record = records.slice(records.position(), length);
            records.position(records.position() + length);
            if (checksum(record.duplicate()) != checksum) {
                break;
            }
            if (record.getInt() == partitionId && record.getLong() == incarnation) {
                long timeMillis = record.getLong();
                boolean isAboutTheJob = false;
                for (int left = record.getShort(); left > 0; left--) {
                    isAboutTheJob |= record.getLong() == offset;
                }
                if (isAboutTheJob) {
                    found.add(texts(timeMillis, record));
                }
            }
        }
        return found;
    }

    private static Failure texts(long timeMillis, ByteBuffer rest) throws IOException {
        byte[] reason = new byte[rest.getShort()];
        rest.get(reason);
        try (var detail = new InflaterInputStream(
                new ByteArrayInputStream(rest.array(), rest.arrayOffset() + rest.position(), rest.remaining()))) {
            return new Failure(
                    timeMillis,
                    new String(reason, UTF_8),
                    new String(detail.readNBytes(Failure.DETAIL_MAX_BYTES), UTF_8));
        }
    }

    private static int checksum(ByteBuffer bytes) {
        var crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
