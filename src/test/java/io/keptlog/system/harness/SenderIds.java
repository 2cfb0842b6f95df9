// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.util.UUID;

/** Makes the UUIDs of version 7 that an outbox gives its jobs. */
public final class SenderIds {
    private SenderIds() {}

    public static String of(long unixMillis, int number) {
        return new UUID(unixMillis << 16 | 0x7000, Long.MIN_VALUE | Integer.toUnsignedLong(number)).toString();
    }
}
