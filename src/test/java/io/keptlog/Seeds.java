// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import com.google.common.primitives.Bytes;
import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/** Runs a property with the same few seeds each time, or as a fuzzer with new ones for {@code -Dkeptlog.fuzz.seconds}. {@code -Dkeptlog.seed} repeats one. */
public final class Seeds {
    private Seeds() {}

    public static void check(int cases, Consumer<Random> property) {
        Long one = Long.getLong("keptlog.seed");
        if (one != null) {
            run(one, property);
            return;
        }
        for (int seed = 0; seed < cases; seed++) {
            run(seed * 0x9E37_79B9_7F4A_7C15L, property);
        }
        var end = Deadline.in(Duration.ofSeconds(Integer.getInteger("keptlog.fuzz.seconds", 0)));
        while (!end.passed()) {
            run(ThreadLocalRandom.current().nextLong(), property);
        }
    }

    private static void run(long seed, Consumer<Random> property) {
        try {
            property.accept(new Random(seed));
        } catch (RuntimeException | AssertionError e) {
            throw new AssertionError("failed with -Dkeptlog.seed=" + seed + ": " + e.getMessage(), e);
        }
    }

    /** The bytes with one of them changed, added or removed, or cut off. */
    public static byte[] mutated(byte[] bytes, byte[] alphabet, Random random) {
        int at = random.nextInt(bytes.length + 1);
        byte[] head = Arrays.copyOf(bytes, at);
        byte[] other = {alphabet[random.nextInt(alphabet.length)]};
        byte[] afterNext = Arrays.copyOfRange(bytes, Math.min(bytes.length, at + 1), bytes.length);
        return switch (random.nextInt(4)) {
            case 0 -> Bytes.concat(head, other, afterNext);
            case 1 -> Bytes.concat(head, other, Arrays.copyOfRange(bytes, at, bytes.length));
            case 2 -> Bytes.concat(head, afterNext);
            default -> head;
        };
    }
}
