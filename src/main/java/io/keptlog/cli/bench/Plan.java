// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import java.util.Locale;

/**
 * Settings that must be equal before two results can be compared.
 *
 * @param ack {@code replicated} waits for the durability of the topic, {@code none} does not wait
 * @param batch messages per request
 * @param payloadBytes size of each message
 * @param rate requests per second over all connections; 0 = each connection sends its next request after the response
 */
public record Plan(
        Workload workload,
        String durability,
        String ack,
        int connections,
        int batch,
        int payloadBytes,
        int partitions,
        double rate) {
    private static final int CONNECTIONS_MAX = 10_000;
    private static final int BATCH_MAX = 100_000;
    private static final int PAYLOAD_MAX_BYTES = 64_000_000;
    private static final int PARTITIONS_MAX = 1_000;

    /**
     * @throws IllegalArgumentException with a message for the user
     */
    public Plan {
        between("--connections", connections, CONNECTIONS_MAX);
        between("--batch", batch, BATCH_MAX);
        between("--size", payloadBytes, PAYLOAD_MAX_BYTES);
        between("--partitions", partitions, PARTITIONS_MAX);
        // A line of a file of results may lack them.
        if (workload == null || durability == null || ack == null) {
            throw new IllegalArgumentException("workload, durability or ack is missing");
        }
        ack = ack.toLowerCase(Locale.ROOT);
        durability = durability.toLowerCase(Locale.ROOT);
        if (!ack.equals("replicated") && !ack.equals("none")) {
            throw new IllegalArgumentException("--ack must be replicated or none");
        }
        if (!durability.equals("replicated") && !durability.equals("persisted")) {
            throw new IllegalArgumentException(
                    "--durability must be replicated, persisted, or both separated by a comma");
        }
        if (!(rate >= 0) || rate > 1e9) {
            throw new IllegalArgumentException("--rate must be between 0 and 1000000000");
        }
        if (workload == Workload.END_TO_END && payloadBytes < Message.STAMP_BYTES) {
            throw new IllegalArgumentException("--size must be at least " + Message.STAMP_BYTES
                    + " for end-to-end, because each message contains its send time");
        }
    }

    private static void between(String option, int value, int max) {
        if (value < 1 || value > max) {
            throw new IllegalArgumentException(option + " must be between 1 and " + max);
        }
    }
}
