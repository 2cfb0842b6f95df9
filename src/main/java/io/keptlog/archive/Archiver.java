// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import com.google.common.base.Suppliers;
import io.keptlog.archive.CommitBudget.Quota;
import io.keptlog.archive.ShutdownState.Stage;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.FileSource;
import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.Source;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ArchiveStatus.State;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.log.LogManager;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs a running server up continuously, on a thread of its own: decides when the {@link Committer} makes the next commit, and reports the archive's
 * status. In a cluster it runs only on the archive leader. Neither the server's start nor a write waits for the object store, unless the write asks to be
 * archived or exceeds the {@link CommitBudget}.
 */
public final class Archiver implements RunningArchive {
    private static final Logger LOG = LoggerFactory.getLogger(Archiver.class);

    /** Appending this many bytes starts a commit before the interval is over. */
    private static final long COMMIT_BYTES = 8 << 20;

    /** While writers wait for the archive, commits come this often instead of at the usual interval. */
    private static final Duration WAITERS_EVERY = Duration.ofSeconds(1);

    private static final Duration CHECK_EVERY = Duration.ofMillis(50);
    private static final Duration LAST_COMMIT_WAIT = Duration.ofSeconds(2);
    private static final Duration WARN_EVERY = Duration.ofMinutes(1);
    private static final Duration COUNT_EVERY = Duration.ofMillis(500);
    /**
     * After this time without progress, the status reports the archive as stuck. That catches a local disk that hangs,
     * because calls to it have no deadline.
     */
    private static final Duration STALLED_AFTER = Duration.ofMinutes(10);

    private static final int HOLES_SHOWN_MAX = 10;

    private final ArchiveSettings settings;
    private final Source source;

    private final InstantSource clock;
    private final Backlog backlog;
    private final Supplier<Totals> totals;
    private final Thread thread = Thread.ofPlatform().daemon().name("archive").unstarted(this::run);
    private final ShutdownState shutdown = new ShutdownState();

    private final ArchiveWaiters waiters;
    private final CommitBudget budget;

    /** Used only on a single node. In a cluster, each {@link BrokerArchive} has its own. */
    private final TopicQuotas topicQuotas = new TopicQuotas(this::quota);

    /**
     * The latest round of the {@link CommitBudget} in which a broker has asked for an early commit, because its writers
     * were using up their quota.
     */
    private volatile long congestedRound;

    private volatile @Nullable OpenArchive openArchive;
    private volatile Outcome outcome = new Outcome(State.STARTING, null);

    /** When the thread began its current step, or its latest upload; null while it pauses. */
    private volatile @Nullable Instant busySince;

    /** Only the archiver's own thread uses this field and the next. */
    private @Nullable ObjectStore store;

    private Deadline quietUntil = Deadline.inNanos(0);

    /** Created once the archive's marker has been read. */
    private record OpenArchive(Committer committer, Housekeeper housekeeper, boolean sameDevice) {}

    /**
     * The result of the latest attempt to commit. The state begins as {@code STARTING}, and then changes between
     * {@code RUNNING} and {@code FAILING}. {@code REFUSED} is final.
     *
     * @param reason why it is failing or refused
     */
    private record Outcome(State state, @Nullable String reason) {}

    private record Totals(AtRisk behind, List<Manifest.Hole> holes) {}

    /** @param diskBytes size of the data directory's file system */
    public Archiver(ArchiveSettings settings, FileSource source, LogManager logs, long diskBytes, InstantSource clock) {
        this(settings, source, new DirectoryBacklog(logs, source, diskBytes, clock), clock);
    }

    Archiver(ArchiveSettings settings, Source source, Backlog backlog, InstantSource clock) {
        this.settings = settings;
        this.source = source;
        this.clock = clock;
        this.backlog = backlog;
        this.waiters = new ArchiveWaiters(this::confirmed, backlog, () -> shutdown.reached(Stage.WAITS_ENDED));
        this.budget = new CommitBudget(settings.writeTimeout(), settings.uploadBytesPerSecond(), clock);
        this.totals = Suppliers.memoizeWithExpiration(
                () -> new Totals(backlog.ofAll(confirmed()), backlog.holes(confirmed())), COUNT_EVERY);
    }

    @Override
    public void start() {
        thread.start();
    }

    private void run() {
        for (boolean last = false; !last && !is(State.REFUSED) && !shutdown.reached(Stage.CLOSED); ) {
            last = shutdown.reached(Stage.LAST_COMMIT);
            BooleanSupplier due = nextCommit();
            budget.nextRound();
            topicQuotas.wake();
            attempt(() -> round(due));
            OpenArchive open = openArchive;
            if (open != null) {
                open.housekeeper.startIfDue();
            }
            while (!is(State.REFUSED) && !due.getAsBoolean()) {
                boolean _ = shutdown.await(Stage.LAST_COMMIT, Deadline.in(CHECK_EVERY));
            }
        }
        attempt(this::release);
    }

    private boolean is(State state) {
        return outcome.state == state;
    }

    /** Returns a test for whether the next commit is due. Call it when a commit begins. */
    private BooleanSupplier nextCommit() {
        Deadline regular = Deadline.in(settings.interval());
        Deadline forWaiters = Deadline.in(WAITERS_EVERY);
        long bytes = backlog.appendedBytes();
        return () -> shutdown.reached(Stage.LAST_COMMIT)
                || regular.passed()
                || (waiters.any() && forWaiters.passed())
                || isCurrent(topicQuotas.congestedRound())
                || isCurrent(congestedRound)
                || (!is(State.FAILING) && Math.abs(backlog.appendedBytes() - bytes) >= COMMIT_BYTES);
    }

    private boolean isCurrent(long round) {
        Quota quota = quota();
        return quota != null && quota.round() == round;
    }

    /** Asks for an early commit, if this is the budget's current round. See {@link TopicQuotas#congestedRound}. */
    void congested(long round) {
        if (isCurrent(round)) {
            congestedRound = round;
        }
    }

    /**
     * Returns how much may be appended for the next commit, or null while writes are not limited. They are not limited
     * while the store fails or hangs, because slowing writers down would not help then.
     */
    @Nullable
    Quota quota() {
        Quota quota = budget.quota();
        if (quota == null || shutdown.reached(Stage.WAITS_ENDED)) {
            return null;
        }
        Instant since = busySince;
        return since != null && since.plus(settings.writeTimeout()).isBefore(clock.instant()) ? null : quota;
    }

    @Override
    public @Nullable Admission admit(PartitionRef ref, long bytes, Deadline deadline) {
        return topicQuotas.admit(ref, bytes, deadline);
    }

    private interface Step {
        void run() throws IOException;
    }

    private void attempt(Step step) {
        busySince = clock.instant();
        try {
            step.run();
        } catch (RefusedException e) {
            outcome = new Outcome(State.REFUSED, e.getMessage());
            shutdown.advanceTo(Stage.WAITS_ENDED);
            LOG.error("Nothing is archived. {}", e.getMessage());
        } catch (IOException | KeptlogException e) {
            failed(String.valueOf(e.getMessage()), null);
        } catch (RuntimeException | Error e) {
            // Catch errors such as OutOfMemoryError too, because they would otherwise end this thread, and archiving
            // would stop unnoticed.
            failed("Archiving failed unexpectedly: " + e, e);
        }
        busySince = null;
        wakeWaiters();
    }

    private void failed(String reason, @Nullable Throwable unexpected) {
        budget.suspend();
        outcome = is(State.REFUSED) ? outcome : new Outcome(State.FAILING, reason);
        if (quietUntil.passed() && !shutdown.reached(Stage.CLOSED)) {
            quietUntil = Deadline.in(WARN_EVERY);
            LOG.warn("The archive is falling behind, and the server keeps trying. {}", reason, unexpected);
        }
    }

    private void round(BooleanSupplier commitDue) throws IOException {
        Committer open = openArchive().committer;
        open.commit();
        wakeWaiters();
        if (!shutdown.reached(Stage.LAST_COMMIT)) {
            open.probe();
        }
        // Do at least one step of repacking after each commit, so that it makes progress even if the next commit is
        // already due.
        boolean more = !shutdown.reached(Stage.LAST_COMMIT) && open.repack();
        if (!is(State.RUNNING)) {
            LOG.info(
                    "The archive is up to date: commit={}",
                    Objects.requireNonNull(open.confirmed()).number());
            outcome = new Outcome(State.RUNNING, null);
            budget.resume();
        }
        while (more && !commitDue.getAsBoolean()) {
            more = open.repack();
        }
    }

    private OpenArchive openArchive() throws IOException {
        OpenArchive known = openArchive;
        if (known == null) {
            store = store == null ? settings.url().open() : store;
            var _ = ArchiveMarker.read(store);
            var committer = new Committer(store, source, settings.forCommits(), uploadThrottle(), clock);
            var housekeeper = new Housekeeper(committer, store, settings, clock, shutdown, () -> is(State.FAILING));
            known = new OpenArchive(committer, housekeeper, backlog.sharesDeviceWith(store));
            openArchive = known;
        }
        return known;
    }

    private Throttle uploadThrottle() {
        var rateLimiter = shutdown.rateLimiter(settings.uploadBytesPerSecond(), Stage.CLOSED);
        return new Throttle() {
            @Override
            public void before(long bytes) throws IOException {
                busySince = null;
                rateLimiter.before(bytes);
                busySince = clock.instant();
            }

            @Override
            public void uploaded(long frameBytes, long nanos) {
                budget.uploaded(frameBytes, nanos);
                topicQuotas.wake();
            }
        };
    }

    /** Why commits make no progress, or null. */
    private @Nullable String whyStuck() {
        Instant since = busySince;
        return since != null && since.plus(STALLED_AFTER).isBefore(clock.instant())
                ? "Archiving has made no progress since " + since + ": the archive or the disk does not answer."
                : outcome.reason;
    }

    private void release() throws IOException {
        if (store != null) {
            store.close();
        }
        OpenArchive open = openArchive;
        if (open != null) {
            open.committer.close();
        }
    }

    private void wakeWaiters() {
        topicQuotas.wake();
        waiters.wake();
    }

    Committer.@Nullable Confirmed confirmed() {
        OpenArchive open = openArchive;
        return open == null || is(State.REFUSED) ? null : open.committer.confirmed();
    }

    @Override
    public long archivedEnd(PartitionRef ref, long incarnation) {
        return Backlog.archivedEnd(confirmed(), ref, incarnation);
    }

    @Override
    public boolean await(PartitionRef ref, long incarnation, long fromOffset, long endOffset, Deadline deadline) {
        budget.writeWaits();
        return waiters.await(ref, incarnation, fromOffset, endOffset, deadline);
    }

    @Override
    public AtRisk behind(PartitionLog log) {
        return backlog.of(log, confirmed());
    }

    @Override
    public long deletableEnd(PartitionSpec partition) {
        return is(State.REFUSED) || isDiskNearlyFull()
                ? Long.MAX_VALUE
                : archivedEnd(partition.ref(), partition.incarnation());
    }

    @Override
    public boolean isDiskNearlyFull() {
        return backlog.isDiskNearlyFull();
    }

    @Override
    public ArchiveStatus status() {
        OpenArchive open = openArchive;
        Committer.Confirmed now = confirmed();
        Totals counted = totals.get();
        String failed = whyStuck();
        List<String> problems = new ArrayList<>(Stream.ofNullable(failed).toList());
        int damaged = open == null ? 0 : open.committer.damagedObjects();
        if (damaged > 0) {
            problems.add("Objects of the archive are missing or damaged (" + damaged
                    + "). The server is uploading their content again.");
        }
        boolean sameDevice = open != null && open.sameDevice;
        if (sameDevice) {
            problems.add("The archive is on the same device as the data directory, and would be lost with it.");
        }
        if (open != null) {
            problems.addAll(open.committer.problems());
            problems.addAll(open.housekeeper.problems());
        }
        counted.holes.stream().limit(HOLES_SHOWN_MAX).forEach(hole -> problems.add(hole.text()));
        long verified = open == null ? 0 : open.committer.verifiedMillis();
        State state = is(State.REFUSED)
                ? State.REFUSED
                : failed != null ? State.FAILING : now == null ? State.STARTING : State.RUNNING;
        return new ArchiveStatus(
                state,
                counted.behind,
                now == null ? null : Instant.ofEpochMilli(now.summary().momentMillis()),
                verified == 0 ? null : Instant.ofEpochMilli(verified),
                sameDevice,
                open != null && open.committer.isUnfenced(),
                damaged,
                counted.holes.size(),
                problems);
    }

    /** Stops without a last commit, because another broker archives now. */
    void abandon() {
        shutdown.advanceTo(Stage.CLOSED);
        wakeWaiters();
    }

    @Override
    public void endWaits() {
        shutdown.advanceTo(Stage.WAITS_ENDED);
        wakeWaiters();
    }

    @Override
    public void close() {
        endWaits();
        shutdown.advanceTo(Stage.LAST_COMMIT);
        if (thread.isAlive() && !Deadline.in(LAST_COMMIT_WAIT).join(thread)) {
            LOG.warn("The archive did not take the last commit in time; the next start catches up");
        }
        shutdown.advanceTo(Stage.CLOSED);
    }
}
