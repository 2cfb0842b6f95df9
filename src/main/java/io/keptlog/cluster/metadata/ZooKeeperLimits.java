// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import java.nio.charset.StandardCharsets;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * The sizes that ZooKeeper accepts. Servers do not reveal their {@code jute.maxbuffer}, so the limits come from the
 * broker's own setting, which must not be larger than theirs.
 *
 * @param chroot the prefix that is added to every path of this client
 */
public record ZooKeeperLimits(int maxBufferBytes, String chroot) {
    static final ZooKeeperLimits DEFAULT = new ZooKeeperLimits(ZKClientConfig.CLIENT_MAX_PACKET_LENGTH_DEFAULT, "");
    private static final int SPARE_MIN_BYTES = 512;
    private static final int SPARE_PART = 25;

    /**
     * Returns the size of the largest value that is safe to write. It leaves room for the value's path, and for a few
     * changes that are under way.
     */
    public int valueMaxBytes() {
        return maxBufferBytes - Math.max(SPARE_MIN_BYTES, maxBufferBytes / SPARE_PART);
    }

    /**
     * Returns the limit for the sum of {@link #pathBytes} over all ephemeral nodes of a session. When a session ends,
     * ZooKeeper writes one transaction that lists them all. Servers write a transaction of any size, but cannot read
     * one above twice {@code jute.maxbuffer}, either from the leader or from their own log (ZOOKEEPER-4306).
     */
    public long ephemeralPathsMaxBytes() {
        return 2L * valueMaxBytes();
    }

    /** The size of a path in a transaction. */
    public int pathBytes(String path) {
        return Integer.BYTES + (chroot + path).getBytes(StandardCharsets.UTF_8).length;
    }
}
