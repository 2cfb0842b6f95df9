// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import java.util.ArrayList;
import java.util.List;

/** Applies a group's changes to its state at once, and keeps them until they are stored. Not thread-safe. */
final class PendingChanges {
    private static final int CHANGE_BYTES = 64;
    private static final int DERIVED_MAX_BYTES = 256 << 10;

    private final ClaimState state;
    private final boolean jobsFormat;
    private final List<Change> kept = new ArrayList<>();
    private long derivedBytes;
    private boolean decided;

    /** @param jobsFormat whether {@link io.keptlog.storage.Format#JOBS} is in use */
    PendingChanges(ClaimState state, boolean jobsFormat) {
        this.state = state;
        this.jobsFormat = jobsFormat;
    }

    boolean jobsFormat() {
        return jobsFormat;
    }

    void make(Change change, Now now) {
        state.apply(change, now);
        if (jobsFormat || !(change instanceof Change.SinceJobsFormat)) {
            kept.add(change);
            if (change instanceof Change.Derived) {
                derivedBytes += CHANGE_BYTES + (change instanceof Change.Read read ? read.jobs().length : 0);
            } else {
                decided = true;
            }
        }
    }

    /** False while a crash would lose only a little of what can be derived again. */
    boolean mustBeStored() {
        return decided || derivedBytes > DERIVED_MAX_BYTES;
    }

    /** The changes since the last call. */
    List<Change> take() {
        List<Change> taken = List.copyOf(kept);
        kept.clear();
        derivedBytes = 0;
        decided = false;
        return taken;
    }

    long heapBytes() {
        return derivedBytes;
    }
}
