// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.domain.claims.TaskEvent.Kind;
import io.keptlog.domain.claims.TaskTotals;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.figures.TaskFigures.Figures;
import io.keptlog.service.figures.TaskFigures.Share;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.storage.AllBrokers;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class TaskFiguresTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    /** It has 200 places. */
    private final TaskRegistry registry = new TaskRegistry(server.catalogStore::state, server.clock, 0);

    private final TaskFigures figures =
            new TaskFigures(registry, server.catalogStore, server.logs, Optional.empty(), server.clock);

    @BeforeEach
    void aTopic() {
        server.aTopic(1, Map.of());
    }

    private GroupView group(String name) {
        return server.groups.create(id(0), id(0), name);
    }

    private void count(GroupView group, String task, Kind kind, long millis, String reason) {
        registry.count(group.topic(), group.entry(), 0, List.of(new TaskEvent(task, kind, 0, millis, reason)));
    }

    private void finishOneJobOfEach(GroupView group, int tasks) {
        IntStream.range(0, tasks).forEach(task -> count(group, "task " + task, Kind.DONE, 1, ""));
    }

    private int tasksOf(GroupView group) {
        return figures.of(group, null, false).tasks().size();
    }

    @Test
    void theLastHourForgetsButTheTotalsStay() {
        GroupView group = group("docs");
        count(group, "ocr", Kind.DONE, 60_000, "");
        server.passes(Duration.ofMinutes(59));
        IntStream.rangeClosed(1, 100).forEach(i -> count(group, "ocr", Kind.DONE, 10L * i, ""));
        assertThat(figures.of(group, null, true).tasks().get("ocr").recent().done)
                .isEqualTo(101);

        server.passes(Duration.ofMinutes(1));
        Figures later = figures.of(group, null, true);

        TaskSums ocr = later.tasks().get("ocr");
        assertThat(ocr.total().done).isEqualTo(101);
        assertThat(ocr.recent().done).isEqualTo(100);
        assertThat(later.steps()).hasSize(60).containsAll(ocr.steps().keySet());
        assertThat(later.recentSeconds()).isEqualTo(59 * 60);
        assertThat(ocr.runTimes().medianMillis()).isCloseTo(500, withinPercentage(12.5));
        assertThat(ocr.runTimes().p95Millis()).isCloseTo(950, withinPercentage(12.5));
        assertThat(ocr.waitTimes()).isNull();
    }

    @Test
    void everyPercentileIsCloseToTheTruth() {
        for (long millis = 0; millis < 1 << 30; millis += 1 + millis / 50) {
            Histogram one = Histogram.empty();
            one.record(millis);
            assertThat(one.percentileMillis(50)).isCloseTo(millis, withinPercentage(12.5));
        }
    }

    @Test
    void aCommonReasonOutlastsManyRareOnes() {
        GroupView group = group("docs");
        count(group, "ocr", Kind.FAILED, 1, "no user 17 in 0198c0de-aaaa-7bbb-8ccc-abcdefabcdef");
        count(group, "ocr", Kind.FAILED, 1, "no user b4 in fedcbafe-1111-7222-8333-123456789012");
        IntStream.rangeClosed('a', 'z').forEach(letter -> count(group, "ocr", Kind.FAILED, 1, "" + (char) letter));

        List<CommonReasons.Reason> reasons =
                figures.of(group, "ocr", false).tasks().get("ocr").reasons();

        assertThat(reasons).hasSize(10);
        assertThat(reasons.getFirst().text()).startsWith("no user b4");
        assertThat(reasons.getFirst().count()).isEqualTo(2);
    }

    @Test
    void theTasksBeyondAQueuesLimitCountTogetherUntilOneHasBeenIdleForAnHour() {
        GroupView group = group("docs");
        finishOneJobOfEach(group, 105);
        assertThat(tasksOf(group)).isEqualTo(100);
        assertThat(figures.of(group, null, false).others().total().done).isEqualTo(5);

        server.passes(Duration.ofHours(1));
        count(group, "new", Kind.DONE, 1, "");

        assertThat(figures.of(group, null, false).tasks()).hasSize(100).containsKey("new");
        assertThat(registry.totals()).hasSize(101);
    }

    @Test
    void noGroupOrTopicKeepsTheTasksOfOthersOut() {
        List<GroupView> greedy = Stream.of("a", "b", "c", "d").map(this::group).toList();
        greedy.forEach(group -> finishOneJobOfEach(group, 100));
        assertThat(greedy).allSatisfy(group -> assertThat(tasksOf(group)).isBetween(49, 51));

        server.catalog.createTopic(id(0), "other", 1, ServiceFixture.settings(Map.of()));
        GroupView late = server.groups.create(id(0), id(1), "late");
        finishOneJobOfEach(late, 100);

        assertThat(tasksOf(late)).isEqualTo(100);
        assertThat(registry.totals()).filteredOn(one -> !one.task().isEmpty()).hasSize(200);
    }

    @Test
    void theMetricsFollowARenamingAndEndWithTheirGroup() {
        finishOneJobOfEach(group("docs"), 3);
        server.groups.delete(id(0), id(0), id(0));
        server.passes(Duration.ofSeconds(1));
        GroupView again = group("docs");
        finishOneJobOfEach(again, 1);
        figures.cleanUp();
        assertThat(registry.totals()).extracting(TaskTotals::done).containsExactly(1L);

        server.catalog.updateStream(id(0), "shop", Map.of(), Set.of());
        figures.cleanUp();
        assertThat(registry.totals()).extracting(TaskTotals::stream).containsExactly("shop");
        assertThat(tasksOf(again)).isOne();

        server.catalog.deleteStream(id(0));
        figures.cleanUp();
        assertThat(registry.find(QueueTally.Id.of(again.topic(), again.entry())))
                .isNull();
    }

    @Test
    void aFailoverMovesTheTimeSinceWhichNoJobIsMissing() {
        var old = new Share(10_000, List.of(11_000L), Map.of());
        var heir = new Share(20_000, List.of(90_000L), Map.of());

        Figures ownerless = TaskFigures.total(new AllBrokers.Replies<>(List.of(old), true), 2, 0, 100_000);
        Figures takenOver = TaskFigures.total(new AllBrokers.Replies<>(List.of(old, heir), true), 2, 0, 100_000);

        assertThat(ownerless.complete()).isFalse();
        assertThat(takenOver.complete()).isTrue();
        assertThat(takenOver.countedSince()).isEqualTo(90);
        assertThat(takenOver.recentSeconds()).isEqualTo(90);
    }
}
