// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.junit.jupiter.api.Assertions.assertAll;

import io.keptlog.system.harness.UnpackedJar;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs with one policy for a short time, or as long as you like: {@code -Dchaos.policies=3/3/2,3/2/2,2/2/2 -Dchaos.seconds=600
 * [-Dchaos.seed=…]}. It cuts network connections only if this user can create network namespaces.
 */
@Tag("long")
class ChaosIT {
    private static final int SECONDS = Integer.getInteger("chaos.seconds", 30);
    private static final int BESIDES_SECONDS = 600;

    /** It stays if the test fails. */
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    static Stream<String> policies() {
        return Stream.of(System.getProperty("chaos.policies", "3/2/2").split(","));
    }

    @ParameterizedTest
    @MethodSource("policies")
    @Timeout(value = 3, unit = TimeUnit.HOURS)
    void nothingAcknowledgedIsLostChangedOrDoubledAndNoOffsetGoesBack(String policy) {
        boolean namespaces = Network.hasNamespaces();
        if (!namespaces) {
            System.out.println("no network namespaces for this user here: nothing is cut off");
        }
        int[] sizes = Stream.of(policy.split("/")).mapToInt(Integer::parseInt).toArray();
        var plan = new ChaosPlan(
                Long.getLong("chaos.seed", ThreadLocalRandom.current().nextLong(1_000_000)),
                SECONDS,
                sizes[0],
                sizes[1],
                sizes[2],
                Math.max(4, sizes[0] + 1),
                2,
                namespaces,
                directory,
                UnpackedJar.directory());
        assertAll(
                () -> ChaosProcess.run(ChaosRun.class, plan, Duration.ofSeconds(SECONDS + BESIDES_SECONDS)),
                () -> OutsideJudge.accepts(plan.history()));
    }
}
