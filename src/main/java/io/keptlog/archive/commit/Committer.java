// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.JournalCopy;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes one commit at a time: captures a consistent moment of the {@link Source}, uploads the new frames, and writes the commit that names them. Any call
 * may fail at any point and can be repeated, because nothing counts before the store has confirmed the commit. One thread calls {@link #commit} and {@link
 * #repack}; another may verify and clean, and any may read the status.
 */
public final class Committer implements Closeable {
    /**
     * The usual number of bytes of frames in one object. Smaller objects would make the manifest longer, and an upload
     * holds one object in memory.
     */
    public static final int OBJECT_BYTES = 16 << 20;

    private static final int PACKS_PER_OBJECT_MAX = 4;
    private static final int MOMENTS_MAX = 5;
    private static final int PROBLEMS_MAX = 20;
    private static final Duration CHECK_EVERY = Duration.ofMinutes(10);
    private static final Duration PROBE_EVERY = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(Committer.class);

    /** @param singleWriter whether a store without conditional writes is accepted */
    public record Settings(Duration keep, boolean singleWriter, int objectBytes) {}

    /**
     * This record describes the archive's contents as of the newest commit that the store has confirmed.
     *
     * @param number the number of that commit
     * @param logs the commit's partitions. A partition is included only if its archived log is known to match the
     *     server's own log
     * @param skippedEnds the offset after the last message that the server deleted before it could be archived. The key
     *     is the id of the partition's upload, {@link ArchivedLog#copy}. These offsets are only in memory, so a restart
     *     forgets them
     */
    public record Confirmed(
            long number, Manifest.Summary summary, Map<PartitionRef, ArchivedLog> logs, Map<Long, Long> skippedEnds) {}

    private record Session(
            Lineage lineage, PendingCommit pending, Reconciler reconciler, Uploader uploader, Repacker repacker) {}

    private final ObjectStore store;
    private final Source source;
    private final Settings settings;
    private final Throttle throttle;
    private final InstantSource clock;
    private final Instant created;

    /** Keys of objects and commits that the newest state needs, and that were found damaged. */
    private final Set<String> damaged = ConcurrentHashMap.newKeySet();

    /**
     * See {@link Confirmed#skippedEnds}. It is kept when the archive is opened again, because waiting writers still
     * need it. Only the committing thread uses it.
     */
    private final Map<Long, Long> skippedEnds = new HashMap<>();

    private volatile @Nullable Session session;
    private volatile @Nullable Confirmed confirmed;
    private volatile List<String> problems = List.of();
    private volatile boolean unfenced;
    private long checkedMillis;

    /** When the store has last taken a commit or passed a probe. */
    private long reachedMillis;

    private final AtomicBoolean inDoubt = new AtomicBoolean();

    public Committer(ObjectStore store, Source source, Settings settings, Throttle throttle, InstantSource clock) {
        this.store = store;
        this.source = source;
        this.settings = settings;
        this.throttle = throttle;
        this.clock = clock;
        this.created = clock.instant();
    }

    private Session open() throws IOException {
        Session open = session;
        if (open != null) {
            return open;
        }
        Lineage lineage = Lineage.open(store, source);
        Manifest committed = manifest(lineage);
        var pending = new PendingCommit(committed, store, throttle, lineage::nextNumber);
        var builder = new ObjectBuilder(source, settings.objectBytes);
        open = new Session(
                lineage,
                pending,
                new Reconciler(pending, committed.summary(), skippedEnds, settings.keep),
                new Uploader(pending, builder, throttle, settings.objectBytes / PACKS_PER_OBJECT_MAX),
                new Repacker(pending, builder));
        checkedMillis = clock.millis();
        reachedMillis = checkedMillis;
        session = open;
        return open;
    }

    private static Manifest manifest(Lineage lineage) {
        Commits.State head = lineage.head();
        return head == null ? Manifest.EMPTY : head.manifest();
    }

    /**
     * Captures the source's present state, uploads its new frames, and writes the commit. Sends no request when nothing
     * has changed.
     *
     * @throws RefusedException the archive is not this data directory's
     */
    public void commit() throws IOException {
        for (int tries = 1; ; tries++) {
            try {
                commit(open());
                return;
            } catch (RefusedException e) {
                source.requireLeader();
                throw e;
            } catch (Source.SourceChangedException e) {
                if (tries == MOMENTS_MAX) {
                    throw e;
                }
            }
        }
    }

    private void commit(Session open) throws IOException {
        confirm(open);
        Source.Moment moment = source.capture();
        List<String> incomplete = new ArrayList<>(moment.incomplete());
        List<SourceLog> logs = open.reconciler.reconcile(moment, open.lineage.head(), incomplete);
        publish(open);
        requireFence(open);
        open.uploader.upload(logs, moment.millis(), incomplete);

        Manifest before = manifest(open.lineage);
        // If some messages are missing from this commit, keep the previous offsets. The new ones could mark a job as
        // done although the messages that it wrote are not archived.
        JournalCopy offsets = incomplete.isEmpty() ? moment.offsets() : before.offsets();
        if (!incomplete.isEmpty()) {
            incomplete.addFirst(
                    offsets.equals(JournalCopy.EMPTY)
                            ? "The archive has no consumer offsets or claims, because a partition cannot be archived to its end. After a restore, consumers and workers start over."
                            : "Consumer offsets and claims are older than the messages, because a partition cannot be archived to its end.");
        }
        var summary = new Manifest.Summary(
                moment.millis(),
                Math.max(moment.epoch(), before.summary().epoch()),
                open.reconciler.holes(),
                incomplete.stream().limit(PROBLEMS_MAX).toList());
        problems = Stream.concat(incomplete.stream(), open.repacker.problems().stream())
                .limit(PROBLEMS_MAX)
                .toList();
        Manifest after = open.pending.manifest(summary, moment.catalog(), offsets);
        boolean brokenChain = damaged.stream().anyMatch(key -> key.startsWith(Commit.PREFIX));
        if (brokenChain || open.lineage.needsFullManifest(moment.millis()) || differ(before, after)) {
            requireStillThere(open);
            open.lineage.begin(after, brokenChain);
            confirm(open);
            reachedMillis = clock.millis();
        }
        publish(open);
    }

    /**
     * Checks that the archive is still there and takes writes, if no commit has shown that for a minute, or if another
     * call to the store has failed. After a failure, each call checks again.
     */
    public void probe() throws IOException {
        Session open = session;
        long now = clock.millis();
        if (open == null || !(inDoubt.get() || Math.abs(now - reachedMillis) >= PROBE_EVERY.toMillis())) {
            return;
        }
        if (!open.lineage.isStillThere()) {
            throw reopen("The archive no longer has its newest commit.");
        }
        open.lineage.requireWritable();
        inDoubt.set(false);
        reachedMillis = now;
    }

    /** Makes the next {@link #probe} ask the store. Any thread may call this. */
    public void doubtStore() {
        inDoubt.set(true);
    }

    private void requireFence(Session open) throws IOException {
        unfenced = !open.lineage.isConditional();
        if (unfenced && !settings.singleWriter) {
            close();
            throw new IOException(
                    "The store does not keep conditional writes (in a directory: hard links), so it cannot stop a second server from spoiling the archive."
                            + " If only one ever writes there, set keptlog.archive.single-writer=true (for a backup: --single-writer).");
        }
    }

    private static boolean differ(Manifest before, Manifest after) {
        Manifest.Summary was = before.summary();
        var sameMoment =
                new Manifest.Summary(after.summary().momentMillis(), was.epoch(), was.holes(), was.incomplete());
        return !after.equals(
                new Manifest(sameMoment, before.logs(), before.mixed(), before.catalog(), before.offsets()));
    }

    private void requireStillThere(Session open) throws IOException {
        long now = clock.millis();
        if (Math.abs(now - checkedMillis) >= CHECK_EVERY.toMillis()) {
            if (!open.lineage.isStillThere()) {
                throw reopen("The archive no longer has its newest commit.");
            }
            checkedMillis = now;
        }
    }

    /**
     * Sends the unconfirmed commit, if there is one, after checking that the archive is unchanged. That commit may be
     * days old, and another writer may have used its number and deleted it again meanwhile.
     */
    private void confirm(Session open) throws IOException {
        if (open.lineage.hasUnconfirmed()) {
            requireStillThere(open);
        }
        if (!open.lineage.confirm()) {
            throw reopen("A commit from before the restart has arrived late.");
        }
    }

    private Source.SourceChangedException reopen(String why) throws IOException {
        LOG.warn("{} The archive is read again.", why);
        confirmed = null;
        close();
        return new Source.SourceChangedException(why);
    }

    private void publish(Session open) {
        Commits.State head = open.lineage.head();
        if (head == null) {
            return;
        }
        Map<PartitionRef, ArchivedLog> logs = new HashMap<>(head.manifest().logs());
        logs.values().removeIf(log -> !open.pending.matches(log));
        confirmed = new Confirmed(head.header().number(), head.manifest().summary(), logs, Map.copyOf(skippedEnds));
        if (!damaged.isEmpty()) {
            Set<String> needed = head.manifest().objects().map(DataObject::key).collect(Collectors.toSet());
            String base = Commit.key(head.header().base());
            damaged.removeIf(key -> key.startsWith(Commit.PREFIX) ? key.compareTo(base) < 0 : !needed.contains(key));
        }
    }

    /**
     * Does one step of repacking, which the next commit records.
     *
     * @return whether there may be more to do
     */
    public boolean repack() throws IOException {
        Session open = session;
        if (open == null) {
            return false;
        }
        confirm(open);
        return open.repacker.step(damaged, clock.millis());
    }

    /** @return whether anything was due */
    public boolean repackAll() throws IOException {
        boolean any = false;
        while (repack()) {
            any = true;
        }
        return any;
    }

    /**
     * Runs the clean-up for a short-lived command. It assumes that the clock has not jumped since its start.
     *
     * @return the number of objects that were deleted
     */
    public long clean(Throttle rateLimiter) throws IOException {
        return clean(rateLimiter, clock.instant(), created).deletedObjects();
    }

    /**
     * Deletes expired commits and their objects. It does nothing until an attempt to commit has shown that the archive
     * belongs to this source, but that attempt need not have succeeded.
     *
     * @param steadySince the clock is known not to have jumped since then
     */
    public Cleaner.Result clean(Throttle rateLimiter, Instant now, Instant steadySince) throws IOException {
        Session open = session;
        return open == null || confirmed == null
                ? Cleaner.Result.NOTHING
                : new Cleaner(store, open.lineage, rateLimiter).clean(now, steadySince, settings.keep);
    }

    /**
     * Reads back everything that the newest state needs. What is missing or damaged is uploaded again by the next repacking and commit.
     *
     * @return whether all was intact; false also when the archive was closed or read again meanwhile
     */
    public boolean verify(Throttle rateLimiter) throws IOException {
        Session open = session;
        Commits.State head = open == null ? null : open.lineage.head();
        if (open == null || head == null) {
            return false;
        }
        var _ = ArchiveMarker.read(store);
        boolean intact = true;
        try {
            var _ = new Commits(store).state(head.header().number());
        } catch (DamagedArchiveException e) {
            intact = markDamaged(Commit.key(head.header().number()), e);
        }
        for (DataObject object : head.manifest().objects().toList()) {
            rateLimiter.before(object.sizeBytes());
            try {
                object.verify(store, piece -> {});
            } catch (DamagedArchiveException e) {
                // A verification takes long, and the object may have been cleaned up meanwhile. It counts as damaged
                // only if the newest commit still needs it.
                intact &= manifest(open.lineage).objects().noneMatch(object::equals) || markDamaged(object.key(), e);
            }
        }
        return intact && open.lineage.persistVerified(clock.millis());
    }

    /**
     * Marks an object or a commit to be uploaded again. It always returns false, so that callers can assign the result
     * to their flag {@code intact}.
     */
    private boolean markDamaged(String key, DamagedArchiveException e) {
        LOG.error("{} It is uploaded again.", e.getMessage());
        damaged.add(key);
        return false;
    }

    /** Returns what is known to be in the archive, or null until the archive has been read and has a commit. */
    public @Nullable Confirmed confirmed() {
        return confirmed;
    }

    /** Returns whether the archive has been read. If so, a null from {@link #confirmed} means that it has no commit. */
    public boolean isOpen() {
        return session != null;
    }

    /** Partitions that are not archived as they should be, one sentence each. */
    public List<String> problems() {
        return problems;
    }

    public int damagedObjects() {
        return damaged.size();
    }

    /** Whether the store was found to have no conditional writes. */
    public boolean isUnfenced() {
        return unfenced;
    }

    /** Returns the Unix time at which the archive was last verified without damage, or 0 if it never was. */
    public long verifiedMillis() {
        Session open = session;
        return open == null ? 0 : open.lineage.verifiedMillis();
    }

    @Override
    public void close() throws IOException {
        Session open = session;
        session = null;
        if (open != null) {
            open.lineage.close();
        }
    }
}
