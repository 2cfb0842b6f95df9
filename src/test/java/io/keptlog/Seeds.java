// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Bytes;
import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Gives tests their seeds. Every seed that is not written in a test is derived from the environment variable
 * {@code TEST_SEED}, a decimal long that is 0 by default. The same value gives a test the same seed again, whichever
 * other tests run and in whatever order.
 */
public final class Seeds {
    private static final String VARIABLE = "TEST_SEED";
    private static final long BASE = parse(System.getenv(VARIABLE));

    private Seeds() {}

    /** Returns the seed of a test class. Different details, such as a repetition's number, give it further seeds. */
    public static long of(Class<?> test, Object... details) {
        return derive(BASE, test.getName() + Arrays.toString(details));
    }

    /** Returns a new generator with the seed {@link #of} this class. Threads may share it. */
    public static Random random(Class<?> test) {
        return new Random(of(test));
    }

    /** Returns as many consecutive seeds as this property says. They begin at {@code -Dkeptlog.first.seed}, or at 0. */
    public static IntStream range(String countProperty, int usualCount) {
        int first = Integer.getInteger("keptlog.first.seed", 0);
        return IntStream.range(first, Math.addExact(first, Integer.getInteger(countProperty, usualCount)));
    }

    /** Returns the assignment, in the syntax of a shell, that repeats the seeds of this run. */
    public static String assignment() {
        return VARIABLE + "=" + BASE;
    }

    static long derive(long base, String name) {
        return Hashing.sha256().hashString(base + " " + name, UTF_8).asLong();
    }

    static long parse(@Nullable String value) {
        try {
            return value == null || value.isEmpty() ? 0 : Long.parseLong(value);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(VARIABLE + " must be a decimal long, but is " + value + ".", e);
        }
    }

    /**
     * Runs a property with the same few seeds each time, and then with derived ones for {@code -Dkeptlog.fuzz.seconds}.
     * {@code -Dkeptlog.seed} repeats one case.
     */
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
        Random seeds = random(property.getClass().getNestHost());
        while (!end.passed()) {
            run(seeds.nextLong(), property);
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
