// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;

/** Chooses the faults of a run. */
final class FaultOrder {
    private FaultOrder() {}

    /**
     * Runs those that {@code -Dchaos.faults} names, or the short version of the build. Otherwise it runs each fault once
     * in a random order, however long that takes, and goes on in the same way until the plan's time is up.
     */
    static void run(
            ChaosPlan plan,
            Random random,
            Map<String, Runnable> faults,
            Runnable shortVersion,
            BooleanSupplier allIsWell) {
        String chosen = System.getProperty("chaos.faults", "");
        if (!chosen.isEmpty()) {
            List<String> names = List.of(chosen.split(",", -1));
            assertThat(faults.keySet()).containsAll(names);
            names.forEach(name -> faults.get(name).run());
        } else if (plan.runsInTheBuild()) {
            shortVersion.run();
        } else {
            var end = Deadline.in(Duration.ofSeconds(plan.seconds()));
            var order = new ArrayList<>(faults.values());
            for (int done = 0; (done < order.size() || !end.passed()) && allIsWell.getAsBoolean(); done++) {
                if (done % order.size() == 0) {
                    Collections.shuffle(order, random);
                }
                order.get(done % order.size()).run();
            }
        }
    }
}
