// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.LeaderProtocol.ArchivedEnd;
import io.keptlog.archive.LeaderProtocol.AwaitRequest;
import io.keptlog.archive.LeaderProtocol.AwaitResponse;
import io.keptlog.archive.LeaderProtocol.Heartbeat;
import io.keptlog.archive.LeaderProtocol.Request;
import io.keptlog.archive.LeaderProtocol.StatusUpdate;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ArchiveStatus.State;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.storage.Archive;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ArchivedCluster.Choice;
import io.keptlog.storage.ArchivedCluster.Election;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/**
 * Every broker's access to the cluster's archive. One elected broker, the archive leader, runs the {@link Archiver}. Twice a second, each broker takes part
 * in that election and sends the leader a heartbeat, whose response says how far each partition is archived. So every broker can confirm {@code archived}
 * writes and hold retention back, even if its own settings name another archive or none. Thread-safe.
 */
public final class BrokerArchive implements RunningArchive {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerArchive.class);
    private static final JsonMapper JSON = JsonMapper.shared();

    private static final Duration ROUND_EVERY = Duration.ofMillis(500);

    /**
     * The time limit of one call to the leader. A write that must wait longer calls again, and so reaches a new leader
     * if there is one.
     */
    private static final Duration CALL_WAIT = Duration.ofSeconds(2);

    private static final Duration RETRY_BACKOFF = Duration.ofMillis(100);

    private static final Duration QUOTA_TTL = Duration.ofSeconds(3);

    /**
     * The status says that no broker archives when the leader has been silent for this long. An election normally takes
     * less time.
     */
    private static final Duration LEADER_TIMEOUT = Duration.ofSeconds(30);

    /**
     * A leader whose commits have failed for this long resigns, if another broker can reach the store. The cause may be
     * local, such as a read-only mount. If commits fail everywhere, the brokers take turns.
     */
    private static final Duration FAILING_MAX = Duration.ofMinutes(1);

    /** After resigning, a broker stays out of the election for this long. */
    private static final Duration ELECTION_BACKOFF = Duration.ofSeconds(3);

    private final @Nullable ArchiveSettings settings;
    private final ArchivedCluster cluster;
    private final InstantSource clock;
    private final Consumer<Archive> found;
    private final ClusterBacklog backlog;
    private final @Nullable ArchiveProbe probe;
    private final PeriodicTask task = new PeriodicTask("archive-election", ROUND_EVERY, this::round);
    private final CountDownLatch waitsEnded = new CountDownLatch(1);
    private final Map<PartitionRef, ArchivedEnd> ends = new ConcurrentHashMap<>();
    private final TopicQuotas topics = new TopicQuotas(this::quota);

    private volatile Deadline electionBackoff = Deadline.inNanos(0);
    private volatile @Nullable Choice chosen;
    private volatile @Nullable LeaderTerm term;
    private volatile @Nullable StatusUpdate update;
    private volatile LeaderProtocol.BrokerBacklog ownBacklog = LeaderProtocol.BrokerBacklog.NOTHING;

    /** When the leader's last quota stops applying, so that writes are not limited while no broker archives. */
    private volatile Deadline quotaExpiry = Deadline.inNanos(0);

    /** Passes when the leader has not responded for too long. */
    private volatile Deadline leaderTimeout = Deadline.in(LEADER_TIMEOUT);

    /**
     * @param settings null if this broker has no {@code keptlog.archive.url}
     * @param found runs, perhaps repeatedly, when the cluster turns out to have an archive
     */
    public BrokerArchive(
            @Nullable ArchiveSettings settings, ArchivedCluster cluster, InstantSource clock, Consumer<Archive> found) {
        this.settings = settings;
        this.cluster = cluster;
        this.clock = clock;
        this.found = found;
        this.backlog = new ClusterBacklog(cluster, clock);
        this.probe =
                settings == null ? null : new ArchiveProbe(settings.url(), () -> status().state() == State.FAILING);
        // Find out at once whether the cluster has an archive, because retention must not delete messages that are not
        // archived yet.
        this.chosen = cluster.elect(settings == null ? null : "", false).chosen();
    }

    @Override
    public void start() {
        cluster.serve(this::answer);
        if (probe != null) {
            probe.start();
        }
        task.start(Duration.ZERO);
    }

    private void round() {
        try {
            elect(cluster.isServing() && electionBackoff.passed());
            if (exists()) {
                found.accept(this);
                heartbeat();
            }
        } catch (KeptlogException e) {
            LOG.debug("no news of the archive: {}", e.reason());
        }
        topics.wake();
    }

    private void elect(boolean willing) {
        ArchiveProbe.Result own = probe == null ? null : probe.last();
        Choice before = chosen;
        Election election =
                cluster.elect(own == null ? null : own.archiveId(), willing && own != null && own.reaches());
        chosen = election.chosen();
        if (!archiveId(before).equals(archiveId(election.chosen()))) {
            update = null;
            ends.clear();
            leaderTimeout = Deadline.in(LEADER_TIMEOUT);
        }
        LeaderTerm current = term;
        if (current != null && !current.id().equals(election.term())) {
            abandon(current, "its session with the metadata store has ended");
        } else if (current != null && own != null && shouldResign(current, own)) {
            resign(current, "its commits fail, and another broker can reach the archive");
            return;
        } else if (current != null && current.isCutOff()) {
            resign(current, "no other broker reaches it; check its clock and its peer port");
            return;
        }
        if (term == null && election.term() != null) {
            LOG.info("This broker archives for the cluster.");
            var begun = new LeaderTerm(election.term(), Objects.requireNonNull(settings), cluster, backlog, clock);
            term = begun;
            begun.archiver().start();
        }
    }

    private void resign(LeaderTerm ended, String why) {
        abandon(ended, why);
        electionBackoff = Deadline.in(ELECTION_BACKOFF);
        cluster.resign();
    }

    private static boolean shouldResign(LeaderTerm current, ArchiveProbe.Result own) {
        boolean hopeless = current.failingFor().compareTo(FAILING_MAX) > 0 || (own.fresh() && !own.reaches());
        return current.anotherReachesStore() && hopeless;
    }

    private static String archiveId(@Nullable Choice choice) {
        return choice == null ? "" : choice.archiveId();
    }

    private void abandon(LeaderTerm ended, String why) {
        LOG.warn("This broker no longer archives, because {}.", why);
        term = null;
        ended.archiver().abandon();
    }

    private void heartbeat() {
        StatusUpdate last = update;
        ownBacklog = backlog.count(
                tail -> end(tail.ref(), tail.incarnation()),
                last == null ? null : last.status().lastCommit());
        boolean reaches = probe != null
                && probe.last().fresh()
                && probe.last().reaches()
                && cluster.isServing()
                && !hasOtherArchive();
        var heartbeat = new Heartbeat(
                cluster.broker(),
                last == null ? "" : last.term(),
                last == null ? 0 : last.version(),
                ownBacklog,
                reaches,
                topics.congestedRound());
        StatusUpdate now = ask(new Request(heartbeat, null), Deadline.in(CALL_WAIT), StatusUpdate.class);
        now.ends().forEach(end -> ends.put(end.ref(), end));
        if (now.all()) {
            ends.keySet().retainAll(now.ends().stream().map(ArchivedEnd::ref).collect(Collectors.toSet()));
        }
        update = now;
        quotaExpiry = Deadline.in(QUOTA_TTL);
        leaderTimeout = Deadline.in(LEADER_TIMEOUT);
    }

    private <T> T ask(Request request, Deadline deadline, Class<T> answer) {
        return JSON.readValue(cluster.callLeader(JSON.writeValueAsBytes(request), deadline), answer);
    }

    private byte[] answer(byte[] json, Deadline deadline) {
        LeaderTerm current = term;
        if (current == null) {
            throw KeptlogException.retryable(ErrorCode.NOT_PRIMARY, "This broker does not archive.", 1);
        }
        Request request = JSON.readValue(json, Request.class);
        return JSON.writeValueAsBytes(
                request.heartbeat() != null
                        ? current.answer(request.heartbeat())
                        : current.answer(Objects.requireNonNull(request.write()), deadline));
    }

    @Override
    public boolean exists() {
        return settings != null || chosen != null;
    }

    private @Nullable Long end(PartitionRef ref, long incarnation) {
        ArchivedEnd end = ends.get(ref);
        return end == null || end.incarnation() != incarnation ? null : end.offset();
    }

    @Override
    public long archivedEnd(PartitionRef ref, long incarnation) {
        return Objects.requireNonNullElse(end(ref, incarnation), 0L);
    }

    @Override
    public boolean await(PartitionRef ref, long incarnation, long fromOffset, long endOffset, Deadline deadline) {
        return await(ref, incarnation, 0, fromOffset, endOffset, deadline);
    }

    @Override
    public boolean await(
            PartitionRef ref, long incarnation, long epoch, long fromOffset, long endOffset, Deadline deadline) {
        var request = new Request(null, new AwaitRequest(ref, incarnation, epoch, fromOffset, endOffset));
        do {
            try {
                AwaitResponse response = ask(
                        request,
                        Deadline.inNanos(Math.min(CALL_WAIT.toNanos(), deadline.remainingNanos())),
                        AwaitResponse.class);
                if (response.settled()) {
                    ends.computeIfPresent(
                            ref,
                            (same, known) -> known.incarnation() == incarnation
                                            && known.offset() < response.end().offset()
                                    ? response.end()
                                    : known);
                    if (response.archived()) {
                        ends.putIfAbsent(ref, response.end());
                    }
                    return response.archived();
                }
            } catch (KeptlogException e) {
                LOG.debug("a write asks again for the archive: {}", e.reason());
            }
        } while (!Deadline.in(RETRY_BACKOFF).await(waitsEnded) && !deadline.passed());
        return false;
    }

    private CommitBudget.@Nullable Quota quota() {
        StatusUpdate last = update;
        return last == null || quotaExpiry.passed() || waitsEnded.getCount() == 0 ? null : last.quota();
    }

    @Override
    public @Nullable Admission admit(PartitionRef ref, long bytes, Deadline deadline) {
        return topics.admit(ref, bytes, deadline);
    }

    @Override
    public AtRisk behind(PartitionLog log) {
        return backlog.of(log, archivedEnd(log.spec().ref(), log.spec().incarnation()));
    }

    @Override
    public long deletableEnd(PartitionSpec partition) {
        return status().state() == State.REFUSED || isDiskNearlyFull()
                ? Long.MAX_VALUE
                : archivedEnd(partition.ref(), partition.incarnation());
    }

    @Override
    public boolean isDiskNearlyFull() {
        return backlog.isDiskNearlyFull();
    }

    private boolean hasOtherArchive() {
        String own = probe == null ? "" : probe.last().archiveId();
        return !own.isEmpty() && !archiveId(chosen).isEmpty() && !own.equals(archiveId(chosen));
    }

    /** The leader's status, plus this broker's own problems. */
    @Override
    public ArchiveStatus status() {
        StatusUpdate last = update;
        ArchiveStatus told = last == null
                ? new ArchiveStatus(State.STARTING, ownBacklog.behind(), null, null, false, false, 0, 0, List.of())
                : last.status();
        List<String> problems = new ArrayList<>();
        String unreachable = probe == null ? null : probe.last().failure();
        boolean nobody = leaderTimeout.passed() || (last == null && unreachable != null);
        if (nobody) {
            problems.add("No broker archives, or this one cannot reach it.");
        }
        problems.addAll(told.problems());
        if (unreachable != null && !problems.contains(unreachable)) {
            problems.add("Broker " + cluster.broker() + " cannot read its archive. " + unreachable);
        }
        problems.addAll(otherSettings(last));
        return new ArchiveStatus(
                nobody ? State.FAILING : told.state(),
                nobody ? ownBacklog.behind() : told.behind(),
                told.lastCommit(),
                told.lastVerified(),
                told.sameDevice(),
                told.singleWriter(),
                told.damagedObjects(),
                told.holes(),
                problems);
    }

    private List<String> otherSettings(@Nullable StatusUpdate last) {
        Choice choice = chosen;
        if (choice != null && (settings == null || hasOtherArchive())) {
            return List.of("Broker " + cluster.broker() + " never archives, because "
                    + (settings == null
                            ? "it has no keptlog.archive.url"
                            : "its keptlog.archive.url is not the cluster's archive")
                    + ". To change the cluster's archive or turn it off, restart all brokers with the same setting, including the one named "
                    + choice.broker() + ".");
        }
        return settings == null || last == null || last.keep().equals(settings.keep())
                ? List.of()
                : List.of("Brokers " + cluster.broker() + " and " + last.broker()
                        + " differ in keptlog.archive.keep. That of the broker that archives applies.");
    }

    /** Ends only the waits of this broker's writers. A leader goes on archiving for the other brokers. */
    @Override
    public void endWaits() {
        waitsEnded.countDown();
        topics.wake();
    }

    /**
     * Stops archiving on this broker. If it is the cluster's last running broker, it first tries to become the leader,
     * so that it can make a last commit.
     */
    @Override
    public void close() {
        endWaits();
        if (probe != null) {
            probe.close();
        }
        boolean ended = task.end(CALL_WAIT);
        try {
            for (var deadline = Deadline.in(CALL_WAIT); ended && mayBeLast() && !deadline.passed(); ) {
                elect(true);
                Deadline.in(RETRY_BACKOFF).parkUntil(() -> term != null);
            }
            LeaderTerm current = term;
            if (current != null) {
                current.archiver().close();
                term = null;
                cluster.resign();
            }
        } catch (KeptlogException e) {
            LOG.info("Another broker goes on with the archive when this one's session has ended: {}", e.reason());
        }
    }

    private boolean mayBeLast() {
        return term == null && probe != null && probe.last().reaches() && !hasOtherArchive() && !cluster.othersServe();
    }
}
