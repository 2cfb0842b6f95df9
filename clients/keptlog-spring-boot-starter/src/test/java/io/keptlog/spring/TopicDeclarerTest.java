// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;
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
    private static void declareWithoutPermission(Map<String, String> options) {
        TopicInfo topic = mock();
        when(topic.options()).thenReturn(Map.of("durability", "persisted", "consumer_offset_durability", "persisted"));
        when(topic.partitions()).thenReturn(1);
        GroupInfo group = mock();
        when(group.options()).thenReturn(Map.of("max_deliveries", "10", "max_in_flight", "0", "rate_limit", ""));
        KeptlogException refusal = mock();
        when(refusal.status()).thenReturn(403);
        Admin admin = mock();
        when(admin.topic("shop", "orders")).thenReturn(Optional.of(topic));
        when(admin.group("shop", "orders", "billing")).thenReturn(Optional.of(group));
        doThrow(refusal).when(admin).updateGroup(any(), any(), any(), any());

        new TopicDeclarer(admin, Map.of())
                .declare(List.of(KeptlogTopic.of("shop", "orders").withGroup("billing", options)));
    }

    @Test
    void theStartFailsWithoutADeclaredLimitThatTheUserMayNotSet() {
        assertThatThrownBy(() -> declareWithoutPermission(Map.of("rate_limit", "5/s", "max_in_flight", "2")))
                .hasMessageContaining("shop/orders/billing lacks the limit max_in_flight, rate_limit");
    }

    @Test
    void otherDifferencesDoNotStopTheStart() {
        assertThatCode(() ->
                        declareWithoutPermission(Map.of("max_deliveries", "3", "rate_limit", "none", "lease", "1m")))
                .doesNotThrowAnyException();
    }
}
