// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StricterRulesTest {
    private static void check(String file, CatalogState stored, boolean exposesKeys) {
        StricterRules.check(new DefinitionsFile(file, Map.of()), false, stored, exposesKeys);
    }

    private static void checkStream(String stream, String value) {
        check("streams: {shop: " + stream.replace("#", value) + "}", CatalogState.EMPTY, false);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
            {topics: {t: {options: {message_expiry: '#'}}}}                                | 0            | 604800       | 604800s
            {topics: {t: {options: {idempotency_window: '#'}}}}                            | 1 week       | 5M           | 5m
            {topics: {t: {groups: {g: {start: '#'}}}}}                                     | now          | 1M           | 1m
            {queues: {q: {result_expiry: '#'}}}                                            | 2 months     | 2M           | 2m
            {queues: {q: {schedules: {s: {every: '#'}}}}}                                  | PT15M        | 15M          | 15m
            {topics: {t: {schedules: {s: {every: '#'}}}}}                                  | 30 days      | 1 month      | @monthly
            {topics: {t: {schedules: {s: {cron: '#'}}}}}                                   | */45 * * * * | */90 * * * * | 90m
            {queues: {q: {}}, sns_topics: {s: {subscriptions: {#: {}}}}}                   | q            | other        | no such queue
            {topics: {t: {groups: {g: {queue: q}}}}, sns_topics: {s: {subscriptions: {#: {}}}}} | q       | g            | no such queue
            {queues: {'7': {}}, topics: {'#': {}}}                                         | 7            | 8            | as an ID
            {topics: {t: {groups: {'#': {}}}}}                                             | g7           | 7            | as an ID
            """)
    void aValueIsRefusedWithItsLine(String stream, String accepted, String refused, String hint) {
        assertThatCode(() -> checkStream(stream, accepted)).doesNotThrowAnyException();
        assertThatThrownBy(() -> checkStream(stream, refused)).hasMessageContainingAll("Line 1", hint);
    }

    @Test
    void onlyANewNameOfDigitsIsRefused() {
        CatalogState stored = CatalogState.EMPTY.apply(new CatalogChange.StreamCreated(0, 1, "7", Map.of()));
        assertThatCode(() -> check("streams: {'7': {}}", stored, false)).doesNotThrowAnyException();
        assertThatThrownBy(() -> check("streams: {'8': {}}", stored, false)).hasMessageContaining("as an ID");
    }

    @Test
    void aBroadIdentityAndAKeyBesideAnArchiveAreRefused() {
        String identity = "users: {ci: {identities: [{issuer: github, claims: {aud: x}, allow_anybody: #}]}}";
        assertThatCode(() -> check(identity.replace("#", "true"), CatalogState.EMPTY, false))
                .doesNotThrowAnyException();
        assertThatThrownBy(() -> check(identity.replace("#", "false"), CatalogState.EMPTY, false))
                .hasMessageContaining("allow_anybody");

        String key = "users: {app: {access_keys: {web: {stream: shop, id: KEY}}}}";
        assertThatCode(() -> check(key, CatalogState.EMPTY, false)).doesNotThrowAnyException();
        assertThatThrownBy(() -> check(key, CatalogState.EMPTY, true)).hasMessageContaining("master-secret");
    }
}
