// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** The ids of a partition, its topic and its stream. The server assigns them, starting with 0. */
public record PartitionRef(int streamId, int topicId, int partitionId) {
    /**
     * A hidden log has the id of its partition plus a multiple of this number, which is above any id that a request
     * can reach. These ids are stored.
     */
    private static final int HIDDEN_LOG_STEP = 1_000_000;

    private static final int RESULT_LOGS_FROM = 2 * HIDDEN_LOG_STEP;

    /** How many groups can have a result log in one partition. */
    public static final int RESULT_LOGS_MAX = 2_000;

    public PartitionRef {
        if (streamId < 0 || topicId < 0 || partitionId < 0) {
            throw new IllegalArgumentException(
                    "ids must not be negative: " + streamId + "/" + topicId + "/" + partitionId);
        }
    }

    /** The hidden partition that has the messages of waiting jobs after retention has deleted them from this one. */
    public PartitionRef carryLog() {
        return new PartitionRef(streamId, topicId, HIDDEN_LOG_STEP + partitionId);
    }

    /** The hidden partition that has the results of one group's jobs in this one. The number tells the groups' logs apart. */
    public PartitionRef resultLog(int number) {
        return new PartitionRef(streamId, topicId, RESULT_LOGS_FROM + number * HIDDEN_LOG_STEP + partitionId);
    }

    /** Returns whether this is a carry log or a result log, which no send or read reaches. */
    public boolean isHidden() {
        return partitionId >= HIDDEN_LOG_STEP;
    }

    public boolean isResultLog() {
        return partitionId >= RESULT_LOGS_FROM;
    }

    public boolean isCarryLog() {
        return isHidden() && !isResultLog();
    }

    /** The id of the partition itself, or of the one that a hidden log belongs to. */
    public int visibleId() {
        return partitionId % HIDDEN_LOG_STEP;
    }

    /** Says what a hidden log contains, as a part of a sentence. */
    public String hiddenContent() {
        return (isResultLog() ? "the results of jobs" : "the carried jobs") + " of partition " + visibleId();
    }

    @Override
    public String toString() {
        return streamId + "/" + topicId + "/" + partitionId;
    }
}
