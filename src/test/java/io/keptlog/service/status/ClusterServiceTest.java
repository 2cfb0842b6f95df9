// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.QuorumPolicy.Warning;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.service.Refusal;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A stream's quorums as Pulsar's admin path sets, reads and removes them. */
class ClusterServiceTest {
    private static final Identifier STREAM = new Identifier.Name("orders");

    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final Catalog catalog = node.catalog;
    private final ClusterService cluster = new ClusterService(catalog, Optional.of(new FakeReplication()));

    @BeforeEach
    void aStream() {
        catalog.change(s -> new CatalogChange.StreamCreated(0, 1, "orders", Map.of()));
    }

    @Test
    void aPolicyIsInheritedUntilItIsSetAndAgainWhenItIsRemoved() {
        assertThat(cluster.ownPolicy(STREAM)).isEmpty();
        cluster.setPolicy(STREAM, 5, 3, 2);
        assertThat(cluster.ownPolicy(STREAM)).contains(new QuorumPolicy(5, 3, 2));
        cluster.removePolicy(STREAM);
        assertThat(cluster.ownPolicy(STREAM)).isEmpty();
    }

    @Test
    void anInvalidPolicyIsRefusedAndTheFormerOneStays() {
        cluster.setPolicy(STREAM, 3, 2, 2);
        for (int[] broken : new int[][] {{2, 3, 2}, {3, 2, 3}, {3, 3, 0}, {0, 0, 0}}) {
            assertThat(Refusal.expect(
                                    ErrorCode.PRECONDITION_FAILED,
                                    () -> cluster.setPolicy(STREAM, broken[0], broken[1], broken[2]))
                            .reason())
                    .contains(broken[0] + ", " + broken[1] + ", " + broken[2]);
        }
        assertThat(cluster.ownPolicy(STREAM)).contains(new QuorumPolicy(3, 2, 2));
    }

    @Test
    void thePolicysDisadvantagesAreReported() {
        assertThat(cluster.warnings(STREAM)).isEmpty();
        cluster.setPolicy(STREAM, 4, 3, 1);
        assertThat(cluster.warnings(STREAM))
                .extracting(Warning::code)
                .containsExactlyInAnyOrder("ack_quorum_one", "ack_below_write_quorum", "ensemble_above_write_quorum");
    }

    @Test
    void aSingleNodeRefusesClusterRequests() {
        var single = new ClusterService(catalog, Optional.empty());
        assertThat(single.brokers()).isEmpty();
        assertThat(single.warnings(STREAM)).isEmpty();
        refused(single, s -> s.ownPolicy(STREAM));
        refused(single, s -> s.setPolicy(STREAM, 1, 1, 1));
        refused(single, s -> s.removePolicy(STREAM));
        refused(single, ClusterService::bookies);
        refused(single, s -> s.setRack("10.0.0.1:3181", "a"));
    }

    private static void refused(ClusterService single, Consumer<ClusterService> call) {
        assertThat(Refusal.expect(ErrorCode.PRECONDITION_FAILED, () -> call.accept(single))
                        .reason())
                .contains("keptlog.cluster.metadata-uri");
    }
}
