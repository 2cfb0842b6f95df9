// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.domain.Stall;
import io.keptlog.domain.Usage;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.metrics.AttentionGauge;
import io.keptlog.metrics.JobDurations;
import io.keptlog.metrics.TaskMeters;
import io.keptlog.metrics.UsageMeters;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.figures.TaskFigures;
import io.keptlog.service.figures.TaskRegistry;
import io.keptlog.service.groups.Backlogs;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.GroupReset;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupServices;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.read.OffsetService;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.status.AttentionService;
import io.keptlog.service.status.GroupAttention;
import io.keptlog.service.status.ServerAttention;
import io.keptlog.service.status.UsageSurvey;
import io.keptlog.service.status.UserAttention;
import io.keptlog.service.workers.WorkerService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.file.DataDirectory;
import io.micrometer.core.instrument.MeterRegistry;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** What consumer groups need besides their claims: dead letters, resets, and their lag in replies and metrics. */
@Configuration(proxyBeanMethods = false)
@Import({
    DeadLetterService.class,
    GroupServices.class,
    GroupStarts.class,
    Backlogs.class,
    UsageSurvey.class,
    TaskFigures.class,
    ServerAttention.class,
    AttentionGauge.class,
    UserAttention.class,
    AttentionService.class
})
class GroupsConfiguration {
    /** A cluster can store starts only when its last broker is upgraded, so this is not just a step of the start. */
    @Bean
    BackgroundWork groupStartUpkeep(GroupStarts starts) {
        return BackgroundWork.nowAndEvery("group-starts", Duration.ofSeconds(10), starts::bringUpToDate);
    }

    @Bean
    GroupService groupService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            GroupStarts starts,
            InstantSource clock,
            KeptlogProperties properties) {
        return new GroupService(catalog, openLogs, offsets, starts, clock, properties.maxGroupsPerTopic());
    }

    @Bean
    GroupReset groupReset(
            GroupService groups,
            OffsetService offsets,
            OpenLogs openLogs,
            ClaimRouter router,
            Catalog catalog,
            InstantSource clock,
            KeptlogProperties properties) {
        return new GroupReset(groups, offsets, openLogs, router, catalog, clock, properties.writeTimeout());
    }

    @Bean
    JobService jobService(
            Catalog catalog, OpenLogs openLogs, ClaimRouter router, ClaimService claims, KeptlogProperties properties) {
        return new JobService(catalog, openLogs, router, claims, properties.writeTimeout());
    }

    @Bean
    LagService lagService(Catalog catalog, OpenLogs openLogs, PartitionLags lags, KeptlogProperties properties) {
        return new LagService(catalog, openLogs, lags, properties.writeTimeout());
    }

    @Bean
    PartitionLags partitionLags(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            ClaimRouter router,
            RetentionService retention,
            InstantSource clock) {
        return new PartitionLags(catalog, openLogs, offsets, router, retention, Now.of(clock));
    }

    @Bean
    GroupAttention groupAttention(Catalog catalog, LagService lags, WorkerService workers) {
        return new GroupAttention(catalog, lags, workers::count);
    }

    @Bean
    JobDurations jobDurations(MeterRegistry registry) {
        return new JobDurations(registry);
    }

    @Bean
    JobTimer.Listener jobDurationsByName(Catalog catalog, JobDurations durations) {
        return (partition, groupId, millis) -> {
            StreamEntry stream = catalog.state().streams().get(partition.streamId());
            TopicEntry topic = stream == null ? null : stream.topics().get(partition.topicId());
            GroupEntry group = topic == null ? null : topic.groups().get(groupId);
            if (stream != null && topic != null && group != null) {
                durations.record(stream.name(), topic.name(), group.name(), millis);
            }
        };
    }

    @Bean
    TaskRegistry taskRegistry(
            Catalog catalog, Optional<PrometheusRegistry> export, InstantSource clock, KeptlogProperties properties) {
        var tasks = new TaskRegistry(catalog::state, clock, properties.heap().heapBytes());
        export.ifPresent(registry -> registry.register(new TaskMeters(tasks::totals)));
        return tasks;
    }

    @Bean
    BackgroundWork taskGauges(TaskFigures figures) {
        return BackgroundWork.refreshing("task-gauges", figures::cleanUp);
    }

    @Bean
    BackgroundWork stallGauges(AttentionGauge attention, Stall.Source watchdog) {
        return BackgroundWork.refreshing("stall-gauges", () -> attention.showStalls(watchdog.findings()));
    }

    @Bean
    BackgroundWork usageGauges(
            UsageSurvey survey,
            SnsActivity sns,
            AttentionService server,
            AttentionGauge attention,
            JobDurations durations,
            Optional<DataDirectory> data,
            MeterRegistry registry) {
        var meters = new UsageMeters(registry);
        return BackgroundWork.refreshing("usage-gauges", () -> {
            data.map(directory -> directory.root().toFile())
                    .ifPresent(root -> meters.showDisk(root.getUsableSpace(), root.getTotalSpace()));
            meters.showSns(sns.survey());
            Usage usage = survey.count();
            meters.show(usage);
            durations.retain(usage);
            attention.show(server.known(), usage);
        });
    }
}
