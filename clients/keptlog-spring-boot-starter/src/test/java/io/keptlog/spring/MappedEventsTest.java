// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Event;
import io.keptlog.client.Message;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.springframework.modulith.events.Externalized;

/** Spring Modulith's events that the application maps to messages. */
class MappedEventsTest extends WithServer {
    @Externalized("shop/mapped::#{key}")
    record Own(String key) {}

    @Externalized("shop/mapped::#{customer}")
    record Wrapped(String customer) {}

    @Externalized("shop/mapped::#{headers['tenant']}")
    record ByHeader(String tenant) {}

    @Test
    void aMessageKeepsTheKeyAndTheHeadersOfItsEvent() {
        client.admin().createTopic("shop", "mapped", 1, Map.of());
        EventExternalizationConfiguration mapping = EventExternalizationConfiguration.externalizing()
                .select(EventExternalizationConfiguration.annotatedAsExternalized())
                .mapping(event -> switch (event) {
                    case Own own -> Message.text("own").withReplace(own.key());
                    case ByHeader by ->
                        MessageBuilder.withPayload("by")
                                .setHeader("tenant", by.tenant())
                                .build();
                    default -> MessageBuilder.withPayload(event).build();
                })
                .headers(Own.class, own -> Map.of("kind", "own"))
                .build();
        application()
                .withConfiguration(AutoConfigurations.of(KeptlogModulithAutoConfiguration.class))
                .withBean(EventExternalizationConfiguration.class, () -> mapping)
                .run(context -> {
                    context.publishEvent(new Own("ada"));
                    context.publishEvent(new Wrapped("ben"));
                    context.publishEvent(new ByHeader("cy"));
                    assertThat(stored("mapped", 1).getFirst().key()).isEqualTo("ada");
                    assertThat(stored("mapped", 3)).map(Event::key).containsExactly("ada", "ben", "cy");
                    assertThat(stored("mapped", 3).getFirst().header("kind")).isEqualTo("own");
                });
    }
}
