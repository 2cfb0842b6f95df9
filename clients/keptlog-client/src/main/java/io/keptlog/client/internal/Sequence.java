// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.security.SecureRandom;
import java.util.Map;

/** Numbers the messages of one producer in one partition, so that the server recognizes a repeated request. For one thread at a time. */
public final class Sequence {
    private final String id = Long.toString(new SecureRandom().nextLong(1, Long.MAX_VALUE));
    private int epoch;
    private long next;

    /** Adds the headers for a request that starts with the next message. */
    public void stamp(Map<String, String> headers) {
        stamp(headers, 0);
    }

    /** The same for a request that starts so many messages later. */
    public void stamp(Map<String, String> headers, long ahead) {
        headers.put("Keptlog-Producer-Id", id);
        headers.put("Keptlog-Producer-Epoch", Integer.toUnsignedString(epoch));
        headers.put("Keptlog-Producer-Sequence", Long.toString(next + ahead));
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
