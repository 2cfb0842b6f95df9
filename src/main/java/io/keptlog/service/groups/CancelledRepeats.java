// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.send.EventBatches.StoredEvent;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Tells a sender which of the jobs that it has repeated will never run, because somebody has cancelled them. The sender
 * needs no further permission, because it has proved with its idempotency key that they are its own. Thread-safe.
 */
public final class CancelledRepeats {
    public static final String GROUP = "group";

    /** The group is asked about this many jobs in one step, so that workers get its lock in between. */
    private static final int JOBS_PER_STEP = 256;

    private final Catalog catalog;
    private final JobLookup lookup;

    public CancelledRepeats(Catalog catalog, JobLookup lookup) {
        this.catalog = catalog;
        this.lookup = lookup;
    }

    /**
     * Returns the indexes of the cancelled jobs in ascending order. A group that does not exist has cancelled none.
     *
     * @throws KeptlogException PRODUCE_TIMEOUT: the group cannot be asked now
     */
    public List<Integer> cancelled(Identifier stream, Identifier topic, Identifier group, List<StoredEvent> events) {
        if (events.stream().noneMatch(StoredEvent::isRepeat)) {
            return List.of();
        }
        Map<Integer, List<Integer>> repeats = IntStream.range(0, events.size())
                .filter(index -> events.get(index).isRepeat())
                .boxed()
                .collect(Collectors.groupingBy(index -> events.get(index).partitionId()));
        try {
            Group found = Group.find(catalog.state(), new GroupName(stream, topic, group));
            return repeats.entrySet().stream()
                    .flatMap(share -> cancelledIn(found, share.getKey(), share.getValue(), events).stream())
                    .sorted()
                    .toList();
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND
                    || e.code() == ErrorCode.CONSUMER_GROUP_NAME_NOT_FOUND) {
                return List.of();
            }
            // The cause's own code could tell the sender that nothing is stored.
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.PRODUCE_TIMEOUT,
                    "The events are stored, but their group cannot say now whether it has cancelled them. Repeat the"
                            + " request. The cause: " + e.reason());
        }
    }

    private List<Integer> cancelledIn(Group group, int partitionId, List<Integer> indexes, List<StoredEvent> events) {
        PartitionLog log = lookup.open(CatalogLookup.partition(group.topic(), partitionId));
        var cancelled = new ArrayList<Integer>();
        for (int next = 0; next < indexes.size(); ) {
            List<JobLookup.Asked> some = indexes.subList(next, Math.min(indexes.size(), next + JOBS_PER_STEP)).stream()
                    .map(index -> new JobLookup.Asked(events.get(index).offset(), MessageSearch.ANY))
                    .toList();
            for (JobLookup.Answer answer : lookup.ask(group, log, some, false)) {
                FoundJob job = answer.job();
                if (job != null && isCancelled(job.status())) {
                    cancelled.add(indexes.get(next));
                }
                next++;
            }
        }
        return cancelled;
    }

    private static boolean isCancelled(JobStatus status) {
        return status.isCancelled() || (status.end() == JobEnd.SKIPPED && status.skip() == null);
    }
}
