// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.message.TimedIds;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Parses message ids in ASCII: a decimal number up to 2^128 − 1, 32 hex digits, or a UUID. Text that consists only of digits is decimal. The
 * object holds the id that was read last. Not thread-safe.
 */
public final class MessageIds {
    private static final int DECIMAL_MAX_DIGITS = 39;
    /** This many decimal digits always fit into an unsigned 64-bit number. */
    private static final int LONG_SAFE_DIGITS = 19;

    private static final int HEX_DIGITS = 32;
    private static final int UUID_CHARS = 36;

    private long high;
    private long low;

    /** Null if the text has none of the three forms. */
    public static @Nullable UUID parse(String text) {
        var id = new MessageIds();
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return id.readText(bytes, 0, bytes.length) ? new UUID(id.high, id.low) : null;
    }

    public long high() {
        return high;
    }

    public long low() {
        return low;
    }

    public boolean isZero() {
        return (high | low) == 0;
    }

    public void set(long newHigh, long newLow) {
        high = newHigh;
        low = newLow;
    }

    /** @return false if the text has none of the three forms */
    public boolean readText(byte[] text, int base, int end) {
        return readDecimal(text, base, end)
                || (end - base == HEX_DIGITS && readHex(text, base, end))
                || (end - base == UUID_CHARS && dashesAreRight(text, base) && readHex(text, base, end));
    }

    /** @return false if the text is not a decimal number below 2^128 */
    public boolean readDecimal(byte[] text, int base, int end) {
        int digits = end - base;
        if (digits < 1 || digits > DECIMAL_MAX_DIGITS) {
            return false;
        }
        long h = 0;
        long l = 0;
        for (int p = base; p < end; p++) {
            int digit = text[p] - '0';
            if (digit < 0 || digit > 9) {
                return false;
            }
            if (p - base < LONG_SAFE_DIGITS) {
                l = l * 10 + digit;
                continue;
            }
            long carry = Math.unsignedMultiplyHigh(l, 10);
            long lower = l * 10 + digit;
            if (Long.compareUnsigned(lower, digit) < 0) {
                carry++;
            }
            if (Math.unsignedMultiplyHigh(h, 10) != 0) {
                return false;
            }
            long higher = h * 10 + carry;
            if (Long.compareUnsigned(higher, carry) < 0) {
                return false;
            }
            h = higher;
            l = lower;
        }
        set(h, l);
        return true;
    }

    private static boolean dashesAreRight(byte[] text, int base) {
        return text[base + 8] == '-' && text[base + 13] == '-' && text[base + 18] == '-' && text[base + 23] == '-';
    }

    /** Reads 32 hex digits, with or without the dashes of a UUID. */
    private boolean readHex(byte[] text, int base, int end) {
        boolean dashes = end - base == UUID_CHARS;
        long h = 0;
        long l = 0;
        int digits = 0;
        for (int p = base; p < end; p++) {
            int at = p - base;
            if (dashes && (at == 8 || at == 13 || at == 18 || at == 23)) {
                continue;
            }
            int digit = text[p] < 0 ? -1 : Character.digit(text[p], 16);
            if (digit < 0) {
                return false;
            }
            if (digits++ < HEX_DIGITS / 2) {
                h = h << 4 | digit;
            } else {
                l = l << 4 | digit;
            }
        }
        set(h, l);
        return true;
    }

    /**
     * Generates {@link TimedIds} for messages without an id. The 74 bits beside the time are a shared counter, mixed with 128 random bits of this process.
     * So ids collide as rarely as random numbers do, but they can be guessed. Thread-safe; never blocks.
     */
    public static final class RandomIds {
        private static final long STEP_LOW = 0x9E37_79B9_7F4A_7C15L;
        private static final long STEP_HIGH = 0xD1B5_4A32_D192_ED03L;

        private final long keyHigh;
        private final long keyLow;
        private final AtomicLong counter = new AtomicLong();

        public RandomIds() {
            var random = new SecureRandom();
            this(random.nextLong(), random.nextLong());
        }

        RandomIds(long keyHigh, long keyLow) {
            this.keyHigh = keyHigh;
            this.keyLow = keyLow;
        }

        /** Sets the next id, which is never 0. */
        public void next(MessageIds into) {
            long n = counter.getAndIncrement();
            into.set(
                    TimedIds.high(System.currentTimeMillis(), mix(keyHigh + n * STEP_HIGH)),
                    TimedIds.low(mix(keyLow + n * STEP_LOW)));
        }

        /** Stafford's variant 13 of the MurmurHash3 finalizer; a bijection. */
        private static long mix(long value) {
            long z = (value ^ (value >>> 30)) * 0xBF58_476D_1CE4_E5B9L;
            z = (z ^ (z >>> 27)) * 0x94D0_49BB_1331_11EBL;
            return z ^ (z >>> 31);
        }
    }
}
