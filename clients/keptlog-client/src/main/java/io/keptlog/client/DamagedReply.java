// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.io.IOException;

/** A binary reply that cannot be trusted. Like a lost one, it is asked for again. */
final class DamagedReply extends IOException {
    private static final long serialVersionUID = 1;

    private DamagedReply(String message) {
        super(message);
    }

    static DamagedReply mismatch(String what) {
        return new DamagedReply(what + " does not match its checksum.");
    }

    static DamagedReply malformed(String why) {
        return new DamagedReply("The reply cannot be read: " + why + ".");
    }
}
