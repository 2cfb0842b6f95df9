// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/** The records of failures in {@link DetailFiles} (docs/formats.md). */
final class FailureCodec {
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
        ByteBuffer record = ByteBuffer.allocate(length)
                .putInt(partitionId)
                .putLong(incarnation)
                .putLong(failure.timeMillis())
                .putShort((short) offsets.length);
        for (long offset : offsets) {
            record.putLong(offset);
        }
        return record.putShort((short) reason.length)
                .put(reason)
                .put(deflated.toByteArray())
                .array();
    }

    /** Returns the newest failures of one job, beginning with the newest. */
    static List<Failure> find(
            DetailFiles files, String groupName, int partitionId, long incarnation, long offset, int limit)
            throws IOException {
        List<Failure> found = new ArrayList<>();
        files.search(groupName, record -> {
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
            return found.size() < limit;
        });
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
}
