// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.ServiceFixture;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.status.ExplainService.Failure;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class ExplainServiceTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    @Test
    void theAgeOfWhatAFailureWouldDestroyIsThatOfItsOldestMessage() {
        server.aTopic(1, Map.of());
        server.produce("old");
        server.passes(Duration.ofMinutes(5));
        server.produce("new");
        server.passes(Duration.ofMinutes(2));
        Failure deviceLoss = new ExplainService(
                        server.catalogStore,
                        server.openLogs,
                        Optional.empty(),
                        new DiskProbeCache(Optional.empty(), server.clock),
                        anyTopic -> List.of(),
                        ArchiveService.NONE,
                        server.clock)
                .explain(ServiceFixture.id(0), ServiceFixture.id(0))
                .failures()
                .getLast();
        assertThat(deviceLoss.failure()).isEqualTo("device_loss");
        assertThat(deviceLoss.atRisk().ageMillis())
                .isEqualTo(Duration.ofMinutes(7).toMillis());
    }
}
