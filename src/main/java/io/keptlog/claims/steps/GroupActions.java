// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import com.google.common.collect.Range;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import io.keptlog.storage.results.ResultLog;
import java.util.List;
import java.util.Map;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What a group needs from the service layer: calling other groups, finding messages whose segments are deleted, and
 * pausing itself in the catalog. Unless its comment says otherwise, a call may wait for a disk or for other brokers.
 * The group repeats a call that has failed.
 */
public interface GroupActions {
    DeadLetterActions deadLetters();

    /** Calls a group in any partition, as {@code ClaimRouter.call} does. */
    <R> R callGroup(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline);

    /**
     * Returns the partition's present carry log, in which retention keeps the messages that groups still need from
     * deleted segments. Returns null if retention has never carried a message out of this partition.
     */
    @Nullable
    CarryLog carryLog(PartitionSpec partition);

    /** Returns the log that has the group's older results in this partition, or null if the group has never needed one. */
    @Nullable
    ResultLog resultLog(PartitionSpec partition, int groupId);

    /** Gives the group a result log in this partition, unless it has one, and returns that log. */
    ResultLog createResultLog(PartitionSpec partition, int groupId);

    /** Returns whether the disk is so full that new results must be dropped to leave room for claims. It does not wait. */
    boolean isFullForResults(PartitionSpec partition);

    /** Returns the losses of messages that the recovery reports record for this carry log, oldest first. */
    List<StartOffset.Loss> losses(CarryLog carry);

    /**
     * Returns the range of offsets that was affected by each damage or restore that recovery has reported for this
     * partition, oldest report first. If recovery removed the messages in a range, new messages may have reused their
     * offsets since.
     */
    List<Range<Long>> reportedOffsets(PartitionRef partition, long incarnation);

    /** Returns a number that changes soon after a recovery report is added. The call is cheap, and never waits. */
    long reportsVersion();

    /**
     * Waits until a deletion of segments that has already begun in the partition has ended. The caller may hold the
     * group's lock.
     */
    void awaitDeletion(PartitionSpec partition);

    /**
     * Runs a step that makes the group need old messages again. Retention deletes nothing while the step runs, and
     * gives up the deletions that it had decided on before.
     */
    <T> T rewinding(PartitionSpec partition, Deadline deadline, Supplier<T> step);

    /**
     * Looks for the messages of these jobs in the log, the carry log and the dead letter copies, and returns the ranges
     * of offsets in which messages are missing.
     *
     * @param offsets the offsets of the jobs, in ascending order
     */
    List<Gap> missing(PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies);

    /**
     * Reads the labels of these jobs from the log or the carry log, and leaves out the jobs whose messages are gone.
     *
     * @param offsets in ascending order
     */
    Map<Long, JobLabel> labels(PartitionLog log, long[] offsets);

    /**
     * Reads the messages of these jobs from the log or the carry log, and leaves out those that are gone.
     *
     * @param offsets in ascending order
     * @param visitor gets each message, which is valid only during that call, and its job's offset
     */
    void read(PartitionLog log, long[] offsets, ObjLongConsumer<RecordReader> visitor);

    void pause(TopicEntry topic, GroupEntry group, String reason);
}
