// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.results;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobResult;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.UUID;

/**
 * The payload of a result in a {@link ResultLog}. It is {@link JobResult#json} alone, or follows a label:
 *
 * <pre>
 *  0  u8     1, with which neither JSON nor an error begins
 *  1  u64    the high half of the message's id
 *  9  u64    its low half
 * 17  u64    the message's append time in Unix microseconds
 * 25  u16    the length of the task's name, which is 0 if there is none
 * 27  bytes  that name in UTF-8
 * </pre>
 */
final class ResultCodec {
    private static final byte LABELLED = 1;
    private static final int LABEL_BYTES = 27;

    private ResultCodec() {}

    static byte[] encode(JobResult result) {
        JobLabel label = result.label();
        if (label == null) {
            return result.json();
        }
        byte[] task = label.task() == null ? new byte[0] : label.task().getBytes(UTF_8);
        return ByteBuffer.allocate(LABEL_BYTES + task.length + result.json().length)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(LABELLED)
                .putLong(label.id().getMostSignificantBits())
                .putLong(label.id().getLeastSignificantBits())
                .putLong(label.appendMicros())
                .putShort((short) task.length)
                .put(task)
                .put(result.json())
                .array();
    }

    static JobResult decode(long endedMillis, byte[] payload) {
        if (payload.length < LABEL_BYTES || payload[0] != LABELLED) {
            return new JobResult(endedMillis, payload);
        }
        ByteBuffer in = ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN).position(1);
        var id = new UUID(in.getLong(), in.getLong());
        long appendMicros = in.getLong();
        int taskBytes = Short.toUnsignedInt(in.getShort());
        String task = taskBytes == 0 ? null : new String(payload, LABEL_BYTES, taskBytes, UTF_8);
        return new JobResult(
                endedMillis,
                Arrays.copyOfRange(payload, LABEL_BYTES + taskBytes, payload.length),
                new JobLabel(id, appendMicros, task));
    }
}
