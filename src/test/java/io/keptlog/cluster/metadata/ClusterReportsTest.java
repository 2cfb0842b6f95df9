// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static io.keptlog.storage.TestLogs.until;

import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import java.time.Instant;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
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
