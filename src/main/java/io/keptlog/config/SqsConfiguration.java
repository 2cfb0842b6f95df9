// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.access.SignatureCheck;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.lifecycle.ArchiveBesideKeys;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.QueueService;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.sqs.MessageMover;
import io.keptlog.service.sqs.MoveTasks;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.sqs.QueueSender;
import io.keptlog.service.sqs.QueueViews;
import io.keptlog.service.sqs.SendBackService;
import io.keptlog.service.sqs.SqsSettings;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Access keys and the SQS protocol. */
@Configuration(proxyBeanMethods = false)
@Import({SignatureCheck.class, QueueAdmin.class, QueueViews.class, QueueLifecycle.class, SendBackService.class})
class SqsConfiguration {
    @Bean(initMethod = "logMismatches")
    AccessKeyService accessKeyService(
            Catalog catalog, InstantSource clock, ArchiveService archive, KeptlogProperties properties) {
        // Other brokers may have an archive although this one has none.
        return new AccessKeyService(
                catalog,
                clock,
                properties.sqs().masterSecret(),
                () -> ArchiveBesideKeys.hasArchive(properties) || archive.status() != null);
    }

    @Bean
    SqsSettings sqsSettings(KeptlogProperties properties) {
        return new SqsSettings(properties.sqs().acceptUnenforcedAttributes());
    }

    @Bean
    QueueSender queueSender(
            ProduceService produce,
            OpenLogs openLogs,
            BufferPool pool,
            InstantSource clock,
            KeptlogProperties properties) {
        return new QueueSender(produce, openLogs, pool, clock, properties.writeTimeout());
    }

    @Bean
    MoveTasks moveTasks(
            Catalog catalog,
            OpenLogs openLogs,
            GroupService groups,
            QueueService queues,
            MessageMover mover,
            InstantSource clock,
            KeptlogProperties properties) {
        return new MoveTasks(catalog, openLogs, groups, queues, mover, clock, properties.writeTimeout());
    }

    @Bean
    MessageMover messageMover(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            GroupService groups,
            DeadLetterService letters,
            KeptlogProperties properties) {
        return new MessageMover(catalog, openLogs, router, groups, letters, properties.writeTimeout());
    }

    @Bean
    BackgroundWork messageMoves(MessageMover mover) {
        return new BackgroundWork("move-tasks", Stage.MOVE_TASKS, mover::start, mover::stop);
    }
}
