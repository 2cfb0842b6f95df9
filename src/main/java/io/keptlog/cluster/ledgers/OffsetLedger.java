// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.Iterators;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The consumer offsets of one partition, with the claims of its groups: a map in memory, and a ledger with a snapshot and all changes since. A value in the metadata store names the ledger. Each
 * opening, and each change after {@value #ENTRIES_MAX} entries, writes a snapshot to a new ledger, switches the name by compare-and-set and deletes the old
 * ledger. A former owner's ledger is fenced before it is read. There is no ledger before the first write. Thread-safe.
 *
 * <p>After a failed write, the outcome of all unanswered writes is unknown, and {@link #broken} says that the offsets must be opened again.
 */
public final class OffsetLedger implements LedgerSyncTarget, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OffsetLedger.class);
    private static final int ENTRIES_MAX = 20_000;
    /** Records of claims can be large, and the next owner reads them all. */
    private static final int BYTES_MAX = 32 << 20;

    /** Of a snapshot. Otherwise the last entries of a large one would time out behind the others, at each attempt. */
    private static final int UNANSWERED_MAX_BYTES = 1 << 20;

    private static final int ENTRY_COST_MIN_BYTES = 1 << 10;
    private static final int SHARED_ENTRY_MAX_BYTES = 256 << 10;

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

    private static final int BUSY_MILLIS = 60_000;

    private static final int OPEN_WAIT_MILLIS = 20_000;
    private static final int RECOVER_AGAIN_MILLIS = 1_000;
    private static final int REWRITE_AGAIN_MILLIS = 30_000;

    private final LedgerClient client;
    private final ClusterMetadata metadata;
    private final String path;
    private final BookieMonitor bookieMonitor;
    private final ConsumerLimit limit;
    private final AtomicLong numbers;
    private final long firstNumber;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final ReplayCost cost = new ReplayCost();

    // Guarded by the lock.
    private final Map<ConsumerKey, ConsumerOffset> offsets = new HashMap<>();
    private final Map<ConsumerKey, ClaimRecords> claims = new HashMap<>();
    private final OffsetChangeFeed feed = new OffsetChangeFeed(offsets, claims);
    /** The number of each consumer's last change, until it is confirmed. */
    private final Map<ConsumerKey, Long> unconfirmed = new HashMap<>();

    /** By the number that they wait for, so that an answer does not wake the writers of later entries. */
    private final NavigableMap<Long, CompletableFuture<Void>> writers = new TreeMap<>();

    private @Nullable Pointer pointer;
    private @Nullable WriteHandle ledger;
    private long confirmed;
    private long newest;
    private long entries;
    private int entriesInFlight;
    /** Records that wait for an answer to the entries in flight, and then share one. The last has the number {@link #newest}. */
    private final List<byte[]> waiting = new ArrayList<>();

    private int waitingBytes;
    /** Of the next ledger. */
    private volatile QuorumPolicy policy;

    /** When {@link #follow} replaces the present ledger; null while that has the wanted policy. */
    private volatile @Nullable Deadline rewriteDue;

    private volatile boolean sharesEntries;
    private volatile long lastOfSnapshot;
    private volatile Deadline shortenDue = Deadline.inMillis(0);
    private volatile Deadline busyUntil = Deadline.inMillis(0);

    private long bytes;
    private volatile EntryPosition lastConfirmed = EntryPosition.NONE;
    private boolean broken;
    private boolean closing;
    /** Set if the former ledger is not {@link LedgerRecovery.End#complete}. The offsets can then only be read, and are opened again at this time. */
    private @Nullable Deadline recoverAgain;

    /** The stored name of the ledger. */
    private record Pointer(long ledgerId, long version) {
        static @Nullable Pointer read(ClusterMetadata metadata, String path) {
            ClusterMetadata.Value value = metadata.get(path);
            return value == null ? null : new Pointer(Long.parseLong(value.text()), value.version());
        }
    }

    /**
     * Fences the former owner and reads its offsets.
     *
     * @param numbers gives every write of this broker a different number
     * @param highWaterMark the last entry that an earlier owner has seen confirmed
     * @param sharesEntries see {@link #shareEntries}. It also packs the snapshot that this opening writes
     * @param replay is given to the next attempt if this one fails, and must not be used again otherwise
     * @param lost is told the ledger if its bookies have lost entries, or have only bad copies of them. The offsets
     *     then go back to the state before the first of those
     */
    OffsetLedger(
            LedgerClient client,
            ClusterMetadata metadata,
            String partition,
            QuorumPolicy policy,
            BookieMonitor bookieMonitor,
            ConsumerLimit limit,
            AtomicLong numbers,
            EntryPosition highWaterMark,
            boolean sharesEntries,
            OffsetReplay replay,
            LongConsumer lost) {
        this.sharesEntries = sharesEntries;
        this.limit = limit;
        this.client = client;
        this.metadata = metadata;
        this.path = path(partition);
        this.policy = policy;
        this.bookieMonitor = bookieMonitor;
        this.numbers = numbers;
        this.firstNumber = numbers.incrementAndGet();
        this.confirmed = firstNumber;
        this.newest = firstNumber;
        this.pointer = Pointer.read(metadata, path);
        if (pointer != null) {
            takeOver(pointer, recover(pointer.ledgerId(), highWaterMark, replay, lost));
        }
    }

    /** For offsets without a high-water mark. */
    public OffsetLedger(
            LedgerClient client,
            ClusterMetadata metadata,
            String partition,
            QuorumPolicy policy,
            BookieMonitor bookieMonitor,
            ConsumerLimit limit,
            AtomicLong numbers,
            LongConsumer lost) {
        this(
                client,
                metadata,
                partition,
                policy,
                bookieMonitor,
                limit,
                numbers,
                EntryPosition.NONE,
                /* sharesEntries= */ false,
                new OffsetReplay(client),
                lost);
    }

    /** With too few bookies for a new ledger, the offsets can still be read. A new version of the name then stops the former owner from starting one. */
    private void takeOver(Pointer former, boolean recovered) {
        try {
            startLedger();
        } catch (KeptlogException e) {
            if (!recovered || e.code() != ErrorCode.QUORUM_UNAVAILABLE) {
                throw e;
            }
            byte[] same = Long.toString(former.ledgerId()).getBytes(StandardCharsets.UTF_8);
            long version = metadata.replace(path, same, former.version()).orElseThrow(ClusterErrors::notPrimary);
            pointer = new Pointer(former.ledgerId(), version);
        }
    }

    private static String path(String partition) {
        return ClusterMetadata.ROOT + "/offsets/" + partition;
    }

    /** Returns false if nothing is left of the offsets. */
    private boolean recover(long ledgerId, EntryPosition highWaterMark, OffsetReplay replay, LongConsumer lost) {
        var deadline = Deadline.inMillis(OPEN_WAIT_MILLIS);
        // The ledger's snapshot was confirmed before the pointer named it, so it had at least one entry.
        var mark = new EntryPosition(ledgerId, highWaterMark.ledgerId() == ledgerId ? highWaterMark.entryId() : 0);
        LedgerRecovery.End end = LedgerRecovery.recover(client, ledgerId, mark, deadline);
        recoverAgain = end.complete() ? null : Deadline.inMillis(RECOVER_AGAIN_MILLIS);
        long read = replay.read(ledgerId, end.entries(), deadline);
        if (read < Math.max(end.entries(), mark.entryId() + 1)) {
            lost.accept(ledgerId);
        }
        offsets.putAll(replay.offsets);
        claims.putAll(replay.claims);
        return read > 0;
    }

    /** The last entry that the bookies have confirmed to this owner. Never waits. */
    EntryPosition lastConfirmed() {
        return lastConfirmed;
    }

    /** The offset after the newest message that a consumer has committed or a group has claimed; 0 if there is none. */
    long consumedEnd() {
        return locked(() -> LongStream.concat(
                        offsets.values().stream().mapToLong(stored -> stored.offset() + 1),
                        claims.values().stream()
                                .mapToLong(records -> records.last().end()))
                .max()
                .orElse(0));
    }

    /** Replaces the present ledger by a new one that begins with a snapshot. */
    private void startLedger() {
        startLedger(Deadline.inMillis(OPEN_WAIT_MILLIS));
    }

    private void startLedger(Deadline deadline) {
        if (recoverAgain != null) {
            throw ClusterErrors.unavailable("The newest consumer offsets need another bookie for their copies.");
        }
        CompletableFuture<WriteHandle> created = client.createLedger(policy, path.getBytes(StandardCharsets.UTF_8));
        WriteHandle fresh;
        long snapshotEnd;
        try {
            fresh = deadline.get(created);
            snapshotEnd = writeSnapshot(fresh, deadline);
        } catch (ExecutionException | TimeoutException e) {
            var ignored = created.thenCompose(unused -> client.deleteLedger(unused.getId()));
            throw ClusterErrors.unavailable("No ledger can be created for the consumer offsets", e);
        }
        Pointer former = pointer;
        Pointer moved = movePointer(fresh.getId());
        if (moved == null) {
            broken = true;
            var ignored = client.deleteLedger(fresh.getId());
            throw ClusterErrors.notPrimary("Another broker has taken over the consumer offsets.");
        }
        pointer = moved;
        ledger = fresh;
        // The snapshot includes every write before it, whether or not that was answered.
        confirmed = newest;
        entries = 1;
        bytes = 0;
        entriesInFlight = 0;
        waiting.clear();
        waitingBytes = 0;
        lastOfSnapshot = snapshotEnd;
        cost.snapshotTaken();
        lastConfirmed = new EntryPosition(fresh.getId(), snapshotEnd);
        if (former != null) {
            // A crash before this leaves a small ledger that nothing refers to.
            var ignored = client.deleteLedger(former.ledgerId());
        }
    }

    static boolean exists(ClusterMetadata metadata, String partition) {
        return Pointer.read(metadata, path(partition)) != null;
    }

    /**
     * Moves the offsets to a ledger with this policy, unless they have it. If that fails, the present ledger stays until a
     * later call. One thread at a time calls this.
     */
    public void follow(QuorumPolicy wanted, BooleanSupplier enoughBookies) {
        Deadline due = rewriteDue;
        if ((!wanted.equals(policy) || (due != null && due.passed())) && enoughBookies.getAsBoolean()) {
            policy = wanted;
            // Writers wait during an attempt.
            rewriteDue = Deadline.inMillis(REWRITE_AGAIN_MILLIS);
            try {
                if (locked(() -> pointer != null)) {
                    rewriteIfOn(bookie -> true);
                }
                rewriteDue = null;
            } catch (KeptlogException e) {
                LOG.warn(
                        "Consumer offsets and claims keep their old quorums until a later attempt succeeds: path={} wanted={}: {}",
                        path,
                        wanted,
                        e.reason());
            }
        }
    }

    /** Whether something was written within the last minute, so that the next owner will need the offsets soon. */
    public boolean isBusy() {
        return !busyUntil.passed();
    }

    /** Starts a new ledger if the present one has become long. One thread at a time calls this. */
    public void shortenWhenDue(BooleanSupplier enoughBookies) {
        if (lastConfirmed.entryId() - lastOfSnapshot > SHORT_ENTRIES && shortenDue.passed()) {
            shortenDue = Deadline.inMillis(SHORTEN_EVERY_MILLIS);
            shorten(enoughBookies);
        }
    }

    /** This is an estimate. */
    private long snapshotBytes() {
        return (long) offsets.size() * Long.SIZE
                + claims.values().stream()
                        .flatMap(records -> records.list().stream())
                        .mapToLong(record -> record.body().length)
                        .sum();
    }

    /**
     * Starts a new ledger if its snapshot is small, so that the next owner has little to read. If the bookies fail or take
     * long, the present ledger stays. If the metadata store fails at the last step, the offsets are {@link #broken}.
     */
    public void shorten(BooleanSupplier enoughBookies) {
        if (lastConfirmed.entryId() > FEW_ENTRIES && enoughBookies.getAsBoolean()) {
            shortenIf(snapshotBytes -> snapshotBytes <= SMALL_SNAPSHOT_MAX_BYTES);
        }
    }

    public ReplayCost cost() {
        return cost;
    }

    /**
     * Starts a new ledger if that saves the next owner more than writing its snapshot costs. It fails as {@link #shorten} does.
     */
    public void shortenReplay() {
        long saved = cost.sinceSnapshot();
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
            if (!closing && !broken && acceptsSnapshotBytes.test(snapshotBytes())) {
                startLedger(deadline);
            }
        } catch (KeptlogException e) {
            LOG.debug("the ledger of {} was not shortened: {}", path, e.reason());
        } finally {
            wakeWaiters();
            lock.unlock();
        }
    }

    /** Starts a new ledger, which has all its copies, if the present one is a former owner's or uses a doubtful bookie. */
    public void rewriteIfOn(Predicate<String> doubtful) {
        lock.lock();
        try {
            if (closing || broken) {
                throw ClusterErrors.unavailable("The consumer offsets are not open.");
            }
            if (ledger == null
                    || LedgerClient.ensembles(ledger.getLedgerMetadata()).values().stream()
                            .flatMap(List::stream)
                            .anyMatch(doubtful)) {
                startLedger();
                wakeWaiters();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the last entry. BookKeeper confirms entries in their order, so one stands for all before it. */
    private long writeSnapshot(WriteHandle to, Deadline deadline) throws ExecutionException, TimeoutException {
        Iterator<byte[]> records = Iterators.concat(Iterators.transform(
                claims.entrySet().iterator(),
                group -> Iterators.transform(
                        group.getValue().list().iterator(), record -> OffsetEntry.claims(group.getKey(), record))));
        Iterator<byte[]> parts = Iterators.concat(
                OffsetEntry.snapshot(offsets.values()).iterator(),
                sharesEntries
                        ? OffsetEntry.packed(Iterators.peekingIterator(records), SHARED_ENTRY_MAX_BYTES)
                        : records);
        long last = -1;
        for (long unanswered = 0; parts.hasNext(); ) {
            byte[] part = parts.next();
            CompletableFuture<Long> written = to.appendAsync(part);
            unanswered += Math.max(part.length, ENTRY_COST_MIN_BYTES);
            if (unanswered >= UNANSWERED_MAX_BYTES || !parts.hasNext()) {
                last = deadline.get(written);
                unanswered = 0;
            }
        }
        return last;
    }

    /** Returns null if another broker has moved it meanwhile. */
    private @Nullable Pointer movePointer(long ledgerId) {
        byte[] bytes = Long.toString(ledgerId).getBytes(StandardCharsets.UTF_8);
        try {
            OptionalLong version = metadata.replaceByUnique(path, bytes, pointer == null ? -1 : pointer.version());
            return version.isPresent() ? new Pointer(ledgerId, version.getAsLong()) : null;
        } catch (KeptlogException e) {
            // It may have moved, and then nobody would read further writes to the present ledger.
            broken = true;
            throw e;
        }
    }

    /** Forgets the offsets of a deleted partition. Returns the ledger to delete, or null. */
    static @Nullable Long remove(ClusterMetadata metadata, String partition) {
        Pointer pointer = Pointer.read(metadata, path(partition));
        metadata.delete(path(partition));
        return pointer == null ? null : pointer.ledgerId();
    }

    private <T> T locked(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    /** Waits until the consumer's last change is confirmed, because the next owner might not find it otherwise. */
    public OptionalLong get(ConsumerKey consumer, Deadline deadline) {
        return locked(() -> {
            awaitConfirmed(unconfirmed.getOrDefault(consumer, firstNumber), deadline);
            ConsumerOffset stored = find(consumer);
            return stored == null ? OptionalLong.empty() : OptionalLong.of(stored.offset());
        });
    }

    /**
     * @throws KeptlogException INVALID_IDENTIFIER: the offset belongs to another name
     */
    private @Nullable ConsumerOffset find(ConsumerKey consumer) {
        ConsumerOffset found = offsets.get(consumer);
        if (found != null) {
            consumer.requireOwnerOf(found.consumer());
        }
        return found;
    }

    /** Waits for all changes before this call, as {@link #get} does. */
    public List<ConsumerOffset> list(Deadline deadline) {
        return locked(() -> {
            awaitConfirmed(newest, deadline);
            return List.copyOf(offsets.values());
        });
    }

    private void awaitConfirmed(long number, Deadline deadline) {
        deadline.await(changed, () -> confirmed >= number || broken);
        if (confirmed < number) {
            throw closing
                    ? ClusterErrors.notPrimary()
                    : ClusterErrors.unavailable("The newest consumer offset is not confirmed yet.");
        }
    }

    /**
     * @param deadline the write is not started later than this, because the caller has given it up by then
     * @return the number of the write, to wait for
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED (too late), TOO_MANY_CONSUMER_OFFSETS, INVALID_IDENTIFIER: nothing was stored
     */
    public long store(ConsumerKey consumer, long offset, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            ConsumerOffset before = find(consumer);
            if (before == null) {
                limit.requireRoomForAnother(offsets.size());
            }
            boolean nameStored = before != null && before.consumer().name() != null;
            ConsumerOffset now = new ConsumerOffset(consumer, offset).replacing(before);
            long number = append(OffsetEntry.store(nameStored ? consumer.named(null) : consumer, offset));
            offsets.put(consumer, now);
            claims.remove(consumer);
            feed.replaced(consumer);
            unconfirmed.put(consumer, number);
            return number;
        });
    }

    /**
     * @throws KeptlogException CONSUMER_OFFSET_NOT_FOUND, or TRANSIENT_NOT_ACCEPTED as in {@link #store}
     */
    public long delete(ConsumerKey consumer, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            if (find(consumer) == null && !claims.containsKey(consumer)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_OFFSET_NOT_FOUND,
                        "This consumer has no stored offset in this partition.",
                        "consumer_id");
            }
            long number = append(OffsetEntry.delete(consumer));
            offsets.remove(consumer);
            claims.remove(consumer);
            feed.replaced(consumer);
            unconfirmed.put(consumer, number);
            return number;
        });
    }

    /**
     * The changes since the mark, confirmed or not: the results of a job were confirmed before its acknowledgement was sent.
     *
     * @param room see {@link OffsetChangeFeed#take}
     * @return null while the offsets have to be opened again, or wait for a new ledger
     */
    public ArchivedCluster.@Nullable OffsetChanges changesSince(
            ArchivedCluster.OffsetsKnown known, AtomicLong room, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return null;
        }
        try {
            return broken ? null : feed.take(known.ref(), known.mark(), room);
        } finally {
            lock.unlock();
        }
    }

    /** The mark since which nothing has changed; 0 if there is none, or if it would take a wait to tell. */
    public long currentMark() {
        if (!lock.tryLock()) {
            return 0;
        }
        try {
            return broken ? 0 : feed.currentMark();
        } finally {
            lock.unlock();
        }
    }

    /** Lets records share an entry from now on. Call it once all brokers can read such entries. */
    public void shareEntries() {
        sharesEntries = true;
    }

    public ClaimLog claims(int groupId) {
        return new LedgerClaimLog(this, new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, groupId));
    }

    ClaimLog.Position position(ConsumerKey group) {
        return locked(() -> {
            ClaimRecords records = claims.get(group);
            ConsumerOffset stored = offsets.get(group);
            return new ClaimLog.Position(
                    records == null ? 0 : records.last().number(),
                    stored == null ? ClaimRecord.NO_OFFSET : stored.offset());
        });
    }

    ClaimLog.Replay replay(ConsumerKey group) {
        return locked(() -> {
            ClaimRecords records = claims.get(group);
            return new ClaimLog.Replay(position(group), records == null ? List.of() : records.list(), newest);
        });
    }

    /** See {@link ClaimLog#append}. */
    OptionalLong append(ConsumerKey group, ClaimLog.Position after, List<ClaimRecord> records, Deadline deadline) {
        return locked(() -> {
            requireTime(deadline);
            if (!position(group).equals(after)) {
                return OptionalLong.empty();
            }
            if (after.number() == 0 && !offsets.containsKey(group)) {
                limit.requireRoomForAnother(offsets.size());
            }
            for (ClaimRecord record : records) {
                unconfirmed.put(group, append(OffsetEntry.claims(group, record)));
                OffsetEntry.applyClaims(group, record, offsets, claims);
                feed.claimed(group);
            }
            return OptionalLong.of(newest);
        });
    }

    private static void requireTime(Deadline deadline) {
        if (deadline.passed()) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED, "The write could not start in time; nothing was stored.", 1);
        }
    }

    private long append(byte[] record) {
        if (closing) {
            throw ClusterErrors.notPrimary();
        }
        if (broken) {
            throw ClusterErrors.unavailable("The consumer offsets are recovering from a failed write.");
        }
        if (ledger == null || entries >= ENTRIES_MAX || bytes >= BYTES_MAX) {
            startLedger();
        }
        if (waitingBytes + record.length > SHARED_ENTRY_MAX_BYTES) {
            sendWaiting();
        }
        busyUntil = Deadline.inMillis(BUSY_MILLIS);
        newest = numbers.incrementAndGet();
        entries++;
        bytes += record.length;
        waiting.add(record);
        waitingBytes += record.length;
        if (!sharesEntries || entriesInFlight < LedgerAppender.BUSY_FRAMES) {
            sendWaiting();
        }
        return newest;
    }

    private void sendWaiting() {
        if (waiting.isEmpty() || broken) {
            return;
        }
        WriteHandle to = Objects.requireNonNull(ledger);
        long number = newest;
        byte[] entry = OffsetEntry.shared(waiting);
        waiting.clear();
        waitingBytes = 0;
        entriesInFlight++;
        cost.addEntry(entry.length);
        var ignored = to.appendAsync(entry)
                .whenComplete((entryId, failure) -> runWithoutBlocking(() -> answered(to, number, entryId, failure)));
    }

    /** BookKeeper's thread must not wait for the lock, because {@link #startLedger} holds it while it may wait for that thread. */
    private void runWithoutBlocking(Runnable needsLock) {
        if (!lock.tryLock()) {
            Thread.startVirtualThread(needsLock);
            return;
        }
        try {
            needsLock.run();
        } finally {
            lock.unlock();
        }
    }

    /** An answer may overtake earlier ones. BookKeeper confirms entries in their order, so it stands for them too. */
    @SuppressWarnings("ReferenceEquality")
    private void answered(WriteHandle from, long number, @Nullable Long entryId, @Nullable Throwable failure) {
        lock.lock();
        try {
            if (from != ledger) {
                return;
            }
            entriesInFlight--;
            if (failure != null || entryId == null) {
                broken = true;
            } else if (!broken && number > confirmed) {
                confirmed = number;
                lastConfirmed = new EntryPosition(from.getId(), entryId);
                unconfirmed.values().removeIf(n -> n <= confirmed);
            }
            sendWaiting();
            wakeWaiters();
        } finally {
            lock.unlock();
        }
    }

    private void wakeWaiters() {
        changed.signalAll();
        Map<Long, CompletableFuture<Void>> due = broken ? writers : writers.headMap(confirmed, true);
        due.values().forEach(writer -> writer.complete(null));
        due.clear();
    }

    /** Returns when the write is confirmed or never will be, or at the deadline. */
    private void awaitAnswer(long number, Deadline deadline) {
        CompletableFuture<Void> answer = locked(() -> confirmed >= number || number < firstNumber || broken
                ? CompletableFuture.<Void>completedFuture(null)
                : writers.computeIfAbsent(number, unused -> new CompletableFuture<>()));
        deadline.parkUntilDone(answer);
    }

    /** Whether the offsets must be opened again. */
    public boolean broken() {
        return locked(() -> broken || (recoverAgain != null && recoverAgain.passed()));
    }

    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        WriteHandle written;
        long entryId;
        awaitAnswer(end, deadline);
        lock.lock();
        try {
            if (confirmed < end || end < firstNumber) {
                throw new KeptlogException(
                        ErrorCode.PRODUCE_TIMEOUT,
                        "Not enough bookies confirmed the consumer offset in time; it may be stored.");
            }
            written = ledger;
            entryId = lastConfirmed.entryId();
        } finally {
            lock.unlock();
        }
        if (written == null) {
            return Evidence.ON_STABLE_STORAGE;
        }
        List<String> bookies = written.getLedgerMetadata().getAllEnsembles().lastEntry().getValue().stream()
                .map(BookieId::toString)
                .toList();
        Durability reached = bookieMonitor.allSynced(bookies) ? Durability.PERSISTED : Durability.REPLICATED;
        return new Evidence(
                reached,
                Evidence.StoredIn.ACK_QUORUM,
                written.getLedgerMetadata().getAckQuorumSize(),
                written.getId(),
                entryId);
    }

    @Override
    public long persistedEnd() {
        return locked(() -> confirmed);
    }

    /** Refuses new writes. Returns whether those in flight were answered in time. */
    public boolean drain(Deadline deadline) {
        return locked(() -> {
            closing = true;
            return deadline.await(changed, () -> confirmed >= newest || broken);
        });
    }

    /** Refuses further writes. The next owner recovers the ledger. */
    @Override
    public void close() {
        lock.lock();
        try {
            closing = true;
            broken = true;
            wakeWaiters();
            if (ledger != null) {
                var ignored = ledger.closeAsync();
            }
        } finally {
            lock.unlock();
        }
    }
}
