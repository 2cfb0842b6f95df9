// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.google.common.primitives.Longs;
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
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import org.jspecify.annotations.Nullable;

/** Keeps the details that workers give with their failures. In a cluster, each broker keeps those that it was given. Thread-safe. */
public final class FailureService {
    /** Of one job. */
    public static final int LISTED_MAX = 10;

    private static final int ASKING_MAX_MILLIS = 3_000;

    /** The most text that the failures of many jobs have in one reply, without those of its last job. */
    public static final int REPLY_MAX_CHARS = 4 << 20;

    private final Catalog catalog;
    private final DetailFiles log;
    private final InstantSource clock;
    private final AllBrokers.Query<Job, Found> query;
    private final AllBrokers.Query<Jobs, OfJobs> queryForMany;

    /** @param maxChars null for {@link #REPLY_MAX_CHARS}. A broker of 0.9.0 neither sends nor reads it */
    record Jobs(
            String group,
            List<FailureCodec.Job> jobs,
            @Nullable Integer maxChars) {}

    /**
     * @param failures those of each of the first jobs
     * @param complete false if a broker did not answer
     */
    record OfJobs(List<List<Failure>> failures, boolean complete) {}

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
        var index = new FailureIndex(log);
        query = brokers.register("failures", Job.class, Found.class, job -> {
            var one = new FailureCodec.Job(job.partitionId(), job.incarnation(), job.offset());
            return new Found(
                    findHere(index, new Jobs(job.group(), List.of(one), null))
                            .failures
                            .getFirst(),
                    true);
        });
        queryForMany = brokers.register("failures-of-jobs", Jobs.class, OfJobs.class, jobs -> findHere(index, jobs));
    }

    /** Has what a worker has said about the failure of some jobs of one claim. */
    public record Report(String claimId, List<Long> offsets, String reason, String detail) {}

    /** Call it after the release has succeeded. A long detail is {@link Failure#shortened shortened}. */
    public void add(GroupName name, List<Report> reports) throws IOException {
        NamedGroup group = NamedGroup.find(catalog.state(), name);
        long nowMillis = clock.millis();
        var records = new ArrayList<byte[]>();
        try (var deflater = new Deflater(Deflater.BEST_SPEED)) {
            for (Report one : reports) {
                ClaimId claim = ClaimId.parse(one.claimId, group.id());
                var failure = new Failure(nowMillis, one.reason, Failure.shortened(one.detail));
                records.add(FailureCodec.encode(
                        claim.partitionId(), claim.incarnation(), Longs.toArray(one.offsets), failure, deflater));
            }
        }
        log.addAll(group.fileName(), nowMillis, records);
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
        var job = new Job(group.fileName(), partition.ref().partitionId(), partition.incarnation(), offset);
        AllBrokers.Replies<Found> all = query.ask(job, deadline);
        return new Found(newest(all.replies().stream().map(Found::failures)), all.complete());
    }

    /** Returns the failures of each of the first jobs. It leaves out the later jobs if those failures are large. */
    OfJobs findFirst(NamedGroup group, List<FailureCodec.Job> jobs, int maxChars, Deadline deadline) {
        AllBrokers.Replies<OfJobs> all = queryForMany.ask(new Jobs(group.fileName(), jobs, maxChars), deadline);
        int answered = all.replies().stream()
                .mapToInt(reply -> reply.failures.size())
                .min()
                .orElse(jobs.size());
        return new OfJobs(
                IntStream.range(0, answered)
                        .mapToObj(index -> newest(all.replies().stream().map(reply -> reply.failures.get(index))))
                        .toList(),
                all.complete());
    }

    private static List<Failure> newest(Stream<List<Failure>> ofBrokers) {
        return ofBrokers
                .flatMap(List::stream)
                .sorted(Comparator.comparingLong(Failure::timeMillis).reversed())
                .limit(LISTED_MAX)
                .toList();
    }

    private static OfJobs findHere(FailureIndex index, Jobs asked) {
        try {
            int maxChars = Objects.requireNonNullElse(asked.maxChars, REPLY_MAX_CHARS);
            return new OfJobs(FailureCodec.find(index, asked.group, asked.jobs, LISTED_MAX, maxChars), true);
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
