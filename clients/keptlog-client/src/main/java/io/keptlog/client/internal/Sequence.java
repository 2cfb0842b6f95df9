// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.security.SecureRandom;
import java.util.Map;

/** Numbers the messages of one producer in one partition, so that the server recognizes a repeated request. For one thread at a time. */
public final class Sequence {
    private final long id = new SecureRandom().nextLong(1, Long.MAX_VALUE);
    private int epoch;
    private long next;

    /** Identifies one batch. */
    public record Stamp(long producerId, int epoch, long sequence) {
        public void addTo(Map<String, String> headers) {
            headers.put("Keptlog-Producer-Id", Long.toString(producerId));
            headers.put("Keptlog-Producer-Epoch", Integer.toUnsignedString(epoch));
            headers.put("Keptlog-Producer-Sequence", Long.toString(sequence));
        }
    }

    /** Adds the headers for a request that starts with the next message. */
    public void stamp(Map<String, String> headers) {
        stampAfter(0).addTo(headers);
    }

    /** The stamp of a batch that starts this many messages after the next one. */
    public Stamp stampAfter(long messages) {
        return new Stamp(id, epoch, next + messages);
    }

    public void advance(long storedMessages) {
        next += storedMessages;
    }

    /** The number of the next message. */
    public long next() {
        return next;
    }

    /** Starts a new epoch. Once the server has stored a message of it, it refuses earlier requests that are still on their way. */
    public void restart() {
        epoch++;
        next = 0;
    }
}
