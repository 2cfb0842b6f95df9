// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import com.google.common.hash.Hashing;
import java.nio.ByteBuffer;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * Marks a batch that is to be stored only once. The hashes are stored in the batch's frame, so they must never change.
 *
 * @param high with {@code low}, the first 96 bits of the SHA-256 of the client's key
 * @param bodyHash CRC32C and CRC32 of the request's body. It finds a client's mistake, so it need not resist an attack
 * @param windowSeconds how long the topic remembers keys
 */
public record IdempotencyKey(long high, int low, long bodyHash, int windowSeconds) {
    /** An expected offset that no log reaches: the append finds the stored batch, or fails with OFFSET_MISMATCH. */
    public static final long ONLY_LOOK = Long.MAX_VALUE;

    public static IdempotencyKey of(byte[] key, byte[] body, int length, int windowSeconds) {
        return of(key, body, 0, length, windowSeconds);
    }

    public static IdempotencyKey of(byte[] key, byte[] body, int from, int length, int windowSeconds) {
        var first = new CRC32C();
        first.update(body, from, length);
        var second = new CRC32();
        second.update(body, from, length);
        return of(key, first.getValue() << Integer.SIZE | second.getValue(), windowSeconds);
    }

    public static IdempotencyKey of(byte[] key, long bodyHash, int windowSeconds) {
        ByteBuffer hash = ByteBuffer.wrap(Hashing.sha256().hashBytes(key).asBytes());
        return new IdempotencyKey(hash.getLong(), hash.getInt(), bodyHash, windowSeconds);
    }

    /**
     * Returns this key for a request that names a task outside its body, so that a request with the same body and another
     * task is no repeat.
     *
     * @param task the value of the header {@value TaskName#HEADER}
     */
    public IdempotencyKey withTask(byte[] task) {
        return new IdempotencyKey(
                high, low, bodyHash ^ Hashing.sha256().hashBytes(task).asLong(), windowSeconds);
    }

    /** Returns this key for a request that has job options outside its body, so that one with other options is no repeat. */
    public IdempotencyKey withOptions(JobOptions options) {
        // The rotation keeps the hashes of a task and of the options from cancelling each other.
        return options.isEmpty()
                ? this
                : new IdempotencyKey(high, low, Long.rotateLeft(bodyHash, 1), windowSeconds)
                        .withTask(JobOptionsCodec.value(options));
    }
}
