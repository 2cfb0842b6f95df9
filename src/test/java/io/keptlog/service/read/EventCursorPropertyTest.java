// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.Refusal;
import io.keptlog.service.read.EventCursor.Position;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

class EventCursorPropertyTest {
    private static final byte[] ALPHABET = "AQgw09_-+/= %".getBytes(US_ASCII);

    private static EventCursor any(Random random) {
        boolean wholeTopic = random.nextBoolean();
        var positions = new TreeMap<Integer, Position>();
        for (int i = wholeTopic ? random.nextInt(1 << random.nextInt(10)) : 1; i > 0; i--) {
            positions.put(
                    random.nextInt(wholeTopic ? EventCursor.PARTITIONS_MAX : 10_000),
                    new Position(random.nextInt(), number(random) - 1, number(random)));
        }
        return new EventCursor(
                random.nextInt(),
                wholeTopic,
                wholeTopic ? random.nextInt(EventCursor.PARTITIONS_MAX) : 0,
                positions,
                random.nextBoolean() ? 0 : number(random));
    }

    private static long number(Random random) {
        return random.nextLong() >>> (1 + random.nextInt(63));
    }

    @Test
    void aCursorComesBackAsItWasAndNoChangedOneIsAccepted() {
        Seeds.check(2_000, random -> {
            EventCursor cursor = any(random);
            String text = cursor.encode();
            assertThat(text).matches("[A-Za-z0-9_-]+");
            assertThat(EventCursor.decode(text)).isEqualTo(cursor);
            String changed = new String(Seeds.mutated(text.getBytes(US_ASCII), ALPHABET, random), US_ASCII);
            if (!changed.equals(text)) {
                Refusal.expect(ErrorCode.INVALID_CURSOR, () -> EventCursor.decode(changed));
            }
        });
    }

    /** A cursor is not signed, so anybody can give any bytes the right checksum. */
    @Test
    void forgedBytesAreRefusedOrAreACursorWithinItsLimits() {
        Seeds.check(2_000, random -> {
            byte[] valid = Base64.getUrlDecoder().decode(any(random).encode());
            byte[] content = Seeds.mutated(
                    Arrays.copyOf(valid, valid.length - Integer.BYTES), new byte[] {0, 1, 127, -128, -1}, random);
            var crc = new CRC32C();
            crc.update(content);
            byte[] forged = ByteBuffer.allocate(content.length + Integer.BYTES)
                    .put(content)
                    .putInt((int) crc.getValue())
                    .array();
            try {
                EventCursor cursor = EventCursor.decode(
                        Base64.getUrlEncoder().withoutPadding().encodeToString(forged));
                assertThat(cursor.firstPartition()).isBetween(0, EventCursor.PARTITIONS_MAX - 1);
                assertThat(cursor.positions())
                        .hasSizeLessThanOrEqualTo(EventCursor.PARTITIONS_MAX)
                        .allSatisfy(
                                (id, at) -> assertThat(id >= 0 && at.offset() >= 0 && at.epoch() >= Position.NO_EPOCH)
                                        .isTrue());
            } catch (KeptlogException e) {
                assertThat(e.code()).isEqualTo(ErrorCode.INVALID_CURSOR);
            }
        });
    }

    @Test
    void theLongestCursorFitsIntoAHeader() {
        var positions = new TreeMap<Integer, Position>();
        IntStream.range(0, EventCursor.PARTITIONS_MAX)
                .forEach(id -> positions.put(id, new Position(-1, Long.MAX_VALUE - 1, Long.MAX_VALUE)));
        var longest = new EventCursor(-1, true, EventCursor.PARTITIONS_MAX - 1, positions, Long.MAX_VALUE);
        assertThat(longest.encode()).hasSizeLessThan(8_000);
        assertThat(EventCursor.decode(longest.encode())).isEqualTo(longest);
    }

    /** Clients keep cursors, so this text must always be read the same way. */
    @Test
    void theFirstVersionStaysReadable() {
        var cursor = new EventCursor(
                7, true, 1, new TreeMap<>(Map.of(0, new Position(-2, 3, 300), 2, new Position(5, -1, 0))));
        assertThat(EventCursor.decode("AQAAAAcCAP____4ErAIBAAAABQAAblmrRg")).isEqualTo(cursor);
    }
}
