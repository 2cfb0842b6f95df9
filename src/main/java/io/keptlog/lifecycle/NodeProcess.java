// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.cluster.node.Node;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Shutdown;
import io.keptlog.process.LibraryExit;
import io.keptlog.process.ProcessLog;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Prepares the process of a node, and ends it when one of its roles has failed or its stop takes too long. */
public final class NodeProcess {
    private static final Logger LOG = LoggerFactory.getLogger(NodeProcess.class);
    private static final int EXIT_CODE_FAILED = 1;
    private static final int EXIT_CODE_SIGTERM = 143;
    private static final Duration STOP_MAX = Duration.ofSeconds(13);

    private NodeProcess() {}

    /** Call this before any bean exists. */
    public static void prepare() {
        HeapBudget.reserveForStorageRoles();
        Node.prepareProcess();
        LibraryExit.watch(NodeProcess::end);
    }

    /** Call this when the stop begins. */
    public static void limitStop() {
        if (Shutdown.hasBegun()) {
            new PeriodicTask("node-stop-limit", STOP_MAX, NodeProcess::endStop).start(STOP_MAX);
        }
    }

    /** The timeouts of the steps add up when all nodes stop at once. */
    private static void endStop() {
        LOG.warn(
                "This node exits without finishing its stop. The bookies have all acknowledged writes, but an archive may lack the newest ones.");
        ProcessLog.halt(EXIT_CODE_SIGTERM);
    }

    /** A graceful stop would need the role that has failed. */
    public static void end(String reason) {
        LOG.error("This node exits, and the others take over. {}", reason);
        ProcessLog.halt(EXIT_CODE_FAILED);
    }
}
