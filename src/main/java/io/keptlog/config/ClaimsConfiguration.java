// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.EndedJobs;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.groups.JobCancellation;
import io.keptlog.service.groups.JobIdSearch;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.groups.ManyJobs;
import io.keptlog.service.groups.NamedJobs;
import io.keptlog.service.groups.QueueService;
import io.keptlog.service.groups.WorkService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.file.BootId;
import io.keptlog.storage.file.DataDirectory;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Groups that share work. Each store adds its own {@link io.keptlog.claims.ClaimRouter}. */
@Configuration(proxyBeanMethods = false)
@Import({JobLookup.class, JobCancellation.class, EndedJobs.class, JobIdSearch.class, ManyJobs.class, NamedJobs.class})
class ClaimsConfiguration {
    @Bean
    ClaimService claimService(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            GroupStarts starts,
            WaitingClients waitingClients,
            KeptlogProperties properties) {
        return new ClaimService(catalog, openLogs, router, starts, waitingClients, properties.writeTimeout());
    }

    @Bean
    WorkService workService(
            Catalog catalog, OpenLogs openLogs, ClaimRouter router, ClaimService claims, KeptlogProperties properties) {
        return new WorkService(catalog, openLogs, router, claims, properties.writeTimeout());
    }

    @Bean
    QueueService queueService(ClaimService claims, ClaimRouter router, KeptlogProperties properties) {
        return new QueueService(claims, router, properties.writeTimeout());
    }

    @Bean
    BackgroundWork claimTicks(ClaimCoordinator coordinator) {
        return new BackgroundWork("claims", Stage.CLAIMS, coordinator::start, coordinator::close);
    }

    @Bean
    BootId bootId() {
        return BootId.read();
    }

    @Bean(destroyMethod = "")
    ClaimCoordinator claimCoordinator(
            Catalog catalog,
            DurabilityStrategies strategies,
            ObjectProvider<GroupActions> actions,
            Optional<DataDirectory> data,
            BootId boot,
            JobTimer.Listener durations,
            Ending.Listener endings,
            TaskEvent.Listener tasks,
            InstantSource clock,
            KeptlogProperties properties) {
        return new ClaimCoordinator(
                new ClaimEnvironment(
                        catalog,
                        strategies,
                        actions::getObject,
                        Now.of(clock),
                        ThreadLocalRandom::current,
                        data.isPresent() ? boot.value() : null,
                        properties.heap().bytes(HeapBudget.Share.CLAIMS),
                        properties.writeTimeout()),
                durations,
                endings,
                tasks);
    }
}
