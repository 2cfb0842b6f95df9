// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.send.EventBatches.StoredEvent;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Tells a sender which of the jobs that it has repeated will never run, because somebody has cancelled them. The sender
 * needs no further permission, because it has proved with its idempotency key that they are its own. Thread-safe.
 */
public final class CancelledRepeats {
    public static final String GROUP = "group";

    private final JobLookup lookup;

    public CancelledRepeats(JobLookup lookup) {
        this.lookup = lookup;
    }

    /** Returns the indexes of the cancelled jobs. A group that does not exist has cancelled none. */
    public List<Integer> cancelled(Identifier stream, Identifier topic, Identifier group, List<StoredEvent> events) {
        var name = new GroupName(stream, topic, group);
        return IntStream.range(0, events.size())
                .filter(index -> events.get(index).isRepeat() && isCancelled(name, events.get(index)))
                .boxed()
                .toList();
    }

    private boolean isCancelled(GroupName group, StoredEvent event) {
        try {
            JobStatus status = lookup.find(
                            new JobAddress(group, event.partitionId(), event.offset(), MessageSearch.ANY))
                    .status();
            return status.isCancelled() || status.end() == JobEnd.SKIPPED;
        } catch (KeptlogException e) {
            return switch (e.code()) {
                case NOT_FOUND, CONSUMER_GROUP_ID_NOT_FOUND, CONSUMER_GROUP_NAME_NOT_FOUND -> false;
                default -> throw e;
            };
        }
    }
}
