// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Unfinished;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;

/**
 * Counts those of a group's unfinished jobs that a later job of their key or name would no longer meet, because another
 * number of partitions sends it elsewhere. In a group without an order, only jobs with names count. Use it inside a
 * {@link io.keptlog.domain.LongComputation}, from one thread.
 */
final class MovingJobs {
    /** The count ends soon after this number, because one job is enough to refuse the change. */
    private static final int COUNTED_MAX = 1_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final JobLookup lookup;
    private final GroupEntry group;
    private final int oldCount;
    private final int newCount;
    private long found;

    MovingJobs(Catalog catalog, OpenLogs openLogs, JobLookup lookup, GroupEntry group, int oldCount, int newCount) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lookup = lookup;
        this.group = group;
        this.oldCount = oldCount;
        this.newCount = newCount;
    }

    long found() {
        return found;
    }

    /**
     * Adds the jobs in a range of one partition's offsets, and returns whether it has reached the end of the range.
     *
     * @param toOffset exclusive
     */
    boolean search(PartitionLog log, long fromOffset, long toOffset, Deadline deadline) {
        int partitionId = log.spec().ref().partitionId();
        long next = fromOffset;
        long unseen = Long.MAX_VALUE;
        while (next < Math.min(unseen, toOffset) && goesOn(deadline)) {
            Unfinished jobs = lookup.call(log.spec(), group, new ClaimCall.ListUnfinished(next, toOffset));
            // A job whose message is gone never runs, so nothing can overtake it.
            var _ = new JobMessages(catalog, openLogs, log, jobs.offsets(), jobs.copies())
                    .forEach((index, message, attributes) -> note(partitionId, attributes));
            unseen = jobs.unseenOffset();
            next = Math.max(next, Math.min(jobs.endOffset(), unseen));
        }
        // The group has not read the remaining messages, so each of them is a job.
        var scan = new MessageScan(log, () -> openLogs.carryLog(catalog, log.spec()));
        while (next < toOffset && goesOn(deadline)) {
            next = scan.visitSome(next, toOffset, message -> noteUnread(partitionId, message));
        }
        return next >= toOffset;
    }

    private boolean goesOn(Deadline deadline) {
        return found < COUNTED_MAX && !deadline.passed();
    }

    private void noteUnread(int partitionId, RecordReader message) {
        if (message.routingKey() != null && message.isFor(group.id())) {
            note(partitionId, message.attributes());
        }
    }

    private void note(int partitionId, EventAttributes job) {
        byte[] key = job.routingKey();
        if (key == null
                || (group.options().order() == GroupOptions.Order.NONE
                        && job.jobOptions().name() == null)) {
            return;
        }
        int hash = ConsumerKey.hash(key);
        int home = Integer.remainderUnsigned(hash, newCount);
        // A sender that has chosen the job's partition may have chosen the key's new one.
        if (home != Integer.remainderUnsigned(hash, oldCount) && home != partitionId) {
            found++;
        }
    }
}
