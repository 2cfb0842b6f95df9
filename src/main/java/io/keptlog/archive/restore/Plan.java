// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import java.util.List;

/** Describes an unfinished restore. It is stored as JSON. */
record Plan(
        String archive, String choice, long commit, String hash, boolean safeFence, Jump jump, List<String> missing) {
    private static final String STANDBY = "follow";

    static Plan ofStandby(String archive) {
        return new Plan(archive, STANDBY, 0, "", true, new Jump(0, 0), List.of());
    }

    boolean ofStandby() {
        return choice.equals(STANDBY);
    }
}
