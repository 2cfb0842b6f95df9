// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import java.util.List;

/** Which commit an unfinished restore has chosen, so that it can resume after a crash. It is stored as JSON. */
record RestorePlan(
        String archive,
        String choice,
        long commit,
        String hash,
        boolean safeFence,
        EpochBump jump,
        List<String> missing) {
    private static final String STANDBY = "follow";

    static RestorePlan ofStandby(String archive) {
        return new RestorePlan(archive, STANDBY, 0, "", true, new EpochBump(0, 0), List.of());
    }

    boolean ofStandby() {
        return choice.equals(STANDBY);
    }
}
