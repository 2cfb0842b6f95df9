// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.service.groups.JobIdSearch;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.groups.MessageSearch;
import io.keptlog.service.retention.SpaceGate;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;

/** Finished jobs whose results outlast their segments. */
class CarriedResultsTest {
    private static final String GROUP = "g";
    private static final String RESULT = '"' + "r".repeat(10_000) + '"';

    private CarryNode node;

    @AfterEach
    void stop() {
        node.close();
    }

    /** Sends a job a second, and finishes each with a result. Returns their ids. */
    private List<UUID> run(int jobs) {
        return IntStream.range(0, jobs)
                .mapToObj(i -> {
                    UUID id = TimedIds.next(Instant.ofEpochMilli(node.wallMillis), 0);
                    node.send("k", 0, id);
                    node.ack(node.claim(GROUP, 1), RESULT);
                    node.passes(Duration.ofSeconds(1));
                    return id;
                })
                .toList();
    }

    @Test
    void theSearchForAnIdReadsOnlyTheCarriedMessagesOfItsTime() {
        node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);
        node.labelsResults = false;
        node.group(GROUP);
        List<UUID> ids = run(400);
        node.passes(Duration.ofMinutes(5));
        node.cleanUp();
        node.cleanUp();
        assertThat(node.first()).isEqualTo(400);
        var readMessages = new AtomicLong();
        JobIdSearch search = searchThatCounts(readMessages);

        for (int offset : new int[] {0, 255, 256, 399}) {
            readMessages.set(0);
            var wanted = new MessageSearch(ids.get(offset), null, null);

            assertThat(search.findWithoutScan(id(0), wanted, topic -> true).jobs())
                    .map(FoundJob::offset)
                    .containsExactly((long) offset);
            assertThat(readMessages).hasValueLessThan(50);
        }
    }

    @Test
    void onlyResultsWithoutALabelKeepTheirMessagesAndEveryIdIsFoundAfterAPowerCut() {
        node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);
        node.group(GROUP);
        node.labelsResults = false;
        var ids = new ArrayList<>(run(20));
        node.passes(Duration.ofSeconds(10));
        node.labelsResults = true;
        ids.addAll(run(300));
        node.passes(Duration.ofMinutes(5));
        node.cleanUp();
        node.cleanUp();
        node.cutPower();

        assertThat(node.first()).isEqualTo(320);
        assertThat(node.openLogs.carryLog(node.store.catalog, node.log().spec()).list(0, 320))
                .hasSize(20);
        JobIdSearch search = searchThatCounts(new AtomicLong());
        for (int offset : new int[] {0, 19, 20, 21, 127, 128, 200, 319}) {
            var wanted = new MessageSearch(ids.get(offset), null, null);
            assertThat(search.findWithoutScan(id(0), wanted, topic -> true).jobs())
                    .map(job -> job.offset() + " " + job.stateName())
                    .containsExactly(offset + " done");
        }
        var unknown = new MessageSearch(new UUID(ids.get(100).getMostSignificantBits(), Long.MIN_VALUE), null, null);
        JobIdSearch.Page none = search.findWithoutScan(id(0), unknown, topic -> true);
        assertThat(none.jobs()).isEmpty();
        assertThat(none.unsearched()).isEmpty();
    }

    @Test
    void aTopicThatPassesItsLimitWithinSecondsCarriesNothingForItsResults() {
        node = new CarryNode(1, TopicOptions.NEVER, 16 << 10);
        node.group(GROUP);
        for (int i = 0; i < 200; i++) {
            node.send("k", 0);
            node.ack(node.claim(GROUP, 1), "1");
        }

        node.retention.round();

        assertThat(node.first()).isGreaterThan(100);
        assertThat(node.carriedBytes()).isZero();
    }

    /** Returns how many messages the carry log has got by the time when five reminders have ended one after another. */
    private long carriedBeside(int results) {
        node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);
        node.group(GROUP, "order", "none");
        IntStream.rangeClosed(1, 5)
                .forEach(hour ->
                        node.send("r", node.wallMillis + Duration.ofHours(hour).toMillis()));
        run(results);
        node.passes(Duration.ofMinutes(5));
        node.cleanUp();
        for (int hour = 1; hour <= 5; hour++) {
            node.passes(Duration.ofHours(1));
            assertThat(node.work(GROUP)).hasSize(1);
            node.cleanUpAfter(Duration.ofMinutes(1));
        }
        return node.carryLog().status().endOffset();
    }

    @Test
    void theEndOfAReminderRewritesNoResults() {
        long besideFew = carriedBeside(20);
        node.close();
        assertThat(carriedBeside(200)).isEqualTo(besideFew);
    }

    /** Returns a search that counts the messages that it reads from the carry log, including directories. */
    private JobIdSearch searchThatCounts(AtomicLong readMessages) {
        PartitionLog counting = Mockito.mock(PartitionLog.class, call -> {
            Object result = delegatesTo(node.carryLog()).answer(call);
            readMessages.addAndGet(result instanceof Slice slice ? slice.count() : 0);
            return result;
        });
        PartitionLogs logs = Mockito.mock(PartitionLogs.class);
        Mockito.when(logs.find(any())).then(call -> {
            PartitionRef ref = call.getArgument(0);
            return ref.isCarryLog() ? counting : node.store.store.find(ref);
        });
        var openLogs = new OpenLogs(logs);
        return new JobIdSearch(
                node.store.catalog,
                openLogs,
                new JobLookup(node.store.catalog, openLogs, node.router, null),
                () -> Instant.ofEpochMilli(node.wallMillis));
    }

    private String problem() {
        return new SpaceGate(node.retention, node.space, ArchiveService.NONE).problemOf(node.topic());
    }

    @Test
    void onlyWaitingJobsCountAgainstTheSizeLimitAlsoBeforeTheCleanerHasCounted() {
        node = new CarryNode(1, TopicOptions.NEVER, 16 << 10);
        node.labelsResults = false;
        node.group(GROUP, "order", "none");
        long nextWeekMillis = node.wallMillis + Duration.ofDays(7).toMillis();
        node.send("reminder", nextWeekMillis);
        run(200);

        node.retention.round();
        assertThat(node.carriedBytes()).isGreaterThan(16 << 10);
        assertThat(problem()).isNull();

        node.cleaner.round();
        node.kill();
        node.retention.round();
        assertThat(problem()).isNull();

        IntStream.range(0, 200).forEach(i -> node.send("reminder", nextWeekMillis));
        assertThat(node.claim(GROUP, 1)).isNull();
        node.cleanUp();
        node.retention.round();
        assertThat(problem()).contains("keeps more than its limits allow");
    }
}
