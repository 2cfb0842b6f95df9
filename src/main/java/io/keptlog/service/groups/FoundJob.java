// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobWait;
import io.keptlog.domain.message.EventAttributes;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One job of one group, whether it is finished or not.
 *
 * @param messages reads the job's message, which may be gone
 * @param sourceQueue gives the name of the queue that a dead letter comes from
 * @param survivorId the id of the message to which the job has given way, or null if there is none or it is unknown
 */
public record FoundJob(
        TopicEntry topic,
        GroupEntry group,
        PartitionSpec partition,
        long offset,
        JobStatus status,
        JobMessages messages,
        Function<EventAttributes, @Nullable String> sourceQueue,
        @Nullable UUID survivorId) {
    /** The objects that describe one job in a reply, or the reason why there is none. */
    static final int HEAP_BYTES = 400;

    /** Returns the job's state, as replies name it. */
    public String stateName() {
        JobPage.Listed open = status.open();
        return open != null
                ? open.state().wireName()
                : Objects.requireNonNull(status.end()).wireName();
    }

    /** Returns about how much heap a reply holds for this job. Its payload is read only while it is written. */
    public long heapBytes() {
        JobWait wait = status.waiting();
        return heapBytes(status.open()) + status.resultBytes() + (wait == null ? 0 : wait.heapBytes());
    }

    /** @param open null for a finished job, whose result is not included */
    public static long heapBytes(JobPage.@Nullable Listed open) {
        JobPage.Running running = open == null ? null : open.running();
        byte[] progress = running == null ? null : running.progress();
        String reason = open == null ? null : open.reason();
        return HEAP_BYTES + (progress == null ? 0L : progress.length) + (reason == null ? 0 : reason.length());
    }

    public int partitionId() {
        return partition.ref().partitionId();
    }
}
