// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.mockito.Mockito;

/** The clock begins at 10:00 on November 30, 2026. */
class SchedulerTest {
    private final ServiceFixture server = new ServiceFixture();
    private final JobStore store = new JobStore(server.catalogStore, server.openLogs, server.produce, Optional.empty());
    private Scheduler scheduler = newScheduler();

    @BeforeEach
    void createTopic() {
        new UserService(server.catalogStore, ServiceFixture.NO_HASHING, server.clock)
                .createRoot("root", "a long password");
        server.aTopic(1, Map.of());
    }

    @AfterEach
    void close() {
        server.close();
    }

    private Scheduler newScheduler() {
        return new Scheduler(
                server.catalogStore, server.openLogs, server.produce, store, server.clock, Optional.empty());
    }

    private ScheduleService service() {
        var withoutGroups = new JobLookup(server.catalogStore, server.openLogs, null, null);
        var rules = new ScheduleRules(server.clock);
        return new ScheduleService(
                server.catalogStore, rules, store, scheduler, server.produce, withoutGroups, null, server.clock);
    }

    private void set(String every, @Nullable String key, boolean paused) {
        service()
                .set(
                        id(0),
                        id(0),
                        "tick",
                        new ScheduleRules.Written(
                                null, every, null, null, "x", key, Map.of(), null, paused, null, false),
                        Declarer.NONE,
                        UserEntry.ROOT_ID,
                        old -> {});
    }

    private void setCron(String cron, String zone) {
        var written = new ScheduleRules.Written(cron, null, zone, null, "x", null, Map.of(), null, false, null, false);
        service().set(id(0), id(0), "tick", written, Declarer.NONE, UserEntry.ROOT_ID, old -> {});
    }

    private void runAfter(String time) {
        server.passes(Duration.parse(time));
        scheduler.round();
        scheduler.awaitPasses(Deadline.in(ServiceFixture.TIMEOUT));
    }

    private TopicEntry topic() {
        return server.catalog.entry(id(0), id(0));
    }

    private long jobs() {
        return IntStream.range(0, topic().partitions().size())
                .mapToLong(partition -> server.log(partition).status().endOffset())
                .sum();
    }

    private @Nullable Long missed() {
        return service().get(id(0), id(0), "tick").missed();
    }

    private static String keyOfSecondPartition() {
        return IntStream.range(0, 100)
                .mapToObj(i -> "k" + i)
                .filter(key -> (ConsumerKey.hash(key.getBytes(StandardCharsets.UTF_8)) & 1) == 1)
                .findFirst()
                .orElseThrow();
    }

    @Test
    void anOutageMakesTheLatestJobAndCountsTheOthers() {
        set("1h", null, false);
        runAfter("PT59M");
        assertThat(jobs()).isZero();
        runAfter("PT1M");
        assertThat(jobs()).isOne();
        assertThat(server.log(0).status().persistedEnd())
                .as("synced on a replicated topic")
                .isOne();
        runAfter("PT4H30M");
        assertThat(jobs()).isEqualTo(2);
        assertThat(missed()).isEqualTo(3);
        assertThat(service().get(id(0), id(0), "tick").last().scheduledFor()).isEqualTo("2026-11-30T15:00:00Z");
    }

    @Test
    void theCountSurvivesChangesAndLeavesOutPauses() {
        set("1h", null, false);
        runAfter("PT1H");
        server.passes(Duration.ofHours(2));
        set("1h", null, true);
        assertThat(missed()).isEqualTo(2);
        runAfter("PT10H");
        set("2h", null, false);
        runAfter("PT1M");
        assertThat(jobs()).as("no job for the past").isOne();
        server.passes(Duration.ofHours(3));
        set("2h", null, false);
        runAfter("PT0S");
        assertThat(jobs()).as("the same settings are no change").isEqualTo(2);
        assertThat(missed()).isEqualTo(3);
    }

    @Test
    void theLastTimeOutlastsItsMessageAPowerCutAndAYear() {
        set("1h", null, false);
        runAfter("PT3H");
        PartitionLog log = server.log(0);
        log.sealActive(Deadline.in(ServiceFixture.TIMEOUT));
        assertThat(log.deleteSegments(1, Slice.Gap.Reason.RETENTION)).hasSize(1);
        server.passes(Duration.ofDays(366));
        ScheduleEntry schedule = topic().schedules().get("tick");
        try (StoreNode next = StoreNode.simulated(server.disk.powerCut(new Random(1)), server.clock)) {
            PartitionLog recovered = next.store.find(log.spec().ref());
            Deadline deadline = Deadline.in(ServiceFixture.TIMEOUT);
            ScheduleStamp last =
                    recovered.lastScheduled(schedule.newestId(), deadline).stamp();
            assertThat(last.missed()).isEqualTo(2);
            assertThat(recovered
                            .append(ServiceFixture.batch("again").scheduled(last), deadline)
                            .duplicate())
                    .isTrue();
            assertThat(recovered.status().endOffset()).isOne();
        }
    }

    @Test
    void aTimeThatPassesWhileARemovalHoldsBackSendsGetsItsJob() {
        server.catalog.addPartitions(id(0), id(0), 1, (resized, newCount) -> {});
        set("1h", keyOfSecondPartition(), false);
        runAfter("PT59M59S");
        server.catalog.removePartitions(id(0), id(0), 1, (resized, newCount) -> {
            if (resized.resize() != null) {
                server.passes(Duration.ofSeconds(2));
            }
        });
        runAfter("PT1S");
        assertThat(jobs()).isOne();
    }

    @Test
    void aScheduleFollowsItsKeyWithoutRepeatingATime() {
        set("1h", keyOfSecondPartition(), false);
        runAfter("PT2H");
        server.catalog.addPartitions(id(0), id(0), 1, (resized, newCount) -> {});
        scheduler = newScheduler();
        runAfter("PT1M");
        assertThat(jobs()).isOne();
        runAfter("PT1H");
        assertThat(server.log(1).status().endOffset()).isOne();
        assertThat(missed()).isOne();

        server.catalog.removePartitions(id(0), id(0), 1, (resized, newCount) -> {});
        scheduler = newScheduler();
        runAfter("PT1M");
        assertThat(jobs()).as("the time of the removed job is not repeated").isOne();
        runAfter("PT1H");
        assertThat(jobs()).isEqualTo(2);
    }

    @Test
    void aPurgeRepeatsNoTimeAndInventsNoMissedOnes() {
        set("1h", null, false);
        runAfter("PT5H");
        server.catalog.purgeTopic(id(0), id(0));
        scheduler = newScheduler();
        runAfter("PT1M");
        assertThat(jobs()).isZero();
        set("2h", null, false);
        runAfter("PT1H");
        assertThat(jobs()).isOne();
        assertThat(missed()).isZero();
    }

    @Test
    void aClockThatGoesBackALittleRepeatsNothingButACorrectedOneSilencesNothing() {
        set("1m", null, false);
        runAfter("PT1H");
        runAfter("-PT4M");
        runAfter("PT4M");
        assertThat(jobs()).isOne();
        // The clock now shows a time before the schedule was set.
        runAfter("-PT3H");
        runAfter("PT1M");
        assertThat(jobs()).isEqualTo(3);
        assertThat(missed()).isEqualTo(59);
    }

    /** Each round of these tests takes one minute. The clock is corrected before the schedule has had a time. */
    @ParameterizedTest
    @CsvSource({"* * * * *, 120, 125", "* * * * *, 3, 8", "58 11 * * *, 120, 1"})
    void aScheduleThatWasSetWhileTheClockWasAheadSkipsNoTime(String cron, int minutesAhead, int expected) {
        server.passes(Duration.ofMinutes(minutesAhead));
        setCron(cron, "UTC");
        runAfter("-PT" + minutesAhead + "M");
        long before = jobs();

        for (int minute = 0; minute < minutesAhead + 5; minute++) {
            runAfter("PT1M");
        }

        assertThat(jobs() - before).isEqualTo(expected);
        assertThat(missed()).isZero();
    }

    @Test
    void aClockThatWasAheadByDaysOrDuringAPurgeHidesNoTime() {
        server.passes(Duration.ofDays(3));
        setCron("58 9 3 12 *", "UTC");
        runAfter("-P3D");
        runAfter("P2DT1H");
        runAfter("PT22H58M");
        assertThat(jobs()).isOne();

        setCron("58 11 * * *", "UTC");
        server.passes(Duration.parse("PT2H2M"));
        server.catalog.purgeTopic(id(0), id(0));
        runAfter("-PT2H");
        runAfter("PT1H58M");
        assertThat(jobs()).isOne();
    }

    @Test
    void aClockThatIsFarBehindForAMomentCostsNothing() {
        setCron("0 12 * * *", "UTC");
        runAfter("-P10000D");
        runAfter("P10000D");

        assertThat(jobs()).isZero();
        assertThat(missed()).isZero();
    }

    /** A release with older zone rules has made the first job. By the present rules, both zones have the offset 0. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Africa/Casablanca | 0 12 * * *    | 2026-11-30T12:00+01:00 | 2026-12-01T12:00:00Z | 0
            Africa/Abidjan    | 0 12 * * *    | 2026-11-30T12:00+01:00 | 2026-12-01T12:00:00Z | 0
            Africa/Abidjan    | 0 11-13 * * * | 2026-11-30T12:00+01:00 | 2026-11-30T13:00:00Z | 0
            Africa/Abidjan    | 0 11-13 * * * | 2026-11-30T11:00+00:00 | 2026-11-30T12:00:00Z | 0
            Africa/Abidjan    | 0 * * * *     | 2026-11-30T12:00+01:00 | 2026-11-30T12:00:00Z | 0
            Africa/Abidjan    | 0 11,13 * * * | 2026-11-30T11:00-01:00 | 2026-11-30T13:00:00Z | 0
            Africa/Abidjan    | 0 11-13 * * * | 2026-11-30T11:00-01:00 | 2026-11-30T13:00:00Z | 1
            """)
    void newZoneRulesRunNoLocalTimeTwice(String zone, String cron, OffsetDateTime first, String second, long missed) {
        setCron(cron, zone);
        server.passes(Duration.between(server.clock.instant(), first.toInstant()));
        ScheduleEntry schedule = topic().schedules().get("tick");
        var formerRules = new ScheduleEntry.Settings(
                cron, 0, first.getOffset().getId(), null, "x", null, new TreeMap<>(), null, false, 0, false);
        long time = server.clock.millis();
        MessageBatch job = JobMessage.of(
                topic(),
                new ScheduleEntry("tick", formerRules, 0, schedule.since(), null, 0, List.of()),
                time,
                time,
                true);
        server.log(0)
                .append(
                        job.scheduled(new ScheduleStamp(schedule.newestId(), time, 1, 0)),
                        Deadline.in(ServiceFixture.TIMEOUT));

        for (int round = 0; round < 60 && jobs() == 1; round++) {
            runAfter("PT30M");
        }

        assertThat(service().get(id(0), id(0), "tick").last().scheduledFor()).isEqualTo(second);
        assertThat(missed()).isEqualTo(missed);
    }

    @Test
    void aJobThatWasStoredDuringAChangeHidesNoTimeOfTheNewSettings() {
        setCron("0 12 * * *", "Europe/Berlin");
        server.passes(Duration.ofSeconds(1));
        var stamp = new ScheduleStamp(topic().schedules().get("tick").newestId(), server.clock.millis(), 1, 0);
        server.log(0)
                .append(ServiceFixture.batch("every second").scheduled(stamp), Deadline.in(ServiceFixture.TIMEOUT));

        runAfter("PT1H");

        assertThat(jobs()).isEqualTo(2);
    }

    /** The message of the last job is not needed as long as Java has the rules that made it. */
    @Test
    void theRulesOfJavaStandInForAJobThatIsGone() {
        var zone = ZoneId.of("Africa/Casablanca");
        var settings = new ScheduleEntry.Settings(
                "0 12 * * *", 0, zone.getId(), null, "x", null, new TreeMap<>(), null, false, 0, false);
        long byJava =
                ZonedDateTime.of(2026, 11, 30, 12, 0, 0, 0, zone).toInstant().toEpochMilli();

        assertThat(Instant.ofEpochMilli(Timetable.of(settings).underPresentRules(byJava, null)))
                .isEqualTo("2026-11-30T12:00:00Z");
    }

    @Test
    void aNewScheduleOfTheSameNameBeginsAfresh() {
        set("1h", null, false);
        runAfter("PT3H");
        service().delete(id(0), id(0), "tick", Declarer.NONE, null, old -> {});
        set("1h", null, false);
        assertThat(service().get(id(0), id(0), "tick").last()).isNull();
        runAfter("PT1H");
        assertThat(jobs()).isEqualTo(2);
        assertThat(missed()).isZero();
    }

    @Test
    void aScheduleThatCannotStoreItsJobSaysWhy() {
        set("1h", null, false);
        server.fence(0);
        runAfter("PT3H");
        assertThat(new ScheduleAttention(server.catalogStore, scheduler).known())
                .extracting(Finding::text)
                .singleElement()
                .asString()
                .contains("orders/events/tick", "fsync");
        assertThat(missed()).isEqualTo(2);
    }

    @Test
    void aPassOverManySchedulesLetsOtherThreadsUseItsCarrier() {
        int schedules = 50;
        var leapDay = new ScheduleRules.Written(
                "0 0 29 2 *", null, null, null, "x", null, Map.of(), null, false, null, false);
        for (int i = 0; i < schedules; i++) {
            service().set(id(0), id(0), "leap" + i, leapDay, Declarer.NONE, UserEntry.ROOT_ID, old -> {});
        }
        var seen = new AtomicInteger();
        var otherHasRun = new AtomicBoolean();
        var otherRanDuringThePass = new AtomicBoolean();
        JobStore watched = Mockito.spy(store);
        Mockito.doAnswer(call -> {
                    if (seen.incrementAndGet() == 1) {
                        Thread.startVirtualThread(() -> otherHasRun.set(true));
                    } else if (seen.get() == schedules) {
                        // This wait must spin, because a thread that parks gives up its carrier.
                        var patience = Deadline.in(ServiceFixture.TIMEOUT.dividedBy(2));
                        while (!otherHasRun.get() && !patience.passed()) {
                            Thread.onSpinWait();
                        }
                        otherRanDuringThePass.set(otherHasRun.get());
                    }
                    return null;
                })
                .when(watched)
                .lastBeforeAppend(Mockito.any(), Mockito.any(), Mockito.any(), Mockito.any());
        scheduler = new Scheduler(
                server.catalogStore, server.openLogs, server.produce, watched, server.clock, Optional.empty());
        var carriers = ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
        int carriersBefore = carriers.getParallelism();
        try {
            carriers.setParallelism(1);
            runAfter("PT1S");
        } finally {
            carriers.setParallelism(carriersBefore);
        }

        assertThat(otherRanDuringThePass).isTrue();
    }

    @Test
    void aSyncThatTimedOutNeedsAttentionOnlyUntilItHasFinished() {
        ProduceService slow = Mockito.spy(server.produce);
        Mockito.doThrow(new KeptlogException(ErrorCode.PRODUCE_TIMEOUT, "The disk is slow."))
                .when(slow)
                .await(Mockito.any(ProduceService.Pending.class));
        scheduler = new Scheduler(server.catalogStore, server.openLogs, slow, store, server.clock, Optional.empty());
        var attention = new ScheduleAttention(server.catalogStore, scheduler);
        set("1h", null, false);
        runAfter("PT1H");
        assertThat(attention.known()).hasSize(1);

        runAfter("PT2S");

        assertThat(attention.known()).isEmpty();
        assertThat(server.log(0).status().persistedEnd()).isEqualTo(jobs()).isOne();
    }

    @Test
    void schedulesBeyondTheSlotsOfEarlierReleasesKeepTheirOwnLastJobs() {
        var rules = new ScheduleRules(server.clock);
        var written = new ScheduleRules.Written(null, "1h", null, null, "x", null, Map.of(), null, null, null, false);
        int count = ScheduleStamp.ID_STEP + 10;
        for (int i = 0; i < count; i++) {
            ScheduleEntry entry = rules.set(
                    server.catalogStore.state(), topic(), "s" + i, written, Declarer.RUNTIME, UserEntry.ROOT_ID);
            server.catalogStore.change(state -> new CatalogChange.ScheduleSaved(0, 0, entry));
        }

        runAfter("PT1H");
        scheduler = newScheduler();
        runAfter("PT1S");

        assertThat(jobs()).isEqualTo(count);
    }

    @Test
    void aStoredStepBeyondItsFieldRunsOnAndCanKeepItsExpression() {
        setCron("0 * * * *", "UTC");
        ScheduleEntry old = Objects.requireNonNull(topic().schedules().get("tick"));
        var settings = new ScheduleEntry.Settings(
                "*/90 * * * *", 0, "UTC", null, "y", null, new TreeMap<>(), null, false, 0, false);
        server.catalogStore.change(state -> new CatalogChange.ScheduleSaved(
                0,
                0,
                new ScheduleEntry("tick", settings, old.userId(), old.since(), null, old.newestId(), old.places())));

        runAfter("PT1H");
        setCron("*/90 * * * *", "UTC");

        ScheduleService.View view = service().get(id(0), id(0), "tick");
        assertThat(view.last()).isNotNull();
        assertThat(view.entry().settings().payload()).isEqualTo("x");
    }

    @Test
    void aStoredIntervalOfMonthsRunsOnAndIsShownInAFormThatCanBeSet() {
        set("1h", null, false);
        ScheduleEntry old = Objects.requireNonNull(topic().schedules().get("tick"));
        // Earlier releases stored this for 15M.
        Duration every = Duration.ofMinutes(657_504);
        var settings = new ScheduleEntry.Settings(
                null, every.toMillis(), "UTC", null, "x", null, new TreeMap<>(), null, false, 0, false);
        server.catalogStore.change(state -> new CatalogChange.ScheduleSaved(
                0,
                0,
                new ScheduleEntry("tick", settings, old.userId(), old.since(), null, old.newestId(), old.places())));

        runAfter(every.toString());
        set(Objects.requireNonNull(ScheduleRules.every(settings)), null, false);

        ScheduleService.View view = service().get(id(0), id(0), "tick");
        assertThat(view.last()).isNotNull();
        assertThat(view.entry().settings().everyMillis()).isEqualTo(every.toMillis());
    }
}
