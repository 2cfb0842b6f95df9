// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.FormatGate;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.DeletionWorker;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.time.InstantSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** Streams, topics and partitions. */
@Configuration(proxyBeanMethods = false)
@Import({CatalogService.class, FormatGate.class})
class TopicsConfiguration {
    @Bean
    OpenLogs openLogs(PartitionLogs logs) {
        return new OpenLogs(logs);
    }

    @Bean
    ResizeGate resizeGate(Catalog catalog, CatalogLease lease, InstantSource clock) {
        var gate = new ResizeGate(catalog, lease, clock);
        lease.beforeConfirming(gate::awaitPassesOfClosedTopics);
        return gate;
    }

    @Bean
    PartitionCreator partitionCreator(Catalog catalog, PartitionLogs logs, OpenLogs openLogs) {
        return new PartitionCreator(catalog, logs, openLogs);
    }

    @Bean
    DeletionWorker deletionWorker(Catalog catalog, PartitionLogs logs, OffsetStore offsets) {
        return new DeletionWorker(catalog, logs, offsets);
    }

    @Bean
    BackgroundWork deletions(DeletionWorker worker) {
        return new BackgroundWork("removals", Stage.HOUSEKEEPING, worker::start, worker::close);
    }
}
