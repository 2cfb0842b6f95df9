// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.send.AppendGate;
import io.keptlog.storage.Archive;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * While the disk is short, refuses the writes of topics that somebody keeps above their size limit. What is left of the disk then serves the other topics, the
 * acknowledgements that end a backlog, and carrying. Thread-safe.
 */
public final class SpaceGate implements AppendGate {
    private static final int RETRY_SECONDS = 1;

    private final RetentionService retention;
    private final BooleanSupplier diskIsShort;
    private final AppendGate next;

    /** @param diskIsShort is asked for each write to such a topic */
    public SpaceGate(RetentionService retention, BooleanSupplier diskIsShort, AppendGate next) {
        this.retention = retention;
        this.diskIsShort = diskIsShort;
        this.next = next;
    }

    @Override
    public Archive.Admission admit(PartitionRef ref, int bodyBytes, Deadline write) {
        Holder holder = refusedFor(ref.streamId(), ref.topicId());
        if (holder != null) {
            throw KeptlogException.retryable(
                    ErrorCode.NO_SPACE,
                    "The disk is nearly full, and this topic is above its max_topic_size; nothing was stored. "
                            + holder.text(),
                    RETRY_SECONDS);
        }
        return next.admit(ref, bodyBytes, write);
    }

    /** For an operator: who keeps the topic from meeting its limits. Null if nobody does. */
    public @Nullable String problemOf(TopicEntry topic) {
        Holder refusing = refusedFor(topic.streamId(), topic.id());
        if (refusing != null) {
            return "The topic takes no writes, because the disk is nearly full and it is above its max_topic_size. "
                    + refusing.text();
        }
        Holder holder = retention.mainHolder(topic.streamId(), topic.id());
        return holder == null ? null : "The topic keeps more than its limits allow. " + holder.text();
    }

    /** Because of whom the topic takes no writes now; null if it does. */
    private @Nullable Holder refusedFor(int streamId, int topicId) {
        Holder holder = retention.aboveLimit(streamId, topicId);
        return holder != null && diskIsShort.getAsBoolean() ? holder : null;
    }
}
