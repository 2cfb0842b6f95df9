// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.common.primitives.Bytes;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.service.Micros;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.time.InstantSource;

/**
 * Appends the batches of messages that a request sends under one idempotency key. Each batch gets a key of its own, so a body of lines may
 * have any length, and a retry stores just the batches that are missing. Not thread-safe.
 */
public final class KeyedAppends {
    private final PartitionAppends appends;
    private final TopicEntry topic;
    private final Partitioning partitioning;
    private final byte[] key;
    private final InstantSource clock;
    private long batches;

    KeyedAppends(
            PartitionAppends appends, TopicEntry topic, Partitioning partitioning, byte[] key, InstantSource clock) {
        this.appends = appends;
        this.topic = topic;
        // A retry must reach the partition of the first try.
        this.partitioning =
                partitioning instanceof Partitioning.Balanced ? new Partitioning.MessagesKey(key) : partitioning;
        this.key = key;
        this.clock = clock;
    }

    /** The suffix of later batches is hashed into stored keys, so it must never change. No header contains a zero byte. */
    public void append(MessageBatch batch) {
        byte[] own = batches == 0 ? key : Bytes.concat(key, ("\0" + batches).getBytes(US_ASCII));
        var once = IdempotencyKey.of(own, fingerprint(batch), IdempotencyWindow.ofOwnKeys(topic));
        appends.appendOnce(partitioning, batch.once(once, null), Micros.now(clock));
        batches++;
    }

    /** Hashes the payloads, keys and headers. It leaves out ids and times, which the server or an SDK makes anew for each try. */
    private static long fingerprint(MessageBatch batch) {
        Hasher hash = Hashing.murmur3_128().newHasher();
        RecordReader message = RepeatedMessages.reader(batch);
        while (message.next()) {
            hash.putInt(message.payloadLength())
                    .putBytes(RepeatedMessages.payload(message).asByteBuffer())
                    .putInt(message.headersLength())
                    .putBytes(message.records()
                            .asSlice(message.headersPosition(), message.headersLength())
                            .asByteBuffer());
            byte[] messageKey = message.key();
            if (messageKey != null) {
                hash.putBytes(messageKey);
            }
        }
        return hash.hash().asLong();
    }
}
