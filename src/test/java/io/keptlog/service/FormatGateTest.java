// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.Format;
import java.util.List;
import org.junit.jupiter.api.Test;

public class FormatGateTest {
    @Test
    void aFeatureIsRefusedUntilEveryBrokerKnowsItsFormat() {
        Format newest = List.of(Format.values()).getLast();
        try (var server = new ServiceFixture()) {
            var gate = new FormatGate(server.catalogStore);
            server.catalogStore.upgrading(true);

            KeptlogException refusal =
                    Refusal.expect(ErrorCode.UPGRADE_IN_PROGRESS, () -> gate.require(newest, "Novelties"));

            assertThat(refusal.reason()).startsWith("Novelties are not available until every broker");
            assertThat(refusal.retryAfterSeconds()).isPositive();
            server.catalogStore.upgrading(false);
            gate.require(newest, "Novelties");
            assertThat(gate.isOpen(newest)).isTrue();
        }
    }
}
