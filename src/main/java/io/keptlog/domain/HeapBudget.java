// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/**
 * Divides the heap between everything that clients can make the server hold, so that all limits can be reached at once without an OutOfMemoryError.
 * No other part of the server asks how large the heap is. The table in docs/reference/server.md shows the result.
 *
 * @param broker whether the server is a broker of a cluster
 */
public record HeapBudget(long heapBytes, boolean broker) {
    /** What an idle server keeps alive. */
    private static final long SERVER_BYTES = 32 << 20;
    /** This part of the heap stays free for the garbage collector and for what has no share. */
    private static final int FREE_PART = 10;
    /** Enough for the most connections that a server takes by default. */
    private static final long CONNECTIONS_BYTES = 256 << 20;
    /** Connections keep this part of a very large heap, because those with TLS need more. */
    private static final int CONNECTIONS_PART = 5;

    private static final int STORAGE_ROLES_PART = 5;
    private static final long STORAGE_ROLES_MAX_BYTES = 1L << 30;
    /** The heap that one ledger and its znode take in a node's broker, bookie and ZooKeeper together. */
    private static final int LEDGER_BYTES = 1_400;

    private static final long DIRECT_MIN_BYTES = 256L << 20;

    private static volatile long reservedBytes;

    /** The uses of the heap, each with its percentage of what the server itself leaves. Both columns add up to 100. */
    public enum Share {
        /** Open connections, with their requests and their waiting clients. */
        CONNECTIONS(47, 22),
        /** Request bodies that are being processed, and replies that their clients have not read yet. */
        BODIES(13, 14),
        /** Arrays that are kept for later requests. */
        POOLED_ARRAYS(1, 2),
        /** The state of all groups that claim. */
        CLAIMS(26, 14),
        /** The indexes of carry logs. */
        CARRY_INDEXES(1, 1),
        IDEMPOTENCY_KEYS(6, 6),
        /** The consumer offsets of a single node. */
        OFFSETS(2, 0),
        /** Messages that were inflated, or fetched from another machine, and that their readers have not taken yet. */
        UNREAD_MESSAGES(3, 6),
        /** The cache of inflated blocks. */
        INFLATED_BLOCKS(1, 1),
        /** The frames of a broker's partitions that were last written or read. */
        RECENT_FRAMES(0, 6),
        /** Entries that arrive from bookies. */
        ARRIVING_ENTRIES(0, 6),
        /** Entries that bookies have not confirmed yet. */
        PENDING_ENTRIES(0, 12),
        /** The partitions that a broker owns. Nothing enforces this share. */
        PARTITIONS(0, 10);

        private final int nodePercent;
        private final int brokerPercent;

        Share(int nodePercent, int brokerPercent) {
            this.nodePercent = nodePercent;
            this.brokerPercent = brokerPercent;
        }
    }

    /** The part of the heap for a node's ZooKeeper server and bookie. */
    public static long storageRolesBytes() {
        return Math.min(Runtime.getRuntime().maxMemory() / STORAGE_ROLES_PART, STORAGE_ROLES_MAX_BYTES);
    }

    /** The znodes that fit into ZooKeeper's half of the storage roles' part. It has no upper bound, and nothing enforces it. */
    public static long znodesOfNode() {
        return Runtime.getRuntime().maxMemory() / STORAGE_ROLES_PART / 2 / LEDGER_BYTES;
    }

    /** The limit on Netty's direct memory in a node, which comes on top of the heap. */
    public static long directBytesOfNode() {
        return Math.max(DIRECT_MIN_BYTES, Runtime.getRuntime().maxMemory() / 2);
    }

    /** Takes {@link #storageRolesBytes} away from all budgets. Call this before the first one is made. */
    public static void reserveForStorageRoles() {
        reservedBytes = storageRolesBytes();
    }

    public static HeapBudget ofProcess(boolean broker) {
        return new HeapBudget(Runtime.getRuntime().maxMemory() - reservedBytes, broker);
    }

    /** Also for the shares that are the same on a broker. */
    public static HeapBudget ofNode() {
        return ofProcess(false);
    }

    /** In a large heap, bodies get what the connections do not need. */
    public long bytes(Share share) {
        long surplus =
                Math.max(0, byPercent(Share.CONNECTIONS) - Math.max(CONNECTIONS_BYTES, heapBytes / CONNECTIONS_PART));
        return switch (share) {
            case CONNECTIONS -> byPercent(share) - surplus;
            case BODIES -> byPercent(share) + surplus;
            default -> byPercent(share);
        };
    }

    private long byPercent(Share share) {
        // The commands that read files can have less heap than a server needs.
        long shared = Math.max(heapBytes / 4, heapBytes - heapBytes / FREE_PART - SERVER_BYTES);
        return shared / 100 * (broker ? share.brokerPercent : share.nodePercent);
    }
}
