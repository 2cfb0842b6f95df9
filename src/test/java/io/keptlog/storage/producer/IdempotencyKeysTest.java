// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.storage.frame.FrameHeader;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IdempotencyKeysTest {
    private static final int WINDOW_SECONDS = 100;
    private static final long START_MILLIS = 1_800_000_000_000L;
    private static final InstantSource NEVER_BEHIND = InstantSource.fixed(Instant.ofEpochMilli(2 * START_MILLIS));

    private final Map<Long, byte[]> saved = new HashMap<>();
    private int saves;
    private final KeyBlockStore<RuntimeException> store = new KeyBlockStore<>() {
        @Override
        public long save(long firstOffset, byte[] block) {
            saves++;
            saved.put(firstOffset, block);
            return firstOffset;
        }

        @Override
        public byte[] load(long id) {
            return saved.get(id);
        }
    };

    /** Pairs of keys differ only in their low bits. */
    private static IdempotencyKey key(long number) {
        return new IdempotencyKey(number / 2 * 0x9E37_79B9_7F4A_7C15L, (int) number, 7, WINDOW_SECONDS);
    }

    private static void add(IdempotencyKeys keys, long number, long offset, long millis) {
        add(keys, key(number), offset, millis);
    }

    private static void add(IdempotencyKeys keys, IdempotencyKey key, long offset, long millis) {
        keys.applied(
                key,
                new FrameHeader(
                        44,
                        0,
                        offset,
                        (START_MILLIS + millis) * 1_000,
                        1,
                        1,
                        1,
                        0,
                        0,
                        null,
                        false,
                        key,
                        StoredCompression.NONE,
                        null));
    }

    /** The offset of the key's batch, or −1. */
    private static long find(IdempotencyKeys keys, long number, long millis) {
        return keys.decide(key(number), false, (START_MILLIS + millis) * 1_000).baseOffset();
    }

    private static IdempotencyKeys opened(KeyMemory memory) {
        var keys = new IdempotencyKeys(memory);
        keys.open();
        return keys;
    }

    private byte[] encode(IdempotencyKeys keys) {
        return new ProducerSnapshot(List.of(), keys.snapshot()).encode(store);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void exactlyTheKeysWithinTheWindowAreFoundAlsoAfterSnapshots(long seed) {
        var random = new Random(seed);
        var memory = new KeyMemory(Long.MAX_VALUE, NEVER_BEHIND);
        IdempotencyKeys keys = opened(memory);
        Map<Long, long[]> offsetAndTime = new HashMap<>();
        long now = 0;
        int pace = 1;
        for (long offset = 0; offset < 100_000; offset++) {
            if (random.nextInt(5_000) == 0) {
                pace = 1 << random.nextInt(18);
                keys.close();
                keys = new IdempotencyKeys(
                        memory, ProducerSnapshot.decode(encode(keys), store).keys());
                keys.open();
            }
            now += random.nextInt(pace + 1);
            long number = random.nextInt(30_000);
            long[] known = offsetAndTime.get(number);
            long expected = known != null && now - known[1] <= WINDOW_SECONDS * 1_000L ? known[0] : -1;
            assertThat(find(keys, number, now)).isEqualTo(expected);
            if (expected < 0) {
                add(keys, number, offset, now);
                offsetAndTime.put(number, new long[] {offset, now});
            }
        }
        assertThat(keys.reachMillis(START_MILLIS + now)).isEqualTo(WINDOW_SECONDS * 1_000L);
        keys.close();
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void aMillionKeysFitInto64MegabytesAndEachFullBlockIsSavedOnce() {
        var memory = new KeyMemory(64_000_000, NEVER_BEHIND);
        IdempotencyKeys keys = opened(memory);
        for (int i = 0; i < 1_000_000; i++) {
            add(keys, i, i, 0);
        }
        assertThat(memory.keys()).isEqualTo(1_000_000);
        assertThat(encode(keys)).isEqualTo(encode(keys));
        assertThat(saves).isEqualTo(1_000_000 / KeyBlock.KEYS_MAX);

        byte[] snapshot = encode(keys);
        saved.get(0L)[17] ^= 1;
        assertThat(ProducerSnapshot.decode(snapshot, store)).isNull();
        saved.remove(0L);
        assertThat(ProducerSnapshot.decode(snapshot, store)).isNull();
    }

    @Test
    void aBusyPartitionShortensOnlyItsOwnWindowAndSaysHowFarItReaches() {
        var memory = new KeyMemory(1 << 20, NEVER_BEHIND);
        IdempotencyKeys quiet = opened(memory);
        IdempotencyKeys busy = opened(memory);
        add(quiet, 0, 0, 0);
        for (int i = 0; i < 50_000; i++) {
            add(busy, i, i, i);
            assertThat(memory.bytes()).isLessThanOrEqualTo(1 << 20);
        }
        long reach = memory.shortestReachMillis(START_MILLIS + 50_000).orElseThrow();
        assertThat(reach).isBetween(10_000L, 20_000L);
        assertThat(find(busy, 50_001 - reach, 50_000)).isEqualTo(50_001 - reach);
        assertThat(find(busy, 50_000 - reach, 50_000)).isEqualTo(-1);
        assertThat(memory.droppedKeys()).isEqualTo(50_001 - reach);
        assertThat(find(quiet, 0, 50_000)).isZero();
        var restored = new IdempotencyKeys(
                memory, ProducerSnapshot.decode(encode(busy), store).keys());
        assertThat(restored.reachMillis(START_MILLIS + 50_000)).isEqualTo(reach);
    }

    @Test
    void aPartitionThatWasOnlyLookedIntoDoesNotShortenTheReach() {
        var memory = new KeyMemory(1 << 20, NEVER_BEHIND);
        add(opened(memory), 0, 0, 0);
        var _ = opened(memory).decide(key(1), true, START_MILLIS * 1_000);
        assertThat(memory.shortestReachMillis(START_MILLIS)).hasValue(WINDOW_SECONDS * 1_000L);
    }

    @Test
    void aPartitionThatIsDatedInTheFutureDoesNotExpireTheKeysOfOthers() {
        var memory = new KeyMemory(1 << 20, InstantSource.fixed(Instant.ofEpochMilli(START_MILLIS)));
        IdempotencyKeys quiet = opened(memory);
        add(quiet, 0, 0, 0);
        fill(opened(memory), 7_200_000);
        assertThat(memory.droppedKeys()).isPositive();
        assertThat(find(quiet, 0, 0)).isZero();
    }

    @Test
    void theReachAdmitsKeysThatExpiredWhileTheClockWasAhead() {
        var memory = new KeyMemory(1 << 20, NEVER_BEHIND);
        IdempotencyKeys quiet = opened(memory);
        add(quiet, 0, 0, 0);
        fill(opened(memory), 7_200_000);
        assertThat(find(quiet, 0, 5_000)).isEqualTo(-1);
        assertThat(quiet.reachMillis(START_MILLIS + 5_000)).isEqualTo(5_000);
    }

    private static void fill(IdempotencyKeys keys, long millis) {
        for (int i = 0; i < 50_000; i++) {
            add(keys, i, i, millis);
        }
    }

    @Test
    void expiredKeysOfAnIdlePartitionMakeRoomFirst() {
        var memory = new KeyMemory(1 << 20, NEVER_BEHIND);
        for (int round = 0; round < 3; round++) {
            IdempotencyKeys keys = opened(memory);
            for (int i = 0; i < 12_000; i++) {
                add(keys, i, i, round * 200_000L);
            }
        }
        assertThat(memory.droppedKeys()).isZero();
    }

    @Test
    void keysWithAShorterWindowLetTheOthersHaveTheirsAndThenFreeTheMemory() {
        var memory = new KeyMemory(Long.MAX_VALUE, NEVER_BEHIND);
        IdempotencyKeys keys = opened(memory);
        add(keys, 0, 0, 0);
        for (long millis = 1; millis <= 3_000L * WINDOW_SECONDS; millis += 5) {
            add(keys, new IdempotencyKey(millis, 1, 7, 1), millis, millis);
            if (millis == 10_001) {
                keys = new IdempotencyKeys(
                        memory, ProducerSnapshot.decode(encode(keys), store).keys());
            }
            if (millis <= 1_000L * WINDOW_SECONDS) {
                assertThat(find(keys, 0, millis)).isZero();
            }
        }
        assertThat(keys.size()).isLessThanOrEqualTo(2L * KeyBlock.KEYS_MAX);
    }
}
