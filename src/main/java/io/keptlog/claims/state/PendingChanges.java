// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.util.ArrayList;
import java.util.List;

/**
 * The write buffer of a {@code ClaimMachine}. It applies each change to the state at once, and keeps the change until
 * the caller stores it. Not thread-safe.
 */
public final class PendingChanges {
    private static final int CHANGE_BYTES = 64;
    private static final int DERIVED_MAX_BYTES = 256 << 10;

    /** What the changes mean for the figures of the jobs' tasks. */
    public final JobEvents events = new JobEvents();

    private final ClaimState state;
    private final List<Change> kept = new ArrayList<>();
    private long derivedBytes;
    private boolean decided;
    private boolean snapshotRequested;
    private boolean replaced;
    private long reliedOnEnd;

    /** Whether {@link io.keptlog.storage.Format#BEGUN_JOBS} is in use, so that the changes of that format may be made. */
    public boolean storesBegunJobs;

    private Now now;

    public PendingChanges(ClaimState state, Now now) {
        this.state = state;
        this.now = now;
    }

    public Now now() {
        return now;
    }

    /** Sets the time at which the following changes are made. */
    public void advance(Now time) {
        now = time;
    }

    public void make(Change change) {
        state.apply(change, now);
        keep(change);
    }

    /** Makes the {@link Change.JobsRead} of these jobs, without unpacking them again. The caller must not use them afterwards. */
    public void read(List<Job> jobs) {
        var change = new Change.JobsRead(JobCodec.pack(jobs));
        state.read(jobs);
        keep(change);
    }

    private void keep(Change change) {
        kept.add(change);
        if (change instanceof Change.Derived) {
            derivedBytes += CHANGE_BYTES + (change instanceof Change.JobsRead read ? read.jobs().length : 0);
        } else {
            decided = true;
        }
    }

    /**
     * Requires the group's jobs before this offset to be stored when the step ends. Retention is going to delete
     * messages on the strength of those jobs, so a crash must not lose them.
     */
    public void relyOnJobsBefore(long offset) {
        reliedOnEnd = offset;
    }

    /**
     * Requires the pending changes to be stored when the step ends, even if all of them are derived ones. Call this
     * when a replay could not derive them again.
     */
    public void requireStoring() {
        decided = true;
    }

    /**
     * Notes that the state was changed in a way that no {@link Change} describes. The current step then succeeds only
     * if a snapshot is stored.
     */
    public void replaceRecords() {
        replaced = true;
    }

    public boolean replacesRecords() {
        return replaced;
    }

    /**
     * Returns whether the pending changes must be stored now. They can wait as long as all are {@link Change.Derived},
     * they are small, and nobody relies on them.
     *
     * @param storedEnd the stored records already contain the jobs before this offset
     */
    public boolean mustBeStored(long storedEnd) {
        return decided || reliedOnEnd > storedEnd || derivedBytes > DERIVED_MAX_BYTES;
    }

    /** Returns the changes that were made since the last call, and empties the buffer. */
    public List<Change> take() {
        List<Change> taken = List.copyOf(kept);
        kept.clear();
        derivedBytes = 0;
        decided = false;
        replaced = false;
        reliedOnEnd = 0;
        return taken;
    }

    /** Makes the current step end with a snapshot. */
    public void requestSnapshot() {
        snapshotRequested = true;
    }

    /** Whether a snapshot was requested since the last call. */
    public boolean takeSnapshotRequest() {
        boolean requested = snapshotRequested;
        snapshotRequested = false;
        return requested;
    }

    public long heapBytes() {
        return derivedBytes;
    }
}
