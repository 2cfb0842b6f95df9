// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** Writes ranges of offsets for people. The code and JSON exclude the end of a range, but a sentence names its last offset. */
public final class Offsets {
    private Offsets() {}

    /**
     * For example "offset 5", "offsets 5 to 9" or "offsets from 5 on".
     *
     * @param to exclusive; at most {@code from} when the end is not known
     */
    public static String text(long from, long to) {
        if (to <= from) {
            return "offsets from " + from + " on";
        }
        return to - from == 1 ? "offset " + from : "offsets " + from + " to " + (to - 1);
    }
}
