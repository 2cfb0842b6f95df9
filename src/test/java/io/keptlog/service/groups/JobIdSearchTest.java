// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobStatuses;
import io.keptlog.domain.message.PastedId;
import io.keptlog.service.ServiceFixture;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.mockito.AdditionalAnswers;
import org.mockito.Mockito;

/** The search for an id that says nothing about its message's time. */
class JobIdSearchTest {
    private static final MessageSearch TASK = new MessageSearch(null, PastedId.of("task-1"), null);
    private static final String WANTED = "{\"headers\": {\"task\": \"mail\", \"id\": \"task-1\"}}";

    private final ServiceFixture server = new ServiceFixture();
    private final ClaimRouter allDone = new ClaimRouter() {
        @Override
        public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
            return call.replyType().cast(new JobStatuses(List.of(new JobStatus(null, JobEnd.DONE, false, 0))));
        }
    };
    private final JobLookup lookup = Mockito.spy(new JobLookup(server.catalogStore, server.openLogs, allDone, null));
    private final JobIdSearch search = new JobIdSearch(server.catalogStore, server.openLogs, lookup, server.clock);

    @BeforeEach
    void createGroup() {
        server.aTopic(2, Map.of());
        server.catalogStore.change(state ->
                new CatalogChange.GroupCreated(0, 0, new GroupEntry(0, 1, "mail", GroupOptions.DEFAULT, true)));
    }

    @AfterEach
    void close() {
        server.close();
    }

    private JobIdSearch.Page page(@Nullable SearchCursor cursor) {
        return search.find(id(0), TASK, topic -> true, cursor == null ? null : SearchCursor.parse(cursor.text()));
    }

    @Test
    void itBeginsWithTheNewestMessagesAndSaysHowFarItHasLooked() {
        for (int days : List.of(400, 10, 1)) {
            server.produce("other", WANTED);
            server.passes(Duration.ofDays(days));
        }
        server.produce(Collections.nCopies(100, WANTED).toArray(String[]::new));

        JobIdSearch.Page first = page(null);
        JobIdSearch.Page last = page(first.next());

        assertThat(first.jobs()).hasSize(100).allMatch(job -> job.offset() >= 6);
        assertThat(first.complete()).isFalse();
        assertThat(first.searchedBackTo())
                .isBetween(server.clock.instant().minus(Duration.ofDays(1)), server.clock.instant());
        assertThat(last.jobs()).map(FoundJob::offset).containsExactly(5L, 3L, 1L);
        assertThat(last.complete()).isTrue();
    }

    /** Returns the offsets of the jobs of all pages. */
    private List<Long> allOffsets() {
        var offsets = new ArrayList<Long>();
        JobIdSearch.Page page = null;
        while (page == null || page.next() != null) {
            page = page(page == null ? null : page.next());
            page.jobs().forEach(job -> offsets.add(job.offset()));
        }
        assertThat(page.complete()).isTrue();
        return offsets;
    }

    @Test
    void amongRecentMessagesOfAnySizeTheNewestComeFirstAndEachComesOnce() {
        var wanted = new ArrayList<Long>();
        for (int batch = 0; batch < 3; batch++) {
            // The large messages need more reads than one chunk of a scan may take.
            for (int large = 0; batch == 1 && large < 18; large++) {
                server.produce("x".repeat(1 << 20));
            }
            long first = server.log(0).status().endOffset();
            server.produce(IntStream.range(0, 2_000)
                    .mapToObj(i -> i % 32 == 0 ? WANTED : "other")
                    .toArray(String[]::new));
            IntStream.range(0, 2_000).filter(i -> i % 32 == 0).forEach(i -> wanted.add(first + i));
        }

        assertThat(allOffsets()).isEqualTo(wanted.reversed());
    }

    @Test
    void aTaskThatWasJustSentComesBeforeTheLastMinutesOfAnotherPartition() {
        server.produce(Collections.nCopies(100, WANTED).toArray(String[]::new));
        server.passes(Duration.ofSeconds(5));
        var _ = server.log(1).append(ServiceFixture.batch(WANTED), Deadline.in(ServiceFixture.TIMEOUT));

        assertThat(page(null).jobs().getFirst().partition().ref().partitionId()).isEqualTo(1);
    }

    @Test
    void damageInTheMiddleOfALogHidesNoJobOnEitherSide() {
        server.produce(WANTED, "other", WANTED);
        PartitionLog log = server.log(0);
        PartitionLog damaged = Mockito.mock(PartitionLog.class, AdditionalAnswers.delegatesTo(log));
        Mockito.doAnswer(call -> {
                    long from = call.getArgument(0);
                    if (from == 1) {
                        throw new KeptlogException(ErrorCode.PARTITION_DAMAGED, "It is damaged.").with("to_offset", 2L);
                    }
                    return log.scan(from, 1, 1);
                })
                .when(damaged)
                .scan(Mockito.anyLong(), Mockito.anyInt(), Mockito.anyLong());
        Mockito.doReturn(damaged).when(lookup).open(log.spec());

        JobIdSearch.Page page = page(null);

        assertThat(page.jobs()).map(FoundJob::offset).containsExactly(2L, 0L);
        assertThat(page.complete()).isFalse();
    }

    @Test
    void aPartitionThatCannotBeReadKeepsEveryLaterPageFromBeingComplete() {
        server.produce(Collections.nCopies(101, WANTED).toArray(String[]::new));
        server.passes(Duration.ofHours(1));
        Mockito.doThrow(new KeptlogException(ErrorCode.TRANSIENT_NOT_ACCEPTED, "It has no owner."))
                .doCallRealMethod()
                .when(lookup)
                .open(server.log(1).spec());

        JobIdSearch.Page first = page(null);

        assertThat(first.unsearched()).containsExactly(new JobIdSearch.Unsearched("events", 1, "It has no owner."));
        assertThat(page(first.next()))
                .extracting(JobIdSearch.Page::next, JobIdSearch.Page::complete)
                .containsExactly(null, false);
    }

    @Test
    void aLogThatEndsAtDamageIsSearchedUpToThereAndIsNeverSaidToLackAJob() {
        server.produce(WANTED);
        server.passes(Duration.ofDays(30));
        PartitionLog damaged = Mockito.mock(PartitionLog.class, AdditionalAnswers.delegatesTo(server.log(0)));
        Mockito.doReturn(new PartitionLog.LogStatus(
                        0, 1, 1, 1, 1, 1, 0, server.log(0).status().atRisk(), PartitionLog.LogStatus.State.DAMAGED))
                .when(damaged)
                .status();
        Mockito.doReturn(damaged).when(lookup).open(server.log(0).spec());

        JobIdSearch.Page page = page(null);

        assertThat(page.jobs()).hasSize(1);
        assertThat(page.complete()).isFalse();
        assertThat(page.unsearched()).singleElement().asString().contains("damaged");
        assertThatThrownBy(() -> lookup.find(
                        new JobAddress(new ClaimService.GroupName(id(0), id(0), id(0)), 0, 1, MessageSearch.ANY)))
                .hasMessageContaining("damaged at offset 1");
    }
}
