// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Change.Guard;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.state.PendingChanges;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a message from being leased to two workers at once after a power cut. A single node answers claims without an
 * fsync, so a power cut can make it forget them. The node therefore syncs the length of the longest lease that it has
 * granted. After a reboot without a clean stop, the group hands out nothing for that length of time. Not thread-safe.
 */
public final class CrashGuard {
    private final ClaimState state;
    private final PendingChanges changes;
    private final @Nullable String bootId;
    private final long suspendedUntilMillis;
    /**
     * The lease length that this object last recorded for the present boot, or 0 if no such record is in force. After a
     * power cut the group would wait that long, so granting a lease up to this length needs no new record.
     */
    private long guardedMillis;

    /**
     * @param bootId identifies the present boot of the machine; null in a cluster, which needs no guard. See
     *     {@code ClaimEnvironment}
     */
    CrashGuard(ClaimState state, PendingChanges changes, @Nullable String bootId, Now now) {
        this.state = state;
        this.changes = changes;
        this.bootId = bootId;
        Guard guard = state.guard();
        boolean sameBoot = !guard.bootId().isEmpty() && guard.bootId().equals(bootId);
        this.suspendedUntilMillis = guard.leaseMillis() == 0 || sameBoot ? 0 : now.millis() + guard.leaseMillis() + 1;
    }

    /**
     * Returns the monotonic time until which claims that a power cut has erased may still be running. The group hands
     * out nothing before then. If the group were unloaded and loaded again, this wait would start over.
     */
    public long suspendedUntilMillis() {
        return suspendedUntilMillis;
    }

    boolean isSuspended(Now now) {
        return now.millis() < suspendedUntilMillis;
    }

    /**
     * Makes sure that the recorded guard covers a lease of this length. Call it before a lease is granted or extended.
     */
    void cover(long leaseMillis, Now now) {
        if (bootId == null || leaseMillis <= guardedMillis) {
            return;
        }
        long longestMillis = Math.max(leaseMillis, state.claims.longestLeaseMillis());
        if (isSuspended(now)) {
            // Record an empty boot id, so that another restart still waits for the claims that were forgotten earlier.
            changes.make(new Guard(Math.max(longestMillis, state.guard().leaseMillis()), ""));
            guardedMillis = 0;
        } else {
            changes.make(new Guard(longestMillis, bootId));
            guardedMillis = longestMillis;
        }
    }

    /**
     * Records a clean stop, so that the next boot need not wait. This is safe because once the change is on disk, all
     * earlier claims are on disk too.
     */
    public void clear(Now now) {
        if (state.guard().leaseMillis() > 0 && !isSuspended(now)) {
            changes.make(Guard.NONE);
            guardedMillis = 0;
        }
    }
}
