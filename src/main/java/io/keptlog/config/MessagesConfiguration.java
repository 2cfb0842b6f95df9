// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.durability.DurabilityStrategy.PersistedStrategy;
import io.keptlog.durability.DurabilityStrategy.ReplicatedStrategy;
import io.keptlog.http.codec.PollWriter;
import io.keptlog.http.codec.ProduceCodec;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.LiveReadersStop;
import io.keptlog.lifecycle.Stage;
import io.keptlog.metrics.ServiceMeters;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.read.LiveReaders;
import io.keptlog.service.read.OffsetService;
import io.keptlog.service.read.PollService;
import io.keptlog.service.send.AppendGate;
import io.keptlog.service.send.ProduceService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.ServerAddress;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import java.time.InstantSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/** Sending and reading messages, and the offsets of consumers. */
@Configuration(proxyBeanMethods = false)
@Import({ReplicatedStrategy.class, PersistedStrategy.class, DurabilityStrategies.class, PollWriter.class})
class MessagesConfiguration {
    @Bean
    ProduceService produceService(
            Catalog catalog,
            OpenLogs openLogs,
            AppendGate gate,
            ResizeGate resizes,
            DurabilityStrategies strategies,
            ServiceObserver observer,
            KeptlogProperties properties) {
        return new ProduceService(catalog, openLogs, gate, resizes, strategies, observer, properties.writeTimeout());
    }

    @Bean
    PollService pollService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            DurabilityStrategies strategies,
            ServiceObserver observer,
            KeptlogProperties properties) {
        return new PollService(catalog, openLogs, offsets, strategies, observer, properties.writeTimeout());
    }

    @Bean
    OffsetService offsetService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            DurabilityStrategies strategies,
            KeptlogProperties properties) {
        return new OffsetService(catalog, openLogs, offsets, strategies, properties.writeTimeout());
    }

    @Bean
    BufferPool bufferPool(KeptlogProperties properties) {
        return new BufferPool(properties.heap().bytes(HeapBudget.Share.POOLED_ARRAYS));
    }

    @Bean
    ProduceCodec produceCodec(KeptlogProperties properties, BufferPool pool, InstantSource clock) {
        return new ProduceCodec((int) properties.maxRequestBody().toBytes(), pool, clock);
    }

    @Bean
    LiveReaders liveReaders(PollService polls, OpenLogs openLogs, WaitingClients waiting) {
        return new LiveReaders(polls, openLogs, waiting);
    }

    @Bean
    WaitingClients waitingClients(KeptlogProperties properties, ServiceMeters meters, Environment environment) {
        var shares = properties.heapShares(ServerAddress.isEncrypted(environment));
        var readers = new WaitingClients(
                properties.live().readers(shares), properties.live().readersPerUser(shares));
        meters.liveReaders(readers::count);
        return readers;
    }

    @Bean
    BackgroundWork liveReadersStop(WaitingClients readers) {
        return BackgroundWork.atStop("live-readers", Stage.LIVE_READERS, new LiveReadersStop(readers));
    }
}
