// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ConsumerKey.Kind;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What every offset store does. */
public abstract class OffsetStoreContract {
    protected static final PartitionSpec P0 = spec(0, 0, 0, 11);
    protected static final PartitionSpec P1 = spec(0, 0, 1, 12);
    protected static final ConsumerKey ONE = new ConsumerKey(Kind.CONSUMER, 1);
    protected static final ConsumerKey GROUP_ONE = new ConsumerKey(Kind.CONSUMER_GROUP, 1);
    protected static final ConsumerKey LARGEST = new ConsumerKey(Kind.CONSUMER, -1);

    protected abstract OffsetStore store();

    /** Closes it and opens it again. */
    protected abstract OffsetStore reopened();

    protected static PartitionSpec spec(int stream, int topic, int partition, long incarnation) {
        return new PartitionSpec(
                new PartitionRef(stream, topic, partition), incarnation, LogOptions.defaults(Durability.REPLICATED));
    }

    @Test
    void aStoredOffsetIsThereAtOnceAndAfterTheRestart() {
        assertThat(store().get(P0, ONE)).isEmpty();
        store().store(P0, ONE, 5);
        store().store(P0, GROUP_ONE, 6);
        store().store(P0, LARGEST, (1L << 31) + 5);
        store().store(P1, ONE, Long.MAX_VALUE);
        reopened();
        assertThat(store().get(P0, ONE)).hasValue(5);
        assertThat(store().get(P0, GROUP_ONE)).hasValue(6);
        assertThat(store().get(P0, LARGEST)).hasValue((1L << 31) + 5);
        assertThat(store().get(P1, ONE)).hasValue(Long.MAX_VALUE);
        assertThat(store().get(P1, GROUP_ONE)).isEmpty();
        assertThat(store().faults()).isEmpty();
    }

    @Test
    void theNameOfAConsumerIsKeptHoweverItsOffsetIsStoredLater() {
        String name = "billing-ä-" + "x".repeat(240);
        ConsumerKey billing = ConsumerKey.consumer(new Identifier.Name(name));
        store().store(P0, billing.named(null), 1);
        assertThat(store().list(P0).getFirst().consumer().name()).isNull();
        store().store(P0, billing, 2);
        store().store(P0, billing.named(null), 3);
        for (OffsetStore opened : List.of(store(), reopened(), reopened())) {
            ConsumerOffset stored = opened.list(P0).getFirst();
            assertThat(stored.consumer().name()).isEqualTo(name);
            assertThat(stored.offset()).isEqualTo(3);
        }
    }

    // Reported elsewhere: kafka-rest #727.
    private static ConsumerKey named(String name) {
        return ConsumerKey.consumer(new Identifier.Name(name));
    }

    @Test
    void aSecondNameWithTheSameHashIsRefusedWhileTheFirstHasAnOffset() {
        ConsumerKey first = named("worker-45247");
        ConsumerKey second = named("worker-169225");
        ConsumerKey number = first.named(null);
        // An offset without a name belongs to the first name that stores it.
        store().store(P0, number, 1);
        assertThat(store().get(P0, first)).hasValue(1);
        store().store(P0, first, 2);
        for (int opening = 0; opening < 2; opening++) {
            refused(ErrorCode.INVALID_IDENTIFIER, () -> store().get(P0, second));
            refused(ErrorCode.INVALID_IDENTIFIER, () -> store().store(P0, second, 9));
            refused(ErrorCode.INVALID_IDENTIFIER, () -> store().delete(P0, second));
            assertThat(store().get(P0, first)).hasValue(2);
            assertThat(store().get(P0, number)).hasValue(2);
            reopened();
        }
        store().store(P1, second, 3);
        store().delete(P0, number);
        store().store(P0, second, 4);
        assertThat(reopened().get(P0, second)).hasValue(4);
        refused(ErrorCode.INVALID_IDENTIFIER, () -> store().get(P0, first));
    }

    @Test
    void aConsumerWithAnOddNameIsRecognizedAfterTheRestart() {
        List<ConsumerKey> odd = List.of(named("\0a\0"), named("half \uD800 a pair"), named("ÿ"));
        odd.forEach(consumer -> store().store(P0, consumer, 1));
        reopened();
        odd.forEach(consumer -> assertThat(store().get(P0, consumer)).hasValue(1));
        assertThat(store().list(P0).stream().map(o -> o.consumer().name()))
                .containsExactlyInAnyOrderElementsOf(
                        odd.stream().map(ConsumerKey::name).toList());
    }

    @Test
    void storingAnEarlierOffsetRewinds() {
        store().store(P0, ONE, 50);
        store().store(P0, ONE, 7);
        assertThat(store().get(P0, ONE)).hasValue(7);
        assertThat(reopened().get(P0, ONE)).hasValue(7);
    }

    @Test
    void aDeletedOffsetIsGoneForGood() {
        store().store(P0, ONE, 5);
        store().delete(P0, ONE);
        assertThat(store().get(P0, ONE)).isEmpty();
        assertThat(reopened().get(P0, ONE)).isEmpty();
        refused(ErrorCode.CONSUMER_OFFSET_NOT_FOUND, () -> store().delete(P0, ONE));
    }

    // Reported elsewhere: Strimzi #9269.
    @Test
    void aLaterLifeOfTheSamePartitionStartsWithNone() {
        store().store(P0, ONE, 5);
        PartitionSpec laterLife = spec(0, 0, 0, 99);
        assertThat(store().get(laterLife, ONE)).isEmpty();
        store().store(laterLife, ONE, 1);
        assertThat(store().get(P0, ONE)).hasValue(5);
        store().forget(List.of(P0));
        assertThat(store().get(P0, ONE)).isEmpty();
        reopened();
        assertThat(store().get(P0, ONE)).isEmpty();
        assertThat(store().get(laterLife, ONE)).hasValue(1);
    }

    @Test
    void aDeletedGroupIsForgottenInAllItsPartitions() {
        store().store(P0, GROUP_ONE, 1);
        store().store(P1, GROUP_ONE, 2);
        store().store(P1, ONE, 3);
        store().forget(List.of(P0, P1, spec(9, 9, 9, 9)), GROUP_ONE);
        reopened();
        assertThat(store().get(P0, GROUP_ONE)).isEmpty();
        assertThat(store().get(P1, GROUP_ONE)).isEmpty();
        assertThat(store().get(P1, ONE)).hasValue(3);
    }

    @Test
    void offsetsOfAPartitionAreListed() {
        store().store(P0, GROUP_ONE, 1);
        store().store(P0, ONE, 2);
        store().store(P1, ONE, 3);
        assertThat(store().list(P0))
                .containsExactlyInAnyOrder(new ConsumerOffset(ONE, 2), new ConsumerOffset(GROUP_ONE, 1));
        assertThat(store().list(spec(5, 5, 5, 5))).isEmpty();
    }

    @Test
    void everyWriteCanBeWaitedForAtBothLevels() {
        SyncTarget tail = store().syncTarget(P0);
        long end = store().store(P0, ONE, 1);
        assertThat(tail.awaitReplicated(end, soon()).copies()).isPositive();
        Evidence evidence = tail.awaitPersisted(end, soon());
        assertThat(evidence.durability()).isEqualTo(Durability.PERSISTED);
        assertThat(tail.persistedEnd()).isGreaterThanOrEqualTo(end);
        long deleted = store().delete(P0, ONE);
        assertThat(deleted).isGreaterThan(end);
        tail.awaitPersisted(deleted, soon());
        // Already there: returns whatever the deadline.
        tail.awaitPersisted(end, Deadline.inMillis(0));
    }

    @Test
    void manyWritersKeepTheirOwnLastValue() throws Exception {
        try (var pool = Executors.newVirtualThreadPerTaskExecutor()) {
            var writers = new ArrayList<Future<?>>();
            for (int w = 0; w < 32; w++) {
                var consumer = new ConsumerKey(Kind.CONSUMER, w);
                writers.add(pool.submit(() -> {
                    for (int i = 0; i < 50; i++) {
                        long end = store().store(P0, consumer, i);
                        if (i % 10 == 0) {
                            store().syncTarget(P0).awaitPersisted(end, soon());
                        }
                    }
                }));
            }
            for (Future<?> writer : writers) {
                writer.get(60, TimeUnit.SECONDS);
            }
        }
        reopened();
        for (int w = 0; w < 32; w++) {
            assertThat(store().get(P0, new ConsumerKey(Kind.CONSUMER, w))).isEqualTo(OptionalLong.of(49));
        }
    }

    @Test
    void aPartitionThatHasAllTheConsumersItCanHaveTakesNoOtherButUpdatesThese() {
        for (int id = 0; id < ConsumerLimit.DEFAULT_PER_PARTITION; id++) {
            store().store(P0, new ConsumerKey(Kind.CONSUMER, id), 5);
        }
        refused(ErrorCode.TOO_MANY_CONSUMER_OFFSETS, () -> store().store(P0, LARGEST, 5));
        store().store(P0, ONE, 6);
        assertThat(store().get(P0, ONE)).hasValue(6);
        store().store(P1, LARGEST, 5);
        store().delete(P0, ONE);
        store().store(P0, LARGEST, 5);
        assertThat(store().get(P0, LARGEST)).hasValue(5);
    }
}
