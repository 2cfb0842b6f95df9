// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.NodeAdversary.Fault;
import io.keptlog.domain.Deadline;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks the alerts of a long run of nodes. The first time, a fault that needs a person stays until its alert fires. The
 * adversary then does what the alert advises, and the alert must end. For one thread.
 */
final class AlertJudge {
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final Duration LONGEST_WAIT_OF_A_RULE = Prometheus.shortened(20);

    /** No fault of a run loses anything. */
    private static final Set<String> LOSSES =
            Set.of("KeptlogMessagesLost", "KeptlogGroupLostMessages", "KeptlogArchiveHasHoles");

    /** @param advice words of its description that lead to the adversary's cure */
    private record Alert(String name, String advice, List<Enum<?>> faults) {
        Alert(String name, String advice, Enum<?>... faults) {
            this(name, advice, List.of(faults));
        }
    }

    private static final List<Alert> EXPECTED = List.of(
            new Alert("KeptlogDown", "all nodes with their disks", Fault.STOP_ALL, Fault.POWER_CUT),
            new Alert("KeptlogInstanceDown", "start it", Fault.KILL, Fault.KILL_TWO, Fault.SLOW_LOOKUP),
            new Alert("KeptlogInstanceDown", "full or failing disk", Fault.FULL_DISK, Fault.FAILING_SYNCS),
            new Alert("KeptlogInstanceDown", "paused", Fault.FREEZE),
            new Alert("KeptlogBookieDown", "with an empty directory", Fault.REPLACE_DISK),
            new Alert("KeptlogBrokerWithoutSession", "the network", Fault.CUT),
            new Alert("KeptlogFault", "a wrong clock", Fault.CLOCK_AHEAD, Fault.CLOCK_BEHIND),
            new Alert(
                    "KeptlogNotRedundant",
                    "cluster status says why",
                    Fault.SPLIT,
                    Fault.INBOUND_CUT,
                    Fault.OUTBOUND_CUT,
                    Fault.STALLED_DISK),
            new Alert("KeptlogBookieNearlyFull", "Free or enlarge", Fault.LOW_DISK),
            new Alert("KeptlogDiskStalled", "file system frozen", Fault.ONE_FROZEN_DISK, Stalls.Kind.FROZEN_DISK),
            new Alert("KeptlogLogBlocked", "reads the standard output", Stalls.Kind.BLOCKED_LOG),
            new Alert("KeptlogGroupWithoutWorker", "Start its workers", Stalls.Kind.KILLED_WORKERS),
            new Alert("KeptlogCertificateInvalid", "Replace its files", Stalls.Kind.EXPIRED_CERTIFICATE));

    private final @Nullable Prometheus prometheus;
    private final History known;
    private final Set<Enum<?>> tried = new HashSet<>();

    AlertJudge(ChaosPlan plan, ChaosCluster cluster, History known) throws IOException {
        this.prometheus =
                plan.runsInTheBuild() ? null : new Prometheus(plan.directory().resolve("prometheus"), cluster);
        this.known = known;
    }

    /** Call it while the fault is in place. */
    void requireAlert(Enum<?> fault) {
        for (Alert alert : expected(fault)) {
            require(
                    alert.name() + " during " + fault,
                    Duration.ZERO,
                    firing -> firing.getOrDefault(alert.name(), "").contains(alert.advice()));
        }
    }

    /** Call it before the fault, so that no alert of an earlier one counts. */
    void requireNoAlert(Enum<?> fault) {
        for (Alert alert : expected(fault)) {
            require(
                    "no " + alert.name() + " without " + fault,
                    Duration.ZERO,
                    firing -> !firing.containsKey(alert.name()));
        }
    }

    void cured(Enum<?> fault) {
        requireNoAlert(fault);
        tried.add(fault);
    }

    private List<Alert> expected(Enum<?> fault) {
        return EXPECTED.stream()
                .filter(alert -> alert.faults().contains(fault) && !tried.contains(fault))
                .toList();
    }

    /** Call it when the cluster is healthy. */
    void requireSilence() {
        require("no alert in a healthy cluster", LONGEST_WAIT_OF_A_RULE, Map::isEmpty);
        if (prometheus != null) {
            List<String> fired = prometheus.fired();
            System.out.println("alerts so far: " + fired);
            fired.stream()
                    .filter(LOSSES::contains)
                    .forEach(name -> known.violation(name + " has fired without a loss"));
        }
    }

    private void require(String what, Duration during, Predicate<Map<String, String>> condition) {
        if (prometheus == null) {
            return;
        }
        var limit = Deadline.in(LIMIT);
        var held = Deadline.in(during);
        while (true) {
            Map<String, String> firing = prometheus.firing();
            String state = what + "; these fire: " + firing.keySet();
            if (condition.test(firing)) {
                if (held.passed()) {
                    System.out.println("  Prometheus has " + state);
                    return;
                }
            } else if (limit.passed()) {
                System.out.println("  Prometheus should have " + state);
                known.violation("Prometheus should have " + state);
                return;
            } else {
                held = Deadline.in(during);
            }
            Await.pause(1_000);
        }
    }
}
