// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/**
 * What a seed turns on. A history with few features goes deeper into each of them than one in which all get in each other's way.
 *
 * @param simulated false if time really passes, and there is no machine to disturb
 * @param random false if no feature is turned on by chance
 */
record Swarm(long seed, boolean simulated, boolean random) {
    /** For a history that is written out. */
    static final Swarm NOTHING = new Swarm(1, true, false);

    /** No lease, delay or back-off is longer. */
    static final int LONGEST_SECONDS = 2 * 86_400;

    private static final List<String> ALWAYS =
            List.of(System.getProperty("model.with", "").split(","));

    Swarm(long seed, boolean simulated) {
        this(seed, simulated, true);
    }

    record Step(int number, Operation operation, long seed) {}

    boolean has(String feature) {
        return has(feature, 2);
    }

    boolean has(String feature, int oneIn) {
        if (!random) {
            return oneIn == 1;
        }
        return !Rule.isOff(feature) && (ALWAYS.contains(feature.replace(' ', '-')) || below(feature, oneIn) == 0);
    }

    int below(String what, int bound) {
        return Math.floorMod(Dice.hash(seed, what), bound);
    }

    int seconds(Dice dice, int max) {
        return simulated
                ? Math.min(max, List.of(1, 20, 400, 900, 3_600, LONGEST_SECONDS).get(dice.below(6)))
                : 1;
    }

    List<Step> steps() {
        var weighted = new ArrayList<Operation>();
        for (Operation operation : Operation.values()) {
            if (has(operation.name(), operation.oneSeedIn) && (simulated || !operation.needsMachine())) {
                weighted.addAll(
                        Collections.nCopies(operation.weight * (1 + below("weight " + operation, 3)), operation));
            }
        }
        var operations = new ArrayList<Operation>();
        if (has("queues")) {
            operations.addAll(Collections.nCopies(has("one queue", 3) ? 1 : 2, Operation.CREATE_QUEUE));
        }
        if (operations.isEmpty() || has("topics", 4)) {
            operations.addAll(Collections.nCopies(1 + below("topic count", 2), Operation.CREATE_TOPIC));
            operations.addAll(Collections.nCopies(1 + below("group count", 2), Operation.CREATE_GROUP));
        }
        if (!simulated) {
            // A cluster gets only a few histories, and each must try a broker that was cut off.
            operations.addAll(List.of(Operation.REVOKE, Operation.CHANGE_UNHEARD, Operation.RENAME_TOPIC));
            // Each also takes a batch, jobs with names and a request with many jobs through a restart.
            operations.addAll(List.of(Operation.SEND_BATCH, Operation.SEND_NAMED, Operation.SEND_NAMED));
            operations.addAll(List.of(Operation.SEND_JOBS, Operation.RESTART));
        }
        var random = new SplittableRandom(seed);
        random.ints(10 + random.nextInt(simulated ? 70 : 30), 0, weighted.size())
                .mapToObj(weighted::get)
                .forEach(operations::add);
        return IntStream.range(0, operations.size())
                .mapToObj(i -> new Step(i, operations.get(i), random.nextLong()))
                .toList();
    }
}
