// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import io.keptlog.settings.KeptlogProperties;
import io.keptlog.watchdog.Watchdog;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.core.env.Environment;

/** The watchdog of this process. It runs before any bean exists, because a start can get stuck too. A server that shares its process, as in tests, does not start it. */
public final class ProcessWatchdog {
    private static final Watchdog WATCHDOG = new Watchdog(ProcessLog::finish);
    private static final int POSITIONS_DRAWN = 6;

    private ProcessWatchdog() {}

    public static void start(Environment environment) {
        if (environment.containsProperty(KeptlogProperties.Cluster.METADATA_URI)) {
            setExitPosition(-1, 0);
        }
        WATCHDOG.start();
    }

    /** @param place in the list of nodes. A broker or node that is not in it has -1, and draws a later position */
    public static void setExitPosition(int place, int listed) {
        WATCHDOG.setExitPosition(
                place >= 0 ? place : listed + ThreadLocalRandom.current().nextInt(POSITIONS_DRAWN));
    }

    public static Watchdog get() {
        return WATCHDOG;
    }
}
