// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;

/** Keeps the details that workers give with their failures. In a cluster, each broker keeps those that it was given. Thread-safe. */
public final class FailureService {
    /** Of one job. */
    public static final int LISTED_MAX = 10;

    private static final int ASKING_MAX_MILLIS = 3_000;

    private final Catalog catalog;
    private final DetailFiles log;
    private final InstantSource clock;
    private final AllBrokers.Query<Job, Found> query;

    record Job(String group, int partitionId, long incarnation, long offset) {}

    /**
     * @param failures newest first
     * @param complete false if a broker did not answer
     */
    public record Found(List<Failure> failures, boolean complete) {}

    public FailureService(Catalog catalog, DetailFiles log, AllBrokers brokers, InstantSource clock) {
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
        var failure = new Failure(clock.millis(), reason, detail);
        log.add(
                group.fileName(),
                failure.timeMillis(),
                FailureCodec.encode(claim.partitionId(), claim.incarnation(), offsets, failure));
    }

    /** @param partitionId unsigned 32-bit number */
    public Found find(GroupName name, long partitionId, long offset) {
        NamedGroup group = NamedGroup.find(catalog.state(), name);
        return find(
                group,
                CatalogLookup.partition(group.topic(), partitionId),
                offset,
                Deadline.inMillis(ASKING_MAX_MILLIS));
    }

    Found find(NamedGroup group, PartitionSpec partition, long offset, Deadline deadline) {
        AllBrokers.Replies<Found> all = query.ask(
                new Job(group.fileName(), partition.ref().partitionId(), partition.incarnation(), offset), deadline);
        return new Found(
                all.replies().stream()
                        .flatMap(found -> found.failures().stream())
                        .sorted(Comparator.comparingLong(Failure::timeMillis).reversed())
                        .limit(LISTED_MAX)
                        .toList(),
                all.complete());
    }

    private static Found findHere(DetailFiles log, Job job) {
        try {
            return new Found(
                    FailureCodec.find(log, job.group(), job.partitionId(), job.incarnation(), job.offset(), LISTED_MAX),
                    true);
        } catch (IOException e) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The details of failures cannot be read: " + e.getMessage() + ".", 1);
        }
    }

    /** Deletes the details of deleted groups and purged topics, and old ones. */
    public void cleanUp() {
        NamedGroup.cleanUp(log, catalog, clock.millis());
    }
}
