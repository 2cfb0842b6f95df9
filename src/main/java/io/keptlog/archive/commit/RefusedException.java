// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import java.io.IOException;

/** The archive belongs to another data directory or cluster, so this one must not write to it. Trying again does not help. */
public final class RefusedException extends IOException {
    RefusedException(String reason) {
        super(reason
                + " This data directory neither writes nor deletes there. To archive it, give it a new, empty archive."
                + " If it was meant to replace a lost directory, restore with --take-over into another one.");
    }
}
