// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

/** Whether the copy of a dead letter is still at its offset in the dead letter topic. */
public enum CopyState {
    PRESENT,
    /** Retention has deleted the message at the copy's offset. */
    EXPIRED,
    /** A repair has removed the copy. Another message may now have its offset. */
    MISSING
}
