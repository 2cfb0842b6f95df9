// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.metrics.LogMeters;
import io.keptlog.metrics.StallMeters;
import io.keptlog.watchdog.Watchdog;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/** The watchdog belongs to the process, and runs before any bean exists. A server that shares its process, as in tests, does not start it. */
@Configuration(proxyBeanMethods = false)
@Import({StallMeters.class, LogMeters.class})
public class WatchdogConfiguration {
    private static final Watchdog WATCHDOG = new Watchdog(ProcessLog::finish);
    private static final int TURNS_DRAWN = 6;

    public static void start(Environment environment) {
        if (environment.containsProperty(ClusterConfiguration.METADATA_URI)) {
            takeTurn(-1, 0);
        }
        WATCHDOG.start();
    }

    /** @param place in the list of nodes. A broker or node that is not in it has -1, and draws a later turn */
    static void takeTurn(int place, int listed) {
        WATCHDOG.takeTurn(
                place >= 0 ? place : listed + ThreadLocalRandom.current().nextInt(TURNS_DRAWN));
    }

    @Bean
    Watchdog watchdog() {
        return WATCHDOG;
    }
}
