// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import java.nio.charset.StandardCharsets;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * How much ZooKeeper can take at once. Servers don't tell their {@code jute.maxbuffer}, so this is the broker's own, which must not be larger.
 *
 * @param chroot what the servers put before every path of this client
 */
public record ZooKeeperLimits(int maxBufferBytes, String chroot) {
    static final ZooKeeperLimits DEFAULT = new ZooKeeperLimits(ZKClientConfig.CLIENT_MAX_PACKET_LENGTH_DEFAULT, "");
    private static final int SPARE_MIN_BYTES = 512;
    private static final int SPARE_PART = 25;

    /** The largest value, with room to spare for its path and for a few changes that are under way. */
    public int valueMaxBytes() {
        return maxBufferBytes - Math.max(SPARE_MIN_BYTES, maxBufferBytes / SPARE_PART);
    }

    /**
     * The limit for the {@link #pathBytes} of all ephemeral nodes of a session. Its end is one transaction that lists them. Servers write a transaction of any
     * size, but cannot read one above twice {@code jute.maxbuffer}, neither from the leader nor from their own log (ZOOKEEPER-4306).
     */
    public long ephemeralPathsMaxBytes() {
        return 2L * valueMaxBytes();
    }

    /** The size of a path in a transaction. */
    public int pathBytes(String path) {
        return Integer.BYTES + (chroot + path).getBytes(StandardCharsets.UTF_8).length;
    }
}
