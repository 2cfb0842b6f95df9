// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.UUID;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/**
 * The messages of one Publish or PublishBatch call. Brokers send this record to each other as JSON, so the names of its
 * components must not change.
 *
 * @param topicArn the topic's ARN. Like {@code serverUrl}, it is used only in the JSON envelopes of the copies
 */
public record Publication(int streamId, String topic, String topicArn, String serverUrl, List<SnsMessage> messages) {
    /**
     * What a publisher is told about one message. A repeat of the message gets the same id and number.
     *
     * @param sequenceNumber the message's number in a FIFO topic, or null for a standard topic
     * @param duplicate true if the call has stored nothing, because an earlier one had published the message. It is null if
     *     a broker of an earlier release has answered
     */
    public record Published(
            UUID id,
            @Nullable String sequenceNumber,
            @Nullable Boolean duplicate) {
        /**
         * Derives the message id from the key, so that two attempts with the same key get the same id without any
         * lookup.
         */
        static Published of(String key, @Nullable String sequenceNumber) {
            ByteBuffer hash = ByteBuffer.wrap(DigestUtils.sha256(key));
            // Set the version and variant bits of a random UUID, because some clients check them.
            long high = (hash.getLong() & ~0xF000L) | 0x4000L;
            return new Published(new UUID(high, (hash.getLong() >>> 2) | Long.MIN_VALUE), sequenceNumber, false);
        }

        Published withDuplicate(boolean value) {
            return new Published(id, sequenceNumber, value);
        }
    }
}
