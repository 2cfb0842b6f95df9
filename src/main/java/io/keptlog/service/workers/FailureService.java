// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;

/** Keeps the details that workers give with their failures. In a cluster, each broker keeps those that it was given. Thread-safe. */
public final class FailureService {
    /** Of one job. */
    public static final int LISTED_MAX = 10;

    private static final int ASKING_MAX_MILLIS = 3_000;

    private final Catalog catalog;
    private final FailureLog log;
    private final InstantSource clock;
    private final AllBrokers.Query<Job, Found> query;

    record Job(String group, int partitionId, long incarnation, long offset) {}

    /**
     * @param failures newest first
     * @param complete false if a broker did not answer
     */
    public record Found(List<Failure> failures, boolean complete) {}

    public FailureService(Catalog catalog, FailureLog log, AllBrokers brokers, InstantSource clock) {
        this.catalog = catalog;
        this.log = log;
        this.clock = clock;
        query = brokers.register("failures", Job.class, Found.class, job -> findHere(log, job));
    }

    /**
     * Call it after the release has succeeded.
     *
     * @param detail at most {@link Failure#DETAIL_MAX_BYTES}
     */
    public void add(GroupName name, String claimId, long[] offsets, String reason, String detail) throws IOException {
        NamedGroup group = NamedGroup.find(catalog.state(), name);
        ClaimId claim = ClaimId.parse(claimId, group.id());
        log.add(
                logName(group),
                claim.partitionId(),
                claim.incarnation(),
                offsets,
                new Failure(clock.millis(), reason, detail));
    }

    /** @param partitionId unsigned 32-bit number */
    public Found find(GroupName name, long partitionId, long offset) {
        NamedGroup group = NamedGroup.find(catalog.state(), name);
        long incarnation = CatalogLookup.partition(group.topic(), partitionId).incarnation();
        AllBrokers.Replies<Found> all = query.ask(
                new Job(logName(group), (int) partitionId, incarnation, offset), Deadline.inMillis(ASKING_MAX_MILLIS));
        return new Found(
                all.replies().stream()
                        .flatMap(found -> found.failures().stream())
                        .sorted(Comparator.comparingLong(Failure::timeMillis).reversed())
                        .limit(LISTED_MAX)
                        .toList(),
                all.complete());
    }

    private static Found findHere(FailureLog log, Job job) {
        try {
            return new Found(
                    log.find(job.group(), job.partitionId(), job.incarnation(), job.offset(), LISTED_MAX), true);
        } catch (IOException e) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The details of failures cannot be read: " + e.getMessage() + ".", 1);
        }
    }

    /** Deletes the details of deleted groups and purged topics, and old ones. */
    public void cleanUp() {
        if (catalog.damage() != null) {
            return;
        }
        try {
            log.cleanUp(name -> !isPresent(name), clock.millis());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean isPresent(String logName) {
        String[] ids = logName.split("-");
        TopicEntry topic = logName.matches("\\d{1,9}-\\d{1,9}-.*")
                ? catalog.state().findTopic(Integer.parseInt(ids[0]), Integer.parseInt(ids[1]))
                : null;
        return topic != null
                && topic.groups().values().stream()
                        .anyMatch(group -> logName(new NamedGroup(topic, group)).equals(logName));
    }

    /** A purge gives the first partition a new incarnation, and so the group a new name. */
    private static String logName(NamedGroup group) {
        ClaimId.Group id = group.id();
        long incarnation = group.topic().partitions().isEmpty()
                ? 0
                : CatalogLookup.partition(group.topic(), 0).incarnation();
        return id.streamId() + "-" + id.topicId() + "-" + id.groupId() + "-" + id.createdAtMicros() + "-"
                + Long.toUnsignedString(incarnation);
    }
}
