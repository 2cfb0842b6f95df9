// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.ClusterView.CopyFindings;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.Redundancy.NodeRoles;
import io.keptlog.domain.Redundancy.RoleState;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Replication;
import io.keptlog.storage.StoreNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Three nodes with one partition, which the first one owns. */
class RedundancyServiceTest {
    private static final List<String> NODES = List.of("one", "two", "three");

    @AutoClose
    private final StoreNode store = StoreNode.simulated();

    private final Replication cluster = mock(Replication.class);
    private final List<ZooKeeperView> zooKeepers = new ArrayList<>();
    private final List<BookieView> bookies = new ArrayList<>();
    private final List<BrokerCopies> replies = new ArrayList<>();
    private Map<String, String> slowDisks = Map.of();
    private RedundancyService service;

    @BeforeEach
    void allIsWell() {
        for (String node : NODES) {
            zooKeepers.add(new ZooKeeperView(node, node.equals("one") ? "leader" : "follower"));
            bookies.add(bookie(node, Status.UP));
            replies.add(new BrokerCopies(node, Set.copyOf(NODES), node.equals("one") ? 1 : 0, 0));
        }
        when(cluster.zooKeeperServers()).thenReturn(zooKeepers);
        when(cluster.bookies()).thenReturn(bookies);
        when(cluster.brokers())
                .thenReturn(NODES.stream()
                        .map(node -> new BrokerView(node, node, false))
                        .toList());
        when(cluster.policy(any())).thenReturn(QuorumPolicy.DEFAULT);
        AllBrokers brokers = mock(AllBrokers.class);
        when(brokers.<String, BrokerCopies>register(any(), any(), any(), any()))
                .thenReturn((request, deadline) -> new AllBrokers.Replies<>(replies, replies.size() == NODES.size()));
        var catalog = store.catalog;
        catalog.change(state -> new CatalogChange.StreamCreated(0, 1, "shop", Map.of()));
        catalog.change(state -> new CatalogChange.TopicCreated(
                0, 0, 1, "orders", TopicOptions.DEFAULT, List.of(new PartitionEntry(0, 1, 99))));
        service = new RedundancyService(
                catalog, cluster, brokers, new RedundancyService.Layout(NODES, id -> id, () -> slowDisks));
    }

    @Test
    void anUpgradeThatWaitsForAFurtherNodeNamesItAndLeavesTheStatusGreen() {
        bookies.add(bookie("four", Status.DOWN));
        when(cluster.nodesAwaitedByUpgrade()).thenReturn(List.of("four"));

        var status = service.check();
        assertThat(status.canLoseOne()).isTrue();
        assertThat(service.last().reasons()).as("what health reports").isEmpty();
        assertThat(status.reasons())
                .containsExactly("The upgrade waits for node four. Start it with the new release, or remove it.");
    }

    private static BookieView bookie(String id, Status status) {
        return new BookieView(
                id, status == Status.UP, JournalSync.SYNCED, BookieSignals.of(status), null, 0, List.of(), null, false);
    }

    @Test
    void nothingIsPromisedBeforeTheFirstCheck() {
        assertThat(service.last().canLoseOne()).isFalse();
        assertThat(service.check().reasons()).isEmpty();
        assertThat(service.last().canLoseOne()).isTrue();
    }

    @Test
    void aNodeThatHasJustDiedCountsWhileItIsStillRegistered() {
        replies.removeLast();
        assertThat(service.check().reasons())
                .contains("Node three does not serve in all of its roles: its broker does not serve."
                        + " Start it if it has stopped; otherwise check its log, and the network to it.");
    }

    @Test
    void aNodeWhoseDiskHangsIsNotToldToStart() {
        replies.removeLast();
        slowDisks = Map.of("three", "The disk of node three hangs.");

        assertThat(service.check().reasons())
                .startsWith(slowDisks.get("three"))
                .noneMatch(reason -> reason.contains("Start it"));
    }

    @Test
    void anUnfitNodeGivesItsOwnReason() {
        replies.set(2, new BrokerCopies("three", Set.copyOf(NODES), 0, 0, List.of("The disk of node three is low.")));
        assertThat(service.check().reasons()).containsExactly("The disk of node three is low.");

        // It has handed its partitions over, and must not be told to start.
        when(cluster.brokers())
                .thenReturn(List.of(new BrokerView("one", "one", true), new BrokerView("two", "two", false)));
        assertThat(service.check().reasons()).containsExactly("The disk of node three is low.");
    }

    @Test
    void aNodeThatHasNeverStartedIsListed() {
        replies.removeLast();
        bookies.removeLast();
        zooKeepers.set(2, new ZooKeeperView("three", null));
        assertThat(service.check().nodes())
                .endsWith(new NodeRoles("three", RoleState.DOWN, RoleState.DOWN, RoleState.DOWN));
    }

    @Test
    void theOldestCheckIsUnknownWhileAPartitionHasNoOwner() {
        var findings = new CopyFindings(List.of(), 0L, List.of(), Map.of(), null);
        replies.replaceAll(reply -> new BrokerCopies(reply.broker(), reply.bookies(), 0, 0, List.of(), findings));
        assertThat(service.check().oldestCheck()).isNull();
        replies.set(0, new BrokerCopies("one", Set.copyOf(NODES), 1, 0, List.of(), findings));
        assertThat(service.check().oldestCheck()).isZero();
    }

    @Test
    void aFullDiskLeavesNoSpare() {
        bookies.set(1, bookie("two", Status.READ_ONLY));
        assertThat(service.check().reasons())
                .contains(
                        "Stream shop needs 2 writable bookies, and has none to spare. Bring back what is down or full, or add a bookie.");
    }

    @Test
    void aFurtherNodeThatIsGoneCountsUntilTheOwnersHaveItsCopiesBack() {
        bookies.add(bookie("four", Status.AWAY));
        replies.set(0, new BrokerCopies("one", Set.of("one", "two", "three", "four"), 1, 0));
        assertThat(service.check().reasons())
                .containsExactly("The copies of 1 partition are not checked yet. Wait for that.");
        replies.set(0, new BrokerCopies("one", Set.copyOf(NODES), 0, 1));
        assertThat(service.check().reasons())
                .containsExactly(
                        "Messages of 1 partition lack a second copy. Start what is down, and wait for the repair.");
        replies.set(0, new BrokerCopies("one", Set.copyOf(NODES), 1, 0));
        assertThat(service.check().reasons()).isEmpty();
        assertThat(service.last().nodes())
                .endsWith(new NodeRoles("four", RoleState.NONE, RoleState.DOWN, RoleState.DOWN));
    }

    @Test
    void threeCopiesNeedNoFourthNode() {
        when(cluster.policy(any())).thenReturn(new QuorumPolicy(3, 3, 2));
        assertThat(service.check().reasons()).isEmpty();
        bookies.set(1, bookie("two", Status.READ_ONLY));
        assertThat(service.check().reasons())
                .anyMatch(reason -> reason.startsWith("Stream shop needs 2 writable bookies"));
    }

    @Test
    void aStreamsPolicyCanRuleItOut() {
        when(cluster.policy(any())).thenReturn(new QuorumPolicy(3, 3, 1));
        assertThat(service.check().reasons())
                .containsExactly(
                        "Stream shop acknowledges a message that has only one copy. Raise its ack_quorum.",
                        "Stream shop needs 3 writable bookies, and has none to spare. Bring back what is down or full, or add a bookie.");
    }

    @Test
    void theLastNodeSaysWhyItRefuses() {
        zooKeepers.replaceAll(server -> new ZooKeeperView(server.address(), null));
        when(cluster.bookies()).thenThrow(new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "No answer."));
        assertThat(service.check().reasons())
                .startsWith("ZooKeeper needs 2 of its 3 servers, and has 0 in its quorum.");
        assertThat(service.last().nodes()).hasSize(3).allMatch(node -> node.broker() == RoleState.UNKNOWN);
    }
}
