// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.PeriodicTask;
import io.keptlog.metrics.UsageMeters;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.GroupReset;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.groups.ScheduledEvents;
import io.keptlog.service.status.UsageSurvey;
import io.keptlog.storage.file.DataDirectory;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** What consumer groups need besides their claims: dead letters, resets, and their lag in replies and metrics. */
@Configuration(proxyBeanMethods = false)
@Import({
    DeadLetterService.class,
    GroupReset.class,
    JobService.class,
    ScheduledEvents.class,
    PartitionLags.class,
    LagService.class,
    UsageSurvey.class,
    WorkersConfiguration.class
})
class GroupsConfiguration {
    @Bean
    PeriodicTask usageGauges(UsageSurvey survey, Optional<DataDirectory> data, MeterRegistry registry) {
        var meters = new UsageMeters(registry);
        return ServerConfiguration.refreshing("usage-gauges", () -> {
            data.map(directory -> directory.root().toFile())
                    .ifPresent(root -> meters.showDisk(root.getUsableSpace(), root.getTotalSpace()));
            meters.show(survey.count());
        });
    }
}
