// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.metrics.LogMeters;
import io.keptlog.metrics.StallMeters;
import io.keptlog.process.ProcessWatchdog;
import io.keptlog.watchdog.Watchdog;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Shows the findings of the {@link ProcessWatchdog} in health and metrics. */
@Configuration(proxyBeanMethods = false)
@Import({StallMeters.class, LogMeters.class})
class WatchdogConfiguration {
    @Bean
    Watchdog watchdog() {
        return ProcessWatchdog.get();
    }
}
