// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static io.keptlog.storage.TestLogs.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.small;
import static io.keptlog.storage.TestLogs.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Seeds;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.Refusal;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.TestBatches.Read;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** What a partition log that knows idempotent producers does, beside what every partition log does. */
public abstract class IdempotentAppendContract extends PartitionLogContract {
    /** Records whose contents follow from their sequences, so that a wrong slice shows. */
    protected static List<byte[]> numbered(long sequence, int count) {
        List<byte[]> records = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            records.add(TestBatches.record(
                    1 + sequence + i,
                    ("message " + (sequence + i))
                            .repeat(1 + (int) (sequence + i) % 7)
                            .getBytes(java.nio.charset.StandardCharsets.UTF_8)));
        }
        return records;
    }

    protected static MessageBatch sent(long sequence, int count) {
        return TestBatches.stamped(sequence, numbered(sequence, count));
    }

    protected static List<Read> expected(long sequence, int count) {
        List<Read> all = new ArrayList<>();
        for (byte[] record : numbered(sequence, count)) {
            all.add(new Read(all.size(), TestBatches.text(record)));
        }
        return all;
    }

    /** Two messages with this idempotency key and body. */
    public static MessageBatch once(String key, String body) {
        return TestBatches.batch(2, 10)
                .once(IdempotencyKey.of(key.getBytes(UTF_8), body.getBytes(UTF_8), body.length(), 3_600));
    }

    @Test
    void aFollowerIsStoredOnlyBehindTheMessagesOfItsOwnEpoch() {
        PartitionLog log = create(REPLICATED);
        MessageBatch follower = sent(2, 2).at(MessageBatch.ONLY_FOLLOWING);
        Refusal.expect(ErrorCode.SEQUENCE_GAP, () -> log.append(follower, soon()));
        log.append(sent(0, 1), soon());
        Refusal.expect(ErrorCode.SEQUENCE_GAP, () -> log.append(follower, soon()));
        log.append(sent(1, 1), soon());
        Refusal.expect(ErrorCode.SEQUENCE_GAP, () -> log.append(follower.by(new ProducerStamp(7, 2, 2)), soon()));

        assertThat(log.append(follower, soon()).baseOffset()).isEqualTo(2);
        assertThat(log.append(follower, soon()).duplicate()).isTrue();
        MessageBatch overlapping = sent(3, 2).at(MessageBatch.ONLY_FOLLOWING);
        Refusal.expect(ErrorCode.SEQUENCE_GAP, () -> log.append(overlapping, soon()));
        assertThat(log.append(overlapping.after(1), soon()).baseOffset()).isEqualTo(4);
        assertThat(log.status().endOffset()).isEqualTo(5);
    }

    @Test
    void aNewerEpochFencesOlderBatchesWhetherTheyHaveSequencesOrIdempotencyKeys() {
        PartitionLog log = create(REPLICATED);
        MessageBatch two = TestBatches.batch(2, 10);
        log.append(two.by(new MessageBatch.ProducerStamp(7, 1, 0)), soon());
        Refusal.expect(ErrorCode.PRODUCER_FENCED, () -> log.append(onceBy("a", 7, 0), soon()));
        log.append(onceBy("b", 7, 3), soon());
        Refusal.expect(ErrorCode.PRODUCER_FENCED, () -> log.append(onceBy("c", 7, 2), soon()));
        Refusal.expect(
                ErrorCode.PRODUCER_FENCED, () -> log.append(two.by(new MessageBatch.ProducerStamp(7, 1, 2)), soon()));

        assertThat(log.append(onceBy("b", 8, 0), soon()).duplicate()).isTrue();
        assertThat(log.append(two.by(new MessageBatch.ProducerStamp(7, 3, 0)), soon())
                        .baseOffset())
                .isEqualTo(4);
    }

    private static MessageBatch onceBy(String key, long producerId, int epoch) {
        return TestBatches.batch(2, 10)
                .once(
                        IdempotencyKey.of(key.getBytes(UTF_8), 0, 3_600),
                        new MessageBatch.ProducerStamp(producerId, epoch, 0));
    }

    @Test
    void anIdempotencyKeyStoresItsBodyOnceAndRefusesAnother() {
        PartitionLog log = create(REPLICATED);
        Refusal.expect(
                ErrorCode.OFFSET_MISMATCH,
                () -> log.append(once("a", "not stored").at(7), soon()));
        Appended first = log.append(once("a", "body"), soon());
        assertThat(log.append(once("b", "body"), soon()).duplicate()).isFalse();
        log.sealActive(soon());
        assertThat(log.deleteSegments(4, Gap.Reason.RETENTION)).hasSize(1);

        Appended again = log.append(once("a", "body"), soon());
        assertThat(again).isEqualTo(new Appended(0, 2, first.epoch(), true, again.syncTarget()));
        Refusal.expect(ErrorCode.IDEMPOTENCY_KEY_REUSED, () -> log.append(once("a", "other"), soon()));
        assertThat(log.status().endOffset()).isEqualTo(4);
    }

    @Test
    void aKeyCanBeFoundWithAnotherBodyWhichIsNeverStored() {
        PartitionLog log = create(REPLICATED);
        MessageBatch look = once("a", "other").at(MessageBatch.FIND_ANY_BODY);
        Refusal.expect(ErrorCode.OFFSET_MISMATCH, () -> log.append(look, soon()));
        Appended first = log.append(once("a", "body"), soon());

        Appended found = log.append(look, soon());
        assertThat(found).isEqualTo(new Appended(0, 2, first.epoch(), true, found.syncTarget()));
        assertThat(log.status().endOffset()).isEqualTo(2);
    }

    @Test
    void ofRequestsWithOneKeyAtTheSameMomentOneIsStored() throws Exception {
        PartitionLog log = create(REPLICATED);
        List<Callable<Appended>> requests = IntStream.range(0, 64)
                .<Callable<Appended>>mapToObj(i -> () -> log.append(once("key " + i / 8, "body"), soon()))
                .toList();
        Set<Long> offsets = new HashSet<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Appended> answer : threads.invokeAll(requests)) {
                offsets.add(answer.get().baseOffset());
            }
        }
        assertThat(offsets).hasSize(8);
        assertThat(log.status().endOffset()).isEqualTo(16);
    }

    @Test
    void aLookStoresNothingAndKeepsAnOvertakenTwinOut() {
        PartitionLog log = create(REPLICATED);
        log.append(once("here", "body"), soon());
        assertThat(log.append(once("here", "body").at(IdempotencyKey.ONLY_LOOK), soon())
                        .duplicate())
                .isTrue();
        Refusal.expect(
                ErrorCode.OFFSET_MISMATCH,
                () -> log.append(once("moved", "body").at(IdempotencyKey.ONLY_LOOK), soon()));
        Refusal.expect(ErrorCode.TRANSIENT_NOT_ACCEPTED, () -> log.append(once("moved", "body"), soon()));
        assertThat(log.status().endOffset()).isEqualTo(2);
    }

    @Test
    void aRepeatedBatchIsStoredOnceAndConfirmedAgain() {
        PartitionLog log = create(REPLICATED);
        Appended first = log.append(sent(0, 3), soon());
        log.append(TestBatches.batch(4, 10), soon());
        Appended again = log.append(sent(0, 3), soon());
        assertThat(first.duplicate()).isFalse();
        assertThat(again).isEqualTo(new Appended(0, 3, first.epoch(), true, again.syncTarget()));
        assertThat(log.append(sent(3, 2), soon()).baseOffset()).isEqualTo(7);
        assertThat(readAll(log)).hasSize(9);
    }

    @Test
    void aRetryIsRecognisedAfterAllMessagesWereDeleted() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 3), soon());
        log.sealActive(soon());
        assertThat(log.deleteSegments(3, Gap.Reason.RETENTION)).hasSize(1);
        Appended again = log.append(sent(0, 3), soon());
        assertThat(again.duplicate()).isTrue();
        again.awaitReplicated(soon());
        assertThat(log.append(sent(3, 1), soon()).baseOffset()).isEqualTo(3);
    }

    @Test
    void ofABatchWithOldAndNewMessagesTheNewOnesAreStored() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 3), soon());
        Appended rest = log.append(sent(1, 7), soon());
        assertThat(rest.duplicate()).isFalse();
        assertThat(rest.baseOffset()).isEqualTo(3);
        assertThat(rest.endOffset()).isEqualTo(8);
        assertThat(readAll(log)).isEqualTo(expected(0, 8));
        assertThat(log.append(sent(0, 8), soon()).duplicate()).isTrue();
    }

    @Test
    void aRetryIsConfirmedAgainAlthoughItsExpectedOffsetIsTaken() {
        PartitionLog log = create(REPLICATED);
        log.append(TestBatches.batch(2, 10), soon());
        assertThat(log.append(sent(0, 3).at(2), soon()).duplicate()).isFalse();
        Appended again = log.append(sent(0, 3).at(2), soon());
        assertThat(again.duplicate()).isTrue();
        assertThat(again.baseOffset()).isEqualTo(2);
        refused(ErrorCode.OFFSET_MISMATCH, () -> log.append(sent(3, 1).at(2), soon()));
        refused(ErrorCode.SEQUENCE_GAP, () -> log.append(sent(0, 5).at(2), soon()));
        assertThat(log.append(sent(0, 5).at(2).after(3), soon()).baseOffset())
                .as("the rest of a batch that begins at offset 2")
                .isEqualTo(5);
        refused(ErrorCode.OFFSET_MISMATCH, () -> log.append(sent(0, 6).at(7).after(5), soon()));
        assertThat(readAll(log)).hasSize(7);
    }

    @Test
    void aBatchThatMustStayWholeIsRefusedWhenItsFirstMessagesAreStored() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 3).at(MessageBatch.ONLY_WHOLE), soon());
        assertThatThrownBy(() -> log.append(sent(1, 7).at(MessageBatch.ONLY_WHOLE), soon()))
                .isInstanceOfSatisfying(KeptlogException.class, e -> assertThat(e.details())
                        .containsEntry("expected_sequence", BigInteger.valueOf(3)));
        assertThat(log.append(sent(1, 7).first(2), soon()).duplicate()).isTrue();
        assertThat(readAll(log)).isEqualTo(expected(0, 3));
    }

    @Test
    void aGapIsRefusedAndChangesNothing() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 3), soon());
        assertThatThrownBy(() -> log.append(sent(4, 1), soon())).isInstanceOfSatisfying(KeptlogException.class, e -> {
            assertThat(e.code()).isEqualTo(ErrorCode.SEQUENCE_GAP);
            assertThat(e.details()).containsEntry("expected_sequence", BigInteger.valueOf(3));
        });
        assertThat(log.status().endOffset()).isEqualTo(3);
        assertThat(log.append(sent(3, 1), soon()).baseOffset()).isEqualTo(3);
    }

    @Test
    void anEpochThatIsOverIsRefused() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 3), soon());
        MessageBatch newer = TestBatches.batch(numbered(0, 1)).by(new ProducerStamp(7, 2, 40));
        assertThat(log.append(newer, soon()).baseOffset()).isEqualTo(3);
        refused(ErrorCode.PRODUCER_FENCED, () -> log.append(sent(3, 1), soon()));
        assertThat(log.status().endOffset()).isEqualTo(4);
    }

    @Test
    void producersAndPartitionsAreIndependent() {
        PartitionLog log = create(REPLICATED);
        PartitionLog other = create(REPLICATED);
        log.append(sent(0, 3), soon());
        assertThat(other.append(sent(0, 3), soon()).duplicate()).isFalse();
        MessageBatch another = TestBatches.batch(numbered(0, 3)).by(new ProducerStamp(8, 1, 0));
        assertThat(log.append(another, soon()).duplicate()).isFalse();
        assertThat(log.append(TestBatches.batch(numbered(0, 3)), soon()).duplicate())
                .isFalse();
        assertThat(readAll(log)).hasSize(9);
    }

    @Test
    void aDuplicateCanBeWaitedForLikeItsFirstLife() {
        PartitionLog log = create(PERSISTED);
        log.append(sent(0, 3), soon());
        Appended again = log.append(sent(0, 3), soon());
        log.syncTarget().awaitPersisted(again.endOffset(), soon());
        assertThat(log.syncTarget().persistedEnd()).isEqualTo(3);
    }

    /** Each producer's sender repeats at random, several at once: what is stored is each message once, in order. */
    @Test
    void retriesThatOverlapStoreEachMessageOnce() throws Exception {
        long seed = Seeds.of(getClass());
        System.out.println("retriesThatOverlapStoreEachMessageOnce seed " + seed);
        PartitionLog log = create(small(Durability.REPLICATED));
        int messages = 300;
        List<Future<?>> all = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            CountDownLatch go = new CountDownLatch(1);
            for (int w = 0; w < 4; w++) {
                Random random = new Random(seed + w);
                all.add(threads.submit(() -> {
                    go.await();
                    long next = 0;
                    while (next < messages) {
                        long from = Math.max(0, next - random.nextInt(5));
                        int count = (int) Math.min(messages - from, 1 + random.nextInt(8));
                        try {
                            log.append(sent(from, count), soon());
                            next = Math.max(next, from + count);
                        } catch (KeptlogException e) {
                            // Another sender of the same producer is behind; this one waits for nobody.
                            assertThat(e.code()).isEqualTo(ErrorCode.SEQUENCE_GAP);
                            next = ((BigInteger) e.details().get("expected_sequence")).longValueExact();
                        }
                    }
                    return null;
                }));
            }
            go.countDown();
            for (Future<?> one : all) {
                one.get(60, TimeUnit.SECONDS);
            }
        }
        assertThat(readAll(log)).isEqualTo(expected(0, messages));
    }
}
