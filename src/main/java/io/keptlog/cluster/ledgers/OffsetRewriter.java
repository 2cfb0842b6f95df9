// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when the ledger of an {@link OffsetLedger} is replaced before it is full: to shorten the next owner's replay,
 * to follow a change of the quorums, or to leave a doubtful bookie. Writers wait meanwhile, and each attempt fails as
 * {@link OffsetRoller#roll(Deadline)} does. Thread-safe, unless a method says otherwise.
 */
public final class OffsetRewriter {
    private static final Logger LOG = LoggerFactory.getLogger(OffsetRewriter.class);

    /** After a kill, the next owner reads each entry with a request of its own, so {@link #shortenWhenDue} keeps them near this number. */
    private static final int SHORT_ENTRIES = 1_000;
    /** Reading this many entries takes about as long as starting a new ledger. */
    private static final int FEW_ENTRIES = 20;
    /** Writers wait for a new ledger, so shortening happens at most this often, and its snapshot may take a tenth of that time. */
    private static final int SHORTEN_EVERY_MILLIS = 10_000;

    private static final int SHORTEN_MAX_MILLIS = 1_000;
    private static final int SMALL_SNAPSHOT_MAX_BYTES = 1 << 20;
    /** A quiet broker also rewrites larger snapshots. One with pending results of jobs can have more than 2 MiB. */
    private static final int QUIET_SNAPSHOT_MAX_BYTES = 4 << 20;

    private static final int FOLLOW_AGAIN_MILLIS = 30_000;

    private final ReentrantLock lock;
    private final OffsetState state;
    private final OffsetWriter writer;
    private final OffsetRoller roller;

    /** When {@link #follow} tries again. It is null while the present ledger has the wanted quorums. */
    private volatile @Nullable Deadline followDue;

    private volatile Deadline shortenDue = Deadline.inMillis(0);

    OffsetRewriter(ReentrantLock lock, OffsetState state, OffsetWriter writer, OffsetRoller roller) {
        this.lock = lock;
        this.state = state;
        this.writer = writer;
        this.roller = roller;
    }

    /**
     * Moves the offsets to a ledger with this policy, unless they have it. If that fails, the present ledger stays until a
     * later call. One thread at a time calls this.
     */
    public void follow(QuorumPolicy wanted, BooleanSupplier enoughBookies) {
        Deadline due = followDue;
        if ((!wanted.equals(roller.policy) || (due != null && due.passed())) && enoughBookies.getAsBoolean()) {
            roller.policy = wanted;
            followDue = Deadline.inMillis(FOLLOW_AGAIN_MILLIS);
            lock.lock();
            try {
                if (roller.hasLedger()) {
                    rewriteIfOn(bookie -> true);
                }
                followDue = null;
            } catch (KeptlogException e) {
                LOG.warn(
                        "Consumer offsets and claims keep their old quorums until a later attempt succeeds: path={} wanted={}: {}",
                        roller.path,
                        wanted,
                        e.reason());
            } finally {
                lock.unlock();
            }
        }
    }

    /** Starts a new ledger, which has all its copies, if the present one is a former owner's or uses a doubtful bookie. */
    public void rewriteIfOn(Predicate<String> doubtful) {
        lock.lock();
        try {
            if (!writer.isOpen()) {
                throw ClusterErrors.unavailable("The consumer offsets are not open.");
            }
            WriteHandle ledger = writer.ledger();
            if (ledger == null
                    || LedgerClient.ensembles(ledger.getLedgerMetadata()).values().stream()
                            .flatMap(List::stream)
                            .anyMatch(doubtful)) {
                roller.roll();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Starts a new ledger if the present one has become long. One thread at a time calls this. */
    public void shortenWhenDue(BooleanSupplier enoughBookies) {
        if (writer.entriesSinceSnapshot() > SHORT_ENTRIES && shortenDue.passed()) {
            shortenDue = Deadline.inMillis(SHORTEN_EVERY_MILLIS);
            shorten(enoughBookies);
        }
    }

    /** Starts a new ledger if its snapshot is small, so that the next owner has little to read. */
    public void shorten(BooleanSupplier enoughBookies) {
        if (writer.lastConfirmed().entryId() > FEW_ENTRIES && enoughBookies.getAsBoolean()) {
            shortenIf(snapshotBytes -> snapshotBytes <= SMALL_SNAPSHOT_MAX_BYTES);
        }
    }

    /** Starts a new ledger if that saves the next owner more than writing its snapshot costs. */
    public void shortenReplay() {
        long saved = writer.cost.sinceSnapshot();
        if (saved >= ReplayCost.WORTH_A_SNAPSHOT) {
            shortenIf(snapshotBytes ->
                    snapshotBytes <= QUIET_SNAPSHOT_MAX_BYTES && ReplayCost.ofEntry(snapshotBytes) <= saved);
        }
    }

    private void shortenIf(LongPredicate acceptsSnapshotBytes) {
        var deadline = Deadline.inMillis(SHORTEN_MAX_MILLIS);
        if (!deadline.tryLock(lock)) {
            return;
        }
        try {
            if (writer.isOpen() && acceptsSnapshotBytes.test(state.snapshotBytes())) {
                roller.roll(deadline);
            }
        } catch (KeptlogException e) {
            LOG.debug("the ledger of {} was not shortened: {}", roller.path, e.reason());
        } finally {
            lock.unlock();
        }
    }
}
