// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import io.keptlog.service.FormatGate;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds a group's jobs by their names. A group knows only the names of its unfinished jobs, so the others are searched
 * in the log. This class checks no permission. Thread-safe.
 */
public final class NamedJobs {
    private static final Logger LOG = LoggerFactory.getLogger(NamedJobs.class);
    private static final int SEARCH_MAX_MILLIS = 2_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final JobLookup lookup;

    public NamedJobs(Catalog catalog, OpenLogs openLogs, JobLookup lookup) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lookup = lookup;
    }

    /**
     * A name belongs to its task and key.
     *
     * @param task null for the jobs that have none, and so for {@code key}
     */
    public record Name(
            @Nullable String task, String text, @Nullable String key) {
        /** Returns the bytes that choose the name's partition. A key that equals the name counts as none. */
        private byte[] routingKey() {
            return Objects.requireNonNullElse(key, text).getBytes(UTF_8);
        }

        private boolean isOf(RecordReader message) {
            JobOptions.Name name = message.jobOptions().name();
            return name != null
                    && name.text().equals(text)
                    && Objects.equals(TaskName.of(message), task)
                    && Arrays.equals(message.routingKey(), routingKey());
        }
    }

    /**
     * Returns the name's running job, or else the one that runs next, or else its last one.
     *
     * @throws KeptlogException NOT_FOUND, UPGRADE_IN_PROGRESS
     */
    public FoundJob find(GroupName groupName, Name name) {
        new FormatGate(catalog).require(Format.BEGUN_JOBS, "Lookups by name");
        Group group = Group.find(catalog.state(), groupName);
        List<PartitionSpec> partitions = homeFirst(group.topic(), name);
        var call = new ClaimCall.FindName(name.task, name.text, name.routingKey());
        for (PartitionSpec partition : partitions) {
            Long offset = lookup.call(partition, group.entry(), call).offset();
            FoundJob job = offset == null ? null : survivor(group, lookup.open(partition), offset);
            if (job != null) {
                return job;
            }
        }
        return LongComputation.run(() -> findLast(group, partitions, name));
    }

    /** A name is in another partition than its own only if a sender has chosen that, or the topic was resized. */
    private static List<PartitionSpec> homeFirst(TopicEntry topic, Name name) {
        var partitions = new ArrayList<>(topic.specs());
        if (!partitions.isEmpty()) {
            int home = Integer.remainderUnsigned(ConsumerKey.hash(name.routingKey()), partitions.size());
            partitions.addFirst(partitions.remove(home));
        }
        return partitions;
    }

    private FoundJob findLast(Group group, List<PartitionSpec> partitions, Name name) {
        var enough = Deadline.inMillis(SEARCH_MAX_MILLIS);
        for (PartitionSpec partition : partitions) {
            PartitionLog log = lookup.open(partition);
            var scan = new BackwardScan(scan(log), 0, log.status().visibleEnd(), name::isOf, NamedJobs::notePassed);
            while (scan.hasMore()) {
                FoundJob job = firstThatStayed(group, log, scan.next());
                if (job != null) {
                    return job;
                }
                if (scan.hasMore() && hasPassed(enough)) {
                    throw notFound("No job of this task, name and key is running or waiting, and none is among the"
                            + " newest messages. The search did not reach the older ones.");
                }
            }
        }
        throw notFound("The group has no job of this task, name and key. Retention may have deleted it.");
    }

    /** Waiting for a place does not count, or a busy server would miss the job. */
    private static boolean hasPassed(Deadline deadline) {
        return new Deadline(deadline.atNanos() + LongComputation.waitedNanos()).passed();
    }

    /** @param offsets descending */
    private @Nullable FoundJob firstThatStayed(Group group, PartitionLog log, List<Long> offsets) {
        // The first message nearly always leads to the job. The others are needed if the group has forgotten survivors.
        for (int from = 0, to; from < offsets.size(); from = to) {
            to = Math.min(offsets.size(), from == 0 ? 1 : from + ManyJobs.JOBS_PER_STEP);
            List<JobLookup.Asked> some = offsets.subList(from, to).reversed().stream()
                    .map(offset -> new JobLookup.Asked(offset, MessageSearch.ANY))
                    .toList();
            for (JobLookup.Answer answer : lookup.ask(group, log, some, false).reversed()) {
                FoundJob job = answer.job();
                if (job != null && (!gaveWay(job) || job.status().survivor() != null)) {
                    return survivor(group, log, job.offset());
                }
            }
        }
        return null;
    }

    private static boolean gaveWay(FoundJob job) {
        Skip skip = job.status().skip();
        return skip != null && skip.cause() == Skip.Cause.GAVE_WAY;
    }

    /** Returns the job at this offset with its result, or the one to which it has given way, or null if that is gone. */
    private @Nullable FoundJob survivor(Group group, PartitionLog log, long offset) {
        FoundJob job = lookup.ask(group, log, List.of(new JobLookup.Asked(offset, MessageSearch.ANY)), true)
                .getFirst()
                .job();
        Long next = job == null ? null : job.status().survivor();
        return next == null ? job : survivor(group, log, next);
    }

    private static KeptlogException notFound(String reason) {
        return new KeptlogException(ErrorCode.NOT_FOUND, reason, "name");
    }

    private static void notePassed(String damage) {
        LOG.debug("A search for a name has passed over damaged messages: {}", damage);
    }

    private MessageScan scan(PartitionLog log) {
        return new MessageScan(log, () -> openLogs.carryLog(catalog, log.spec()));
    }
}
