// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.codec.EventCodec;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.service.EventReadService;
import io.keptlog.service.EventSendService;
import io.keptlog.service.FormatGate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** The services and codecs behind {@code …/events}. */
@Configuration(proxyBeanMethods = false)
@Import({FormatGate.class, EventSendService.class, EventReadService.class, EventWriter.class})
class EventsConfiguration {
    @Bean
    EventCodec eventCodec(KeptlogProperties properties, BufferPool pool) {
        return new EventCodec((int) properties.maxRequestBody().toBytes(), pool);
    }
}
