// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.codec.EventCodec;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.http.codec.RecordsWriter;
import io.keptlog.metrics.IdempotencyMeters;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.CancelledRepeats;
import io.keptlog.service.read.EventReadService;
import io.keptlog.service.send.EventSendService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.producer.KeyMemory;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.InstantSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** The services and codecs behind {@code …/events}. */
@Configuration(proxyBeanMethods = false)
@Import({EventSendService.class, CancelledRepeats.class, EventWriter.class, RecordsWriter.class})
class EventsConfiguration {
    @Bean
    EventReadService eventReadService(
            Catalog catalog,
            OpenLogs openLogs,
            WaitingClients readers,
            ServiceObserver observer,
            InstantSource clock,
            KeptlogProperties properties) {
        return new EventReadService(catalog, openLogs, readers, observer, clock, properties.writeTimeout());
    }

    @Bean
    EventCodec eventCodec(KeptlogProperties properties, BufferPool pool) {
        return new EventCodec((int) properties.maxRequestBody().toBytes(), pool);
    }

    @Bean
    IdempotencyMeters idempotencyMeters(MeterRegistry registry, InstantSource clock) {
        KeyMemory memory = KeyMemory.OF_HEAP;
        return new IdempotencyMeters(
                registry,
                memory::keys,
                memory::bytes,
                memory::droppedKeys,
                () -> memory.shortestReachMillis(clock.millis()));
    }
}
