// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.schedules.JobStore;
import io.keptlog.service.schedules.ScheduleAttention;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.schedules.ScheduleService;
import io.keptlog.service.schedules.Scheduler;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Jobs on a schedule. */
@Configuration(proxyBeanMethods = false)
@Import({ScheduleRules.class, JobStore.class, Scheduler.class, ScheduleService.class, ScheduleAttention.class})
class SchedulesConfiguration {
    @Bean
    BackgroundWork schedulerRounds(Scheduler scheduler) {
        return new BackgroundWork("scheduler", Stage.SCHEDULES, scheduler::start, scheduler::stop);
    }
}
