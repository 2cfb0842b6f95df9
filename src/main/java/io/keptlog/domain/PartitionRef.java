// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** The ids of a partition, its topic and its stream. The server assigns them, starting with 0. */
public record PartitionRef(int streamId, int topicId, int partitionId) {
    /** Added to a partition's id for that of its carry log. It is stored, and above any id that a request can reach. */
    private static final int CARRY_LOGS_FROM = 1_000_000;

    public PartitionRef {
        if (streamId < 0 || topicId < 0 || partitionId < 0) {
            throw new IllegalArgumentException(
                    "ids must not be negative: " + streamId + "/" + topicId + "/" + partitionId);
        }
    }

    /** The hidden partition that has the messages of waiting jobs after retention has deleted them from this one. */
    public PartitionRef carryLog() {
        return new PartitionRef(streamId, topicId, CARRY_LOGS_FROM + partitionId);
    }

    public boolean isCarryLog() {
        return partitionId >= CARRY_LOGS_FROM;
    }

    /** The id of the partition itself, or of the one that a carry log belongs to. */
    public int visibleId() {
        return isCarryLog() ? partitionId - CARRY_LOGS_FROM : partitionId;
    }

    @Override
    public String toString() {
        return streamId + "/" + topicId + "/" + partitionId;
    }
}
