// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static io.keptlog.storage.TestLogs.until;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.NotificationType;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.junit.jupiter.api.Test;

class ClusterReportsTest {
    @Test
    void theVersionFollowsTheReportsOfAnotherBroker() throws Exception {
        try (var metadata = new ClusterMetadata(MetadataStoreExtended.create(
                "memory:local", MetadataStoreConfig.builder().build()))) {
            var owner = new ClusterReports(metadata);
            var other = new ClusterReports(metadata);
            for (long offset = 0; offset < 2; offset++) {
                long before = owner.version();
                other.add(givenUp(offset));
                until("the version has changed", () -> owner.version() != before);
            }
        }
    }

    @Test
    void theFirstCallAfterTheStoreHasAnnouncedAReportHasANewVersion() throws Exception {
        try (var metadata = new ClusterMetadata(MetadataStoreExtended.create(
                "memory:local", MetadataStoreConfig.builder().build()))) {
            var owner = new ClusterReports(metadata);
            var announced = new AtomicBoolean();
            // The store calls its listeners in order.
            var _ = metadata.store().registerCancellableListener(change -> {
                if (change.getType() == NotificationType.Modified) {
                    announced.set(true);
                }
            });
            long before = owner.version();

            new ClusterReports(metadata).add(givenUp(0));
            until("the store has announced the report", announced::get);

            assertThat(owner.version()).isNotEqualTo(before);
        }
    }

    private static RecoveryReport givenUp(long offset) {
        return new RecoveryReport(
                Instant.EPOCH,
                null,
                1,
                Found.INTERIOR_DAMAGE,
                Action.REPAIRED,
                offset,
                offset + 1,
                -1,
                -1,
                true,
                null,
                "Given up.");
    }
}
