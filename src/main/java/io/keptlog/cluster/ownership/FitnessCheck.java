// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import com.google.common.collect.Maps;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClockWitnesses;
import io.keptlog.cluster.support.ClockWitnesses.Reading;
import io.keptlog.cluster.support.MajorityClock;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The only place that decides this broker's {@link Fitness}. Once a second, it asks other machines for their time, and
 * checks the disks and certificates. It compares this broker's own clock with the agreed time at every call.
 * Thread-safe.
 */
public final class FitnessCheck implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FitnessCheck.class);
    private static final Duration EVERY = Duration.ofSeconds(1);

    /**
     * How long another node may fail to answer before it counts as silent. A dead node has lost its ZooKeeper session
     * by then, so only a node that is still connected is reported as silent.
     */
    private static final Duration SILENT_AFTER = Duration.ofSeconds(15);

    /** How often the other clocks are asked at startup. One try may not be enough, because a new process is slow. */
    private static final int TRIES_AT_START = 3;

    private final Brokers brokers;
    private final MajorityClock clock;
    private final ClockWitnesses witnesses;
    private final String subject;
    private final Duration silentAfter;
    private final PeriodicTask task = new PeriodicTask("fitness-check", EVERY, this::round);

    /**
     * For each machine that is not answering, the time at which it counts as silent. Only the thread that runs the
     * rounds uses this field and the next two.
     */
    private final Map<String, Deadline> answerDue = new HashMap<>();

    private List<Cause> logged = List.of();
    private long reportedBy;

    /** The last reading from each machine whose clock has a vote on the agreed time. */
    private final Map<String, Reading> readings = new ConcurrentHashMap<>();

    private volatile Supplier<List<Finding>> ofMachine = List::of;
    private volatile Supplier<List<Finding>> ofFormat = List::of;
    private volatile List<Finding> ofLastRound = List.of();

    /** @param subject how messages name this node or broker at the start of a sentence, such as "Broker b1" */
    public FitnessCheck(Brokers brokers, MajorityClock clock, ClockWitnesses witnesses, String subject) {
        this(brokers, clock, witnesses, subject, SILENT_AFTER);
    }

    FitnessCheck(Brokers brokers, MajorityClock clock, ClockWitnesses witnesses, String subject, Duration silentAfter) {
        this.silentAfter = silentAfter;
        this.brokers = brokers;
        this.clock = clock;
        this.witnesses = witnesses;
        this.subject = subject;
    }

    public void watchMachine(Supplier<List<Finding>> findings) {
        ofMachine = findings;
    }

    public void watchFormat(Supplier<List<Finding>> findings) {
        ofFormat = findings;
    }

    /**
     * Asks the other machines for their time, until a majority confirms this clock or a few tries have failed. Call
     * this before {@link #start}, and before the time is first used.
     */
    public void confirmClock() {
        for (int i = 0; i < TRIES_AT_START && !clock.isConfirmed(); i++) {
            askClocks();
        }
    }

    public void start() {
        confirmClock();
        task.start(EVERY);
    }

    /**
     * Checks whether this machine was paused, after its session has ended. See {@link MajorityClock#checkForPause}.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE; call this again before the new session is used
     */
    void checkForPause() {
        clock.checkForPause(brokers.storeTime());
    }

    private void askClocks() {
        Map<String, Optional<Reading>> answers = witnesses.ask();
        Map<String, Optional<Reading>> votes = Maps.filterKeys(answers, witnesses::votes);
        readings.keySet().retainAll(votes.keySet());
        votes.forEach((witness, answer) -> answer.ifPresent(reading -> readings.put(witness, reading)));
        clock.learn(votes.values().stream().flatMap(Optional::stream).toList(), votes.size());
        answerDue.keySet().retainAll(answers.keySet());
        answers.forEach((witness, answer) -> {
            if (answer.isPresent()) {
                answerDue.remove(witness);
            } else {
                answerDue.putIfAbsent(witness, Deadline.in(silentAfter));
            }
        });
    }

    void round() {
        askClocks();
        var found = new ArrayList<>(ofMachine.get());
        found.addAll(ofFormat.get());
        found.addAll(ofNetwork());
        ofLastRound = List.copyOf(found);
        logChanges();
    }

    private List<Finding> ofNetwork() {
        List<Broker> others = brokers.live().stream()
                .filter(other -> !other.name().equals(brokers.self().name()))
                .toList();
        List<Broker> silent = others.stream()
                .filter(other -> isSilent(other.name()) || isSilent(other.peerAddress()))
                .toList();
        exchangeReports(silent);
        var found = new ArrayList<Finding>();
        silent.forEach(other -> found.add(new Finding(
                Cause.PEER_SILENT,
                subject + " gets no answer from " + other.name()
                        + ", which still has its session. If it runs, check the network in both directions.")));
        if (isMost(silent.size(), others.size())) {
            found.add(new Finding(
                    Cause.ISOLATED,
                    subject + " cannot call most of the others, so it gives up its partitions."
                            + " Check its outgoing connections; it needs no restart."));
        }
        if (isMost(reportedBy, others.size())) {
            found.add(new Finding(
                    Cause.UNREACHABLE,
                    subject + " cannot be called by most of the others, so it gives up its partitions."
                            + " Check its incoming connections; it needs no restart."));
        }
        return found;
    }

    /**
     * Returns whether {@code some} is more than half of {@code all}, and at least two. A single broken link is not
     * enough, because it does not show which of its two ends is at fault.
     */
    private static boolean isMost(long some, int all) {
        return some > Math.max(1, all / 2);
    }

    private boolean isSilent(String witness) {
        Deadline due = answerDue.get(witness);
        return due != null && due.passed();
    }

    private void exchangeReports(List<Broker> silent) {
        try {
            // Without a lease, ZooKeeper is probably unreachable, and waiting for it would hold up the other checks.
            if (brokers.leaseHolds()) {
                reportedBy = brokers.silenceReports().exchange(silent);
            }
        } catch (KeptlogException e) {
            LOG.debug("the reports of silent brokers were not exchanged: {}", e.reason());
        }
    }

    private void logChanges() {
        // Leave out a lost session, because the node and the balancer already log it.
        List<Finding> now = fitness().findings().stream()
                .filter(finding -> finding.cause() != Cause.CUT_OFF)
                .toList();
        now.stream()
                .filter(finding -> !logged.contains(finding.cause()))
                .forEach(finding -> LOG.warn("{}", finding.text()));
        if (now.isEmpty() && !logged.isEmpty()) {
            LOG.info("{} is fit again.", subject);
        }
        logged = now.stream().map(Finding::cause).toList();
    }

    /** Returns this broker's present fitness. It makes no network calls. */
    public Fitness fitness() {
        var found = new ArrayList<Finding>();
        if (brokers.isCutOff()) {
            found.add(new Finding(
                    Cause.CUT_OFF,
                    Objects.requireNonNullElse(brokers.outage(), "This broker has no session with ZooKeeper.")));
        }
        clock.error().map(this::ofWrongClock).ifPresent(found::add);
        if (!clock.isConfirmed()) {
            boolean doubted = !isAlone() || isBehindAnotherClock() || clock.isFarBehindStore();
            found.add(new Finding(
                    doubted ? Cause.CLOCK_DOUBTED : Cause.CLOCK_UNCONFIRMED,
                    subject + (doubted ? " takes no partitions and" : "")
                            + " deletes nothing, because it finds no majority of clocks within "
                            + MajorityClock.TOLERANCE.toSeconds() + " s of each other." + aboutStore()
                            + " Set the clocks of all machines; they need no restart."
                            + (brokers.live().size() == 1 && clock.storeLead().isEmpty()
                                    ? " If they are right and this stays, start another broker or restart this one."
                                    : "")));
        }

        found.addAll(ofLastRound);
        return new Fitness(List.copyOf(found));
    }

    /** Returns whether no other broker has a share of the partitions. */
    private boolean isAlone() {
        return brokers.active().stream().allMatch(brokers.self()::equals);
    }

    private Finding ofWrongClock(Duration error) {
        boolean alone = isAlone();
        return new Finding(
                alone ? Cause.CLOCK_WRONG_AND_ALONE : Cause.CLOCK_WRONG,
                subject + " has a clock that is " + inWords(error)
                        + " the majority's, so it deletes nothing and "
                        + (alone ? "serves only until another one is fit." : "gives up its partitions.")
                        + aboutStore() + " Set its clock; it needs no restart.");
    }

    private String aboutStore() {
        return clock.storeLead()
                .map(lead -> " The clock of ZooKeeper's leader is " + inWords(lead) + " its own.")
                .orElse("");
    }

    private static String inWords(Duration lead) {
        return lead.abs().plusMillis(500).toSeconds() + " s " + (lead.isNegative() ? "behind" : "ahead of");
    }

    private boolean isBehindAnotherClock() {
        long nanos = System.nanoTime();
        Instant latest = clock.instant().plus(MajorityClock.TOLERANCE);
        return readings.values().stream().anyMatch(other -> other.at(nanos).isAfter(latest));
    }

    @Override
    public void close() {
        boolean _ = task.end(Duration.ZERO);
        witnesses.close();
    }
}
