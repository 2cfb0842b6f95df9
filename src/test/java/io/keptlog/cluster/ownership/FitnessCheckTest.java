// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClockWitnesses;
import io.keptlog.cluster.support.MajorityClock;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.Fitness.Finding;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Three separate brokers, whose calls to each other can fail in one direction. */
class FitnessCheckTest {
    private static final List<Broker> ALL = Stream.of("a", "b", "c")
            .map(name -> new Broker("id-" + name, name, name + ":3000", name + ":3100", 0))
            .toList();

    private final ClusterMetadata metadata = mock();
    private final Set<String> reports = new HashSet<>();

    /** The caller's name, followed by that of the called broker. */
    private final Set<String> broken = new HashSet<>();

    private final List<Broker> withShare = new ArrayList<>();

    private final List<FitnessCheck> checks = ALL.stream().map(this::checkOf).toList();

    /** By the broker's name. */
    private final Map<String, Duration> clockErrors = new HashMap<>();

    private Instant timeOf(Broker broker) {
        return Instant.now().plus(clockErrors.getOrDefault(broker.name(), Duration.ZERO));
    }

    private FitnessCheck checkOf(Broker self) {
        Brokers brokers = mock();
        when(brokers.self()).thenReturn(self);
        when(brokers.live()).thenReturn(ALL);
        when(brokers.active()).thenReturn(withShare);
        when(brokers.leaseHolds()).thenReturn(true);
        when(metadata.watch(any())).thenReturn(new ChangeWatch(null));
        var silenceReports = new SilenceReports(metadata, self);
        when(brokers.silenceReports()).thenReturn(silenceReports);
        ClockWitnesses witnesses = () -> ALL.stream()
                .collect(Collectors.toMap(
                        Broker::peerAddress,
                        other -> Optional.of(new ClockWitnesses.Reading(timeOf(other), System.nanoTime()))
                                .filter(reading -> !broken.contains(self.name() + other.name()))));
        var clock = new MajorityClock(() -> timeOf(self), System::nanoTime, Optional::empty, List::of);
        return new FitnessCheck(brokers, clock, witnesses, "Broker " + self.name(), Duration.ZERO);
    }

    @BeforeEach
    void allAreFit() {
        when(metadata.children(any())).thenAnswer(call -> List.copyOf(reports));
        when(metadata.createEphemeral(any(), any())).thenAnswer(call -> reports.add(nameOf(call.getArgument(0))));
        doAnswer(call -> reports.remove(nameOf(call.getArgument(0))))
                .when(metadata)
                .delete(any());
        assertThat(with()).containsOnly(Fitness.FIT);
    }

    private static String nameOf(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** The second round reads the reports of the first. */
    private List<Fitness> with(String... brokenLinks) {
        broken.clear();
        broken.addAll(List.of(brokenLinks));
        checks.forEach(FitnessCheck::round);
        checks.forEach(FitnessCheck::round);
        return checks.stream().map(FitnessCheck::fitness).toList();
    }

    private static boolean may(Duty duty, Fitness fitness) {
        return fitness.against(duty).isEmpty();
    }

    @Test
    void oneBrokenLinkIsNamedButMovesNothing() {
        List<Fitness> found = with("ab");

        assertThat(found.getFirst().findings())
                .map(Finding::text)
                .singleElement()
                .asString()
                .startsWith("Broker a gets no answer from b,");
        assertThat(found).allMatch(fitness -> may(Duty.OWN, fitness));
    }

    @Test
    void aBrokerThatNobodyCanCallOwnsNothingUntilTheyCan() {
        List<Fitness> found = with("ba", "ca");

        assertThat(found.getFirst().findings()).map(Finding::cause).containsExactly(Cause.UNREACHABLE);
        assertThat(found).map(fitness -> may(Duty.OWN, fitness)).containsExactly(false, true, true);
        assertThat(found).allMatch(fitness -> may(Duty.SERVE, fitness));

        assertThat(with()).containsOnly(Fitness.FIT);
        assertThat(reports).isEmpty();
    }

    /** It would give new messages an old date, and retention would delete them as soon as a majority agrees. */
    @Test
    void withoutAMajorityOfClocksOnlyTheLatestOwnsPartitions() {
        clockErrors.put("a", Duration.ofDays(-2));
        broken.addAll(List.of("ac", "bc"));
        List<FitnessCheck> started = ALL.stream().limit(2).map(this::checkOf).toList();
        started.forEach(FitnessCheck::confirmClock);

        assertThat(started).map(check -> may(Duty.STAND_IN, check.fitness())).containsExactly(false, true);
        assertThat(started).map(check -> may(Duty.SERVE, check.fitness())).containsExactly(false, true);
        assertThat(started).noneMatch(check -> may(Duty.DELETE, check.fitness()));

        FitnessCheck behind = started.getFirst();
        broken.add("ab");
        behind.confirmClock();
        assertThat(may(Duty.STAND_IN, behind.fitness()))
                .as("after a missed answer")
                .isFalse();

        broken.clear();
        clockErrors.clear();
        behind.round();
        assertThat(behind.fitness()).isEqualTo(Fitness.FIT);
    }

    /** With a clock that is ahead, it would hand out scheduled jobs early, and schedule new ones too late. */
    @Test
    void aBrokerThatStartsWithoutAMajorityOfClocksLeavesAllToOneThatKnowsTheTime() {
        clockErrors.put("a", Duration.ofDays(2));
        withShare.add(ALL.get(1));
        assertThat(with("ac", "bc").get(1)).matches(fitness -> may(Duty.OWN, fitness));

        FitnessCheck restarted = checkOf(ALL.getFirst());
        restarted.confirmClock();
        assertThat(Duty.values()).noneMatch(duty -> may(duty, restarted.fitness()));

        withShare.clear();
        assertThat(Duty.values())
                .filteredOn(duty -> may(duty, restarted.fitness()))
                .containsExactly(Duty.STAND_IN, Duty.SERVE);

        clockErrors.clear();
        restarted.confirmClock();
        assertThat(restarted.fitness()).isEqualTo(Fitness.FIT);
    }

    @Test
    void aBrokerThatCanCallNobodyBlamesItself() {
        List<Fitness> found = with("ab", "ac");

        assertThat(found).map(fitness -> may(Duty.OWN, fitness)).containsExactly(false, true, true);
        assertThat(found).map(fitness -> may(Duty.SERVE, fitness)).containsExactly(false, true, true);
    }
}
