// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Divides the open files that the process may have between connections and partitions, so that neither can take what the other needs.
 *
 * @param max the limit of the process; the JVM raises its soft limit to the hard one
 */
public record OpenFileLimit(long max) {
    private static final Logger LOG = LoggerFactory.getLogger(OpenFileLimit.class);

    /** For the JVM, the journals, and files that are open for a moment. */
    private static final int RESERVED = 128;
    /** A limit below this is reported whatever the heap. */
    private static final int LOW = 4096;

    private static final int INDEX_FILES_MAX = 2_000;

    private static final String ADVICE =
            "Raise it to 65536 or more: ulimit -n, LimitNOFILE in systemd, --ulimit nofile in Docker";

    public static OpenFileLimit ofProcess() {
        long max = ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                ? unix.getMaxFileDescriptorCount()
                : -1;
        return new OpenFileLimit(max > 0 ? max : Long.MAX_VALUE);
    }

    /** Half of what is not reserved, and no more than a server takes by default. */
    public int connections() {
        return Math.clamp((max - RESERVED) / 2, 1, KeptlogProperties.CONNECTIONS_MAX);
    }

    /** The rest. A partition on one node keeps its active segment open. */
    public int partitions() {
        return Math.clamp(max - RESERVED - connections(), 1, Integer.MAX_VALUE);
    }

    /**
     * How many index files a node's bookie may keep open for writing, and how many for reading. Together they take at most
     * half of the files of {@link #partitions}, which leaves the other half for the connections within the cluster.
     */
    public int indexFiles() {
        return Math.clamp(partitions() / 4, 1, INDEX_FILES_MAX);
    }

    /** @param allowed the connections that the server takes */
    public void checkConnections(int allowed) {
        if (allowed > (max - RESERVED) / 2) {
            LOG.warn(
                    "The limit of open files is too low for server.tomcat.max-connections, so idle connections can make reads and writes fail"
                            + " with 503: open_files_max={} connections_max={}. {}",
                    max,
                    allowed,
                    ADVICE);
        } else if (max < LOW || (allowed == connections() && allowed < KeptlogProperties.CONNECTIONS_MAX)) {
            LOG.warn("The limit of open files is low: open_files_max={} connections_max={}. {}", max, allowed, ADVICE);
        }
    }

    public void checkPartitions(int stored) {
        if (stored > partitions()) {
            LOG.warn(
                    "The limit of open files is too low for the partitions, so no more can be created: open_files_max={} partitions={}"
                            + " partitions_max={}. {}",
                    max,
                    stored,
                    partitions(),
                    ADVICE);
        }
    }
}
