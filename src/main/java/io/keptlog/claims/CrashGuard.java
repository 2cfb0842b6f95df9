// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Guard;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a message from being under two leases after a power cut. A single node answers claims without an fsync, so it can forget them. It therefore syncs the
 * longest lease that it has granted, and after a reboot without a clean stop, the group hands out nothing for that long. Not thread-safe.
 */
final class CrashGuard {
    private final ClaimState state;
    private final PendingChanges changes;
    private final @Nullable String bootId;
    private final long suspendedUntilMillis;
    /** The longest lease that this object has recorded. */
    private long guardedMillis;

    /** @param bootId as for {@link ClaimEnvironment} */
    CrashGuard(ClaimState state, PendingChanges changes, @Nullable String bootId, Now now) {
        this.state = state;
        this.changes = changes;
        this.bootId = bootId;
        Guard guard = state.guard();
        boolean sameBoot = !guard.bootId().isEmpty() && guard.bootId().equals(bootId);
        this.suspendedUntilMillis = guard.leaseMillis() == 0 || sameBoot ? 0 : now.millis() + guard.leaseMillis() + 1;
    }

    /** Forgotten claims may run until then, on the monotonic clock. Loading the group again would restart this wait. */
    long suspendedUntilMillis() {
        return suspendedUntilMillis;
    }

    boolean isSuspended(Now now) {
        return now.millis() < suspendedUntilMillis;
    }

    /** Call before a lease is granted or extended. */
    void cover(long leaseMillis, Now now) {
        if (bootId == null || leaseMillis <= guardedMillis) {
            return;
        }
        long longestMillis = Math.max(leaseMillis, state.claims.longestLeaseMillis());
        if (isSuspended(now)) {
            // Without a boot id, a restart still waits for the claims that were forgotten earlier.
            changes.make(new Guard(Math.max(longestMillis, state.guard().leaseMillis()), ""));
            guardedMillis = 0;
        } else {
            changes.make(new Guard(longestMillis, bootId));
            guardedMillis = longestMillis;
        }
    }

    /** Records a clean stop: if this change is on disk, so are all claims before it. */
    void clear(Now now) {
        if (state.guard().leaseMillis() > 0 && !isSuspended(now)) {
            changes.make(Guard.NONE);
            guardedMillis = 0;
        }
    }
}
