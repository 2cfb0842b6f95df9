// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.cluster.LocalCluster.createTopic;
import static io.keptlog.cluster.LocalCluster.log;
import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyBoolean;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.MajorityClock;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Fault;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CatalogChange.TopicUpdated;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.retention.DeletionGuard;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.retention.WaitingJobs;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class WrongClockTest {
    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final Duration EXPIRY = Duration.ofMinutes(4);
    private static final int PARTITIONS = 8;

    private volatile Duration ahead = Duration.ZERO;

    @Test
    void aBrokerDeletesNothingHandsOverAndComesBack(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var right = cluster.openBroker("right");
                var wrong =
                        cluster.startBroker("wrong", null, () -> Instant.now().plus(ahead))) {
            LocalCluster.awaitEachOther(right, wrong);
            // A broker that has never compared its clock cannot tell which of two clocks has jumped.
            awaitAgreedTime(right, wrong);
            PartitionRef topic = createTopic(wrong, PARTITIONS, Map.of());
            Await.until(
                    "it has a share", PATIENCE, () -> owned(wrong) > 0 && owned(wrong) + owned(right) == PARTITIONS);
            var guard = new DeletionGuard(
                    wrong.catalog(), new OpenLogs(wrong.logs()), wrong.reports(), mock(ArchiveService.class));
            var partition = log(wrong, topic, 0).spec();
            guard.requireNoDoubt(partition);

            ahead = Duration.ofDays(2);

            assertThat(wrong.clock().instant()).isCloseTo(Instant.now(), within(Duration.ofMinutes(1)));
            assertThatThrownBy(() -> guard.requireNoDoubt(partition))
                    .hasMessageContaining("Broker wrong has a clock that is 1728")
                    .hasMessageContaining("ahead of the majority's");
            assertThat(wrong.logs().faults()).anyMatch(Fault::blocksWrites);
            assertThat(wrong.replication().secondCopies().unfit()).hasSize(1);
            Await.until("it has handed over", PATIENCE, () -> owned(right) == PARTITIONS && owned(wrong) == 0);
            assertThat(right.logs().fitness().findings()).isEmpty();
            append(log(wrong, topic, 0), "passed on");
            assertThat(readAll(log(right, topic, 0), 0)).containsExactly("passed on");

            ahead = Duration.ZERO;

            Await.until("it has its share again", PATIENCE, () -> owned(wrong) > 0);
            assertThat(wrong.logs().faults()).isEmpty();

            ahead = Duration.ofDays(2);
            Await.until("it has handed over again", PATIENCE, () -> owned(right) == PARTITIONS && owned(wrong) == 0);
            right.handOver();

            Await.until(
                    "it serves, since no other broker is fit",
                    Duration.ofSeconds(20),
                    () -> wrong.logs().faults().stream().noneMatch(Fault::blocksWrites));
            assertThat(wrong.replication().secondCopies().unfit()).hasSize(1);
            assertThatThrownBy(() -> guard.requireNoDoubt(partition)).hasMessageContaining("ahead of the majority's");
        }
    }

    /** It would give new messages an old date, also in the seconds in which the other one starts or stops. */
    @Test
    void aBrokerThatIsBehindTakesNothingEvenIfNoOtherHasAShare(@TempDir Path directory) throws Exception {
        ahead = Duration.ofDays(-2);
        try (var cluster = new LocalCluster(directory, 2);
                var behind =
                        cluster.startBroker("behind", null, () -> Instant.now().plus(ahead));
                var later = cluster.openBroker("later")) {
            PartitionRef first = createTopic(later, 1, Map.of());
            Await.until(
                    "the later clock has the partition",
                    PATIENCE,
                    () -> behind.logs().fitness().has(Cause.CLOCK_DOUBTED) && owned(later) == 1 && owned(behind) == 0);
            var spec = log(later, first, 0).spec();

            later.handOver();
            later.ownership().stopTaking();
            later.ownership().open().forEach(open -> later.ownership().release(open, Deadline.in(PATIENCE)));

            assertThatThrownBy(() -> append(log(behind, first, 0), "too early")).isInstanceOf(KeptlogException.class);
            assertThatThrownBy(() -> behind.ownership().acquire(spec)).hasMessageContaining("clock");
            assertThat(owned(behind)).isZero();

            ahead = Duration.ZERO;

            Await.until("it takes the partition", PATIENCE, () -> owned(behind) == 1);
            assertThat(readAll(log(behind, first, 0), 0)).isEmpty();
        }
    }

    /** The other broker may be frozen or stopped, and would expire the messages when it returns. */
    @Test
    void aBrokerThatIsAloneAndDaysBehindZooKeeperTakesNothing(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2)) {
            PartitionSpec spec;
            try (var right = cluster.openBroker("right")) {
                spec = log(right, createTopic(right, 1, Map.of()), 0).spec();
            }
            ahead = Duration.ofDays(-2);
            try (var behind =
                    cluster.startBroker("behind", null, () -> Instant.now().plus(ahead))) {
                assertThatThrownBy(() -> behind.ownership().acquire(spec))
                        .hasMessageContaining("The clock of ZooKeeper's leader is 1728");
                assertThat(owned(behind)).isZero();

                ahead = Duration.ZERO;

                Await.until("it takes the partition", PATIENCE, () -> owned(behind) == 1);
                Await.until(
                        "it is fit",
                        PATIENCE,
                        () -> behind.logs().fitness().findings().isEmpty());
            }
        }
    }

    /** An agreed time that is behind ZooKeeper's is what a paused machine wakes with. */
    @Test
    void aPausedBrokerNoticesItsOldDateAndItsFirstWritesAreKeptForTheirWholeTime(@TempDir Path directory)
            throws Exception {
        InstantSource late = () -> Instant.now().minusSeconds(280);
        try (var cluster = new LocalCluster(directory, 2);
                var broker = cluster.startBroker("paused", null, late);
                var metadata = new ClusterMetadata(cluster.metadataUri(), 30_000)) {
            try (var other = cluster.startBroker("other", null, late)) {
                awaitAgreedTime(broker, other);
            }
            assertThat(broker.clock().instant()).isBefore(Instant.now().minusSeconds(60));
            PartitionRef ref = createTopic(broker, 1, Map.of());
            Awaitility.await()
                    .atMost(PATIENCE)
                    .ignoreException(KeptlogException.class)
                    .untilAsserted(() -> append(log(broker, ref), "with the old date"));

            metadata.children("/keptlog/brokers").forEach(id -> metadata.delete("/keptlog/brokers/" + id));

            Await.until(
                    "it doubts its clock",
                    PATIENCE,
                    () -> broker.logs().fitness().has(Cause.CLOCK_UNCONFIRMED));
            assertThat(broker.clock().instant()).isCloseTo(Instant.now(), within(Duration.ofSeconds(30)));

            try (var next = cluster.openBroker("next");
                    var third = cluster.openBroker("third")) {
                Await.until(
                        "a right clock has the partition",
                        PATIENCE,
                        () -> owned(next) + owned(third) == 1
                                && Stream.of(next, third)
                                        .allMatch(one ->
                                                one.logs().fitness().findings().isEmpty()));
                Stream.of(next, third).forEach(one -> expire(one, ref, Duration.ZERO));
                assertThat(log(next, ref).status().messages()).isPositive();
                Awaitility.await().atMost(PATIENCE).untilAsserted(() -> {
                    Stream.of(next, third).forEach(one -> expire(one, ref, EXPIRY.plusSeconds(1)));
                    assertThat(log(next, ref).status().messages()).isZero();
                });
            }
        }
    }

    private static void awaitAgreedTime(BookKeeperStore... brokers) {
        Await.until(
                "the brokers have agreed on the time",
                PATIENCE,
                () -> Stream.of(brokers)
                        .allMatch(one ->
                                ((MajorityClock) one.clock()).witnessedTime().isPresent()));
    }

    /** One round of retention, so much later than now. */
    private static void expire(BookKeeperStore broker, PartitionRef ref, Duration later) {
        TopicOptions old = broker.catalog()
                .state()
                .findTopic(ref.streamId(), ref.topicId())
                .options();
        broker.catalog()
                .change(state -> new TopicUpdated(
                        ref.streamId(),
                        ref.topicId(),
                        "topic",
                        new TopicOptions(
                                old.compression(),
                                TimeUnit.MICROSECONDS.convert(EXPIRY),
                                old.maxTopicSizeBytes(),
                                old.segmentSizeBytes(),
                                old.durability(),
                                old.consumerOffsetDurability(),
                                old.messagesRequiredToSave(),
                                old.sizeRequiredToSaveBytes(),
                                false,
                                old.explicit())));
        WaitingJobs none = mock(WaitingJobs.class);
        when(none.carry(any(), anyLong(), anyBoolean()))
                .then(call -> new WaitingJobs.Cleared(call.getArgument(1), false, null));
        try (var retention = new RetentionService(
                broker.catalog(),
                new OpenLogs(broker.logs()),
                broker.offsets(),
                broker.reports(),
                ArchiveService.NONE,
                none,
                DiskSpace.AMPLE,
                ServiceObserver.NONE,
                InstantSource.offset(broker.clock(), later),
                PATIENCE)) {
            retention.round();
        }
    }

    private static int owned(BookKeeperStore broker) {
        return broker.ownership().open().size();
    }
}
