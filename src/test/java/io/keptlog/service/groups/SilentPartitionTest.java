// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobStatuses;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;

/** Searches and lookups in a topic whose partitions are on other machines, and whose partition 0 does not answer. */
class SilentPartitionTest {
    private static final Duration PATIENCE = Duration.ofSeconds(15);

    private final ServiceFixture server = new ServiceFixture();
    private final CountDownLatch silenceEnds = new CountDownLatch(1);
    private final AtomicInteger silentCalls = new AtomicInteger();
    private JobIdSearch search;
    private ManyJobs many;

    @BeforeEach
    void start() {
        server.aTopic(3, Map.of());
        server.catalogStore.change(state ->
                new CatalogChange.GroupCreated(0, 0, new GroupEntry(0, 1, "mail", GroupOptions.DEFAULT, true)));
        var remote = new PartitionLog[] {remote(0), remote(1), remote(2)};
        PartitionLogs logs = Mockito.mock(PartitionLogs.class);
        Mockito.when(logs.find(any()))
                .then(call -> remote[call.<PartitionRef>getArgument(0).partitionId()]);
        var openLogs = new OpenLogs(logs);
        var allDone = new ClaimRouter() {
            @Override
            public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
                var done = new JobStatus(null, JobEnd.DONE, false, 0);
                return call.replyType()
                        .cast(
                                switch (call) {
                                    case ClaimCall.AwaitEnds ends -> ends.offsets();
                                    case ClaimCall.FindJobs find ->
                                        new JobStatuses(
                                                Collections.nCopies(find.jobs().size(), done));
                                    default -> throw new AssertionError(call);
                                });
            }
        };
        var lookup = new JobLookup(server.catalogStore, openLogs, allDone, null);
        search = new JobIdSearch(server.catalogStore, openLogs, lookup, server.clock);
        many = new ManyJobs(
                server.catalogStore, lookup, search, new JobCancellation(server.catalogStore, lookup, null), null);
    }

    private PartitionLog remote(int partition) {
        PartitionLog real = server.log(partition);
        return Mockito.mock(PartitionLog.class, call -> {
            String method = call.getMethod().getName();
            if (method.equals("appendsRemotely")) {
                return true;
            }
            if (partition == 0 && !method.equals("spec")) {
                silentCalls.incrementAndGet();
                silenceEnds.await();
            }
            return delegatesTo(real).answer(call);
        });
    }

    @AfterEach
    void stop() {
        silenceEnds.countDown();
        server.close();
    }

    /** @param delay the time between making the id and appending the message */
    private MessageSearch send(int partition, Duration delay) {
        UUID id = TimedIds.next(server.clock.instant(), 0);
        server.passes(delay);
        try (var batch = new BatchBuilder(new BufferPool(), 1024)) {
            batch.begin();
            batch.payload(new byte[1], 0, 1);
            batch.end(id.getMostSignificantBits(), id.getLeastSignificantBits(), 0);
            var _ = server.log(partition).append(batch.build(), Deadline.in(PATIENCE));
        }
        return new MessageSearch(id, null, null);
    }

    private static JobIdSearch.Page soon(Supplier<JobIdSearch.Page> request) {
        return assertThat(CompletableFuture.supplyAsync(request, Thread::startVirtualThread))
                .succeedsWithin(PATIENCE)
                .actual();
    }

    @Test
    void lookupsFindTheJobsOfTheOtherPartitionsAndLeaveOnlyAFewCallsBehind() {
        for (int i = 0; i < 2 * PartitionQuestions.OPEN_PER_PARTITION_MAX; i++) {
            MessageSearch id = send(2, Duration.ofSeconds(i == 0 ? 30 : 0));

            JobIdSearch.Page page = soon(() -> search.findWithoutScan(id(0), id, topic -> true));

            assertThat(page.jobs()).map(FoundJob::offset).containsExactly((long) i);
        }
        assertThat(silentCalls).hasValueLessThanOrEqualTo(PartitionQuestions.OPEN_PER_PARTITION_MAX);
    }

    @Test
    void callsForManyJobsAnswerForTheOtherPartitions() {
        var group = new GroupName(id(0), id(0), id(0));
        var single = new ArrayList<ManyJobs.Named>();
        var ranges = new ArrayList<ManyJobs.Named>();
        for (int partition = 0; partition < 3; partition++) {
            ranges.add(new ManyJobs.Named(new Position(partition, 0), 2, send(partition, Duration.ZERO)));
            single.add(new ManyJobs.Named(new Position(partition, 0), 2, MessageSearch.ANY));
            send(partition, Duration.ZERO);
        }
        var wait = new JobLookup.Wait(Duration.ofMinutes(1), true, 0, Runnable::run);

        List<CompletableFuture<ManyJobs.Answers>> calls = Stream.<Supplier<ManyJobs.Answers>>of(
                        () -> many.find(group, single, false, false),
                        () -> many.find(group, ranges, false, false),
                        () -> many.await(group, single, false, false, wait),
                        () -> many.cancel(group, single, false, false))
                .map(call -> CompletableFuture.supplyAsync(call, Thread::startVirtualThread))
                .toList();

        for (var call : calls) {
            ManyJobs.Answers answers = assertThat(call).succeedsWithin(PATIENCE).actual();
            assertThat(answers.more()).isFalse();
            assertThat(answers.found()).map(ManyJobs.Found::index).containsExactlyInAnyOrder(2, 3, 4, 5);
            assertThat(answers.failed()).map(ManyJobs.Failed::index).containsExactly(0, 1);
            assertThat(answers.failed()).allMatch(job -> job.error().retryAfterSeconds() > 0);
        }
    }

    @Test
    void theSilentPartitionIsNamedAndDoesNotHoldUpAScan() {
        MessageSearch inSilent = send(0, Duration.ZERO);
        UUID recent = send(1, Duration.ZERO).id();
        // Only a scan finds a message whose id has a time in the future.
        server.passes(Duration.ofHours(-1));
        JobIdSearch.Page scanned =
                soon(() -> search.find(id(0), new MessageSearch(recent, null, null), topic -> true, null));
        server.passes(Duration.ofHours(1));
        JobIdSearch.Page lookedUp = soon(() -> search.findWithoutScan(id(0), inSilent, topic -> true));

        assertThat(scanned.jobs()).hasSize(1);
        assertThat(scanned.complete()).isFalse();
        assertThat(scanned.unsearched())
                .map(JobIdSearch.Unsearched::partitionId)
                .containsExactly(0);
        assertThat(lookedUp.jobs()).isEmpty();
        assertThat(lookedUp.unsearched()).isEqualTo(scanned.unsearched());
    }
}
