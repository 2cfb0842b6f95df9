// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ConsumerKey;
import java.util.stream.Stream;

/** Keys for tests that change a topic between one partition and two. */
public final class MovingKeys {
    /** It is in partition 0 with either number. */
    public static final String STAYS = inPartition(0, 2);

    /** It is in partition 1 if there are two. */
    public static final String MOVES = inPartition(1, 2);

    private MovingKeys() {}

    public static int partitionOf(String key, int partitions) {
        return Integer.remainderUnsigned(ConsumerKey.hash(key.getBytes(UTF_8)), partitions);
    }

    private static String inPartition(int partition, int partitions) {
        return Stream.iterate(0, number -> number + 1)
                .map(number -> "k" + number)
                .filter(key -> partitionOf(key, partitions) == partition)
                .findFirst()
                .orElseThrow();
    }
}
