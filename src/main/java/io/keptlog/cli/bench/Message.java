// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Collections;
import java.util.Random;

/**
 * Bodies of produce requests. One body is used for all requests, except for end-to-end: there each payload begins with the send time as
 * 8 bytes, big-endian, in nanoseconds of System.nanoTime().
 */
final class Message {
    static final int STAMP_BYTES = Long.BYTES;

    private static final long SEED = 42;

    private Message() {}

    /** JSON as Iggy defines it. All messages have the same random payload. */
    static byte[] body(int partition, int batch, int payloadBytes, long stampNanos) {
        byte[] payload = new byte[payloadBytes];
        new Random(SEED).nextBytes(payload);
        if (payloadBytes >= STAMP_BYTES) {
            ByteBuffer.wrap(payload).putLong(stampNanos);
        }
        String message = "{\"id\":0,\"payload\":\"" + Base64.getEncoder().encodeToString(payload) + "\"}";
        byte[] number = ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(partition)
                .array();
        String body = "{\"partitioning\":{\"kind\":\"partition_id\",\"value\":\""
                + Base64.getEncoder().encodeToString(number) + "\"},\"messages\":["
                + String.join(",", Collections.nCopies(batch, message)) + "]}";
        return body.getBytes(StandardCharsets.US_ASCII);
    }

    /** The send time in a base64 payload. */
    static long stampNanos(String base64) {
        return ByteBuffer.wrap(Base64.getDecoder().decode(base64)).getLong();
    }
}
