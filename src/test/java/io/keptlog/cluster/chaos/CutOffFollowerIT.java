// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.domain.QuorumPolicy;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads of a broker whose ZooKeeper server is cut off from the others. */
@Tag("release")
class CutOffFollowerIT {
    @TempDir
    Path directory;

    @Test
    void aBrokerOnACutOffZooKeeperServerReturnsNothingStale() {
        assumeTrue(Network.hasNamespaces(), "needs network namespaces");
        var plan = ChaosPlan.ofParts(0, 25, new QuorumPolicy(2, 2, 2), 3, 2, true, directory);
        ChaosProcess.run(CutOffFollowerRun.class, plan, Duration.ofMinutes(5));
    }
}
