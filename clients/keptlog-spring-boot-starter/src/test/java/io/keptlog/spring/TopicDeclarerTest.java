// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.client.Admin;
import io.keptlog.client.GroupInfo;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.TopicInfo;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TopicDeclarerTest {
    private final Admin admin = mock();

    private void declareExistingGroup(Map<String, String> options) {
        TopicInfo topic = mock();
        when(topic.options()).thenReturn(Map.of("durability", "persisted", "consumer_offset_durability", "persisted"));
        when(topic.partitions()).thenReturn(1);
        when(admin.topic("shop", "orders")).thenReturn(Optional.of(topic));
        when(admin.group("shop", "orders", "billing")).thenReturn(Optional.of(mock(GroupInfo.class)));

        new TopicDeclarer(admin, Map.of())
                .declare(List.of(KeptlogTopic.of("shop", "orders").withGroup("billing", options)));
    }

    @Test
    void theStartFailsIfTheServerRefusesTheDeclaration() {
        KeptlogException refusal = mock();
        when(refusal.getMessage()).thenReturn("It lacks the limit rate_limit.");
        doThrow(refusal).when(admin).declareGroup(any(), any(), any(), any());

        assertThatThrownBy(() -> declareExistingGroup(Map.of("rate_limit", "5/s")))
                .hasMessage("The group shop/orders/billing could not be declared. It lacks the limit rate_limit.");
    }

    @Test
    void aRestartNeitherMovesTheStartNorLiftsAPause() {
        declareExistingGroup(Map.of("start", "now", "paused", "false", "lease", "1m"));

        verify(admin).declareGroup("shop", "orders", "billing", Map.of("lease", "1m"));
    }
}
