// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * What a worker has said about one failed delivery.
 *
 * @param timeMillis Unix time
 * @param reason empty if it gave none
 * @param detail such as a stack trace
 */
public record Failure(long timeMillis, String reason, String detail) {
    /** In UTF-8. */
    public static final int DETAIL_MAX_BYTES = 8 << 10;

    private static final String LEFT_OUT = "\n[…]\n";

    /** Leaves out the middle of a long detail, because some languages print the cause first, and others last. */
    public static String shortened(String detail) {
        byte[] bytes = detail.getBytes(UTF_8);
        if (bytes.length <= DETAIL_MAX_BYTES) {
            return detail;
        }
        int half = (DETAIL_MAX_BYTES - LEFT_OUT.getBytes(UTF_8).length) / 2;
        int headEnd = half;
        int tailStart = bytes.length - half;
        while (isInsideACharacter(bytes[headEnd])) {
            headEnd--;
        }
        while (isInsideACharacter(bytes[tailStart])) {
            tailStart++;
        }
        return new String(bytes, 0, headEnd, UTF_8)
                + LEFT_OUT
                + new String(bytes, tailStart, bytes.length - tailStart, UTF_8);
    }

    private static boolean isInsideACharacter(byte part) {
        return (part & 0xC0) == 0x80;
    }
}
