// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.LineageStore;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.ManifestChange;
import io.keptlog.archive.store.ObjectStore;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The chain of commits that one data directory or cluster writes. It checks that the archive's newest commit is this
 * writer's, and numbers and writes the next one. One thread commits; any thread may read.
 *
 * <p>A commit whose outcome is unknown is sent again, unchanged, before any other.
 */
final class Lineage implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(Lineage.class);

    private static final Duration FULL_MANIFEST_EVERY = Duration.ofHours(1);

    /**
     * After this many commits that have only changes, the next one has a full manifest. That limits how many commits a
     * restore has to read.
     */
    private static final int CHANGES_PER_MANIFEST_MAX = 3_600;

    /**
     * How many earlier attempts at the same commit number are remembered. In a cluster, each former leader that was
     * paused during its attempt may still complete it.
     */
    private static final int EARLIER_HASHES_MAX = 100;

    private final ObjectStore store;
    private final Commits commits;
    private final ArchiveMarker marker;
    private final LineageStore file;
    private final Closeable lock;
    private final String id;

    private volatile LineageFile.@Nullable Content persisted;

    /** Null when the archive has no commit to build on. */
    private volatile Commits.@Nullable State head;

    /**
     * After closing, another instance may be using the {@link LineageStore}, so threads that still have this one must
     * not write or delete.
     */
    private volatile boolean closed;

    private @Nullable CommitWriter sender;
    private long next = 1;
    private @Nullable Unconfirmed unconfirmed;

    private record Unconfirmed(Commits.State state, byte[] bytes) {}

    /**
     * Opens the source's chain of commits, without writing to the archive.
     *
     * @throws RefusedException if the archive belongs to another writer
     */
    static Lineage open(ObjectStore store, Source source) throws IOException {
        ArchiveMarker marker = ArchiveMarker.read(store);
        Source.WriterLock writerLock = source.openLineage(marker);
        try {
            return new Lineage(store, marker, writerLock.lineage(), writerLock.lock());
        } catch (IOException | RuntimeException | Error e) {
            writerLock.lock().close();
            throw e;
        }
    }

    private Lineage(ObjectStore store, ArchiveMarker marker, LineageStore file, Closeable lock) throws IOException {
        this.store = store;
        this.commits = new Commits(store);
        this.marker = marker;
        this.file = file;
        this.lock = lock;
        LineageFile.Content content = file.read();
        if (content != null) {
            findHead(content);
        } else if (commits.span().newest() > 0) {
            throw new RefusedException(
                    "The archive belongs to another data directory or cluster. After a restore without --take-over, that is intended.");
        }
        this.persisted = content;
        this.id = content == null ? ArchiveMarker.randomId() : content.lineage();
    }

    private void findHead(LineageFile.Content own) throws IOException {
        long sent = own.sent();
        if (commits.exists(sent + 1)) {
            throw overtaken(sent + 1, own.lineage());
        }
        Commits.Stored last = commits.readIfIntact(sent);
        if (last != null && !own.isOwn(last.hash())) {
            throw overtaken(sent, own.lineage());
        }
        next = last != null || commits.exists(sent) ? sent + 1 : sent;
        if (last == null) {
            // The last commit that this writer sent is not readable. Another writer may have taken over long ago and
            // cleaned it up, so check whose commits the archive has now.
            Commits.Span span = commits.span();
            Commits.Stored newest = commits.readableUpTo(span.oldest(), span.newest());
            if (span.newest() >= next
                    || (newest != null && !newest.header().lineage().equals(own.lineage()))) {
                throw overtaken(span.newest(), own.lineage());
            }
        }
        try {
            head = next == 1 ? null : commits.state(next - 1);
        } catch (DamagedArchiveException e) {
            LOG.error(
                    "The newest state of the archive cannot be read, so everything is uploaded again. {}",
                    e.getMessage());
        }
    }

    private RefusedException overtaken(long number, String own) throws IOException {
        Commits.Stored other = commits.readIfIntact(number);
        return new RefusedException(
                other != null && other.header().lineage().equals(own)
                        ? "Commit " + number
                                + " of the archive comes from another copy of this data directory, and this one is older."
                        : "Another data directory has taken the archive over (commit " + number + ").");
    }

    boolean isConditional() throws IOException {
        return sender().isConditional();
    }

    /**
     * Returns the writer of commits, and creates it at the first call. That is not done when the lineage is opened,
     * because it writes to the store, and a full store must be opened before it can be cleaned up.
     */
    private CommitWriter sender() throws IOException {
        if (sender == null) {
            sender = CommitWriter.probe(store, marker);
        }
        return sender;
    }

    Commits.@Nullable State head() {
        return head;
    }

    long nextNumber() {
        return next;
    }

    /**
     * Returns whether the store still has the same archive, with this writer's last commit. If not, a conditional write
     * proves nothing, because another writer may have used the next number and deleted that commit again.
     */
    boolean isStillThere() throws IOException {
        return ArchiveMarker.read(store).equals(marker)
                && (head == null ? commits.span().newest() <= next : commits.exists(next - 1));
    }

    /** Throws unless the store takes writes. The attempt changes no object. */
    void requireWritable() throws IOException {
        var _ = CommitWriter.probe(store, marker);
    }

    boolean hasUnconfirmed() {
        return unconfirmed != null;
    }

    /** Whether no other writer has added to these commits. */
    boolean owns(Commits.Span span) throws IOException {
        Commits.State known = head;
        LineageFile.Content own = persisted;
        return known != null
                && own != null
                && span.newest() >= known.header().number()
                && span.newest() <= own.sent()
                && commits.read(span.newest()).header().lineage().equals(id);
    }

    /**
     * Checks that no other writer has added a commit, which is the first thing that a take-over does.
     *
     * @throws RefusedException if one has
     */
    void requireNoSuccessor() throws IOException {
        // A commit of this lineage can be stored although its reply was lost, and a take-over can follow that commit.
        for (long number = Objects.requireNonNull(head).header().number() + 1; ; number++) {
            Commits.Stored found = commits.readIfIntact(number);
            if (found == null) {
                return;
            }
            // This lineage records a number before it sends the commit, so that record must be read after the commit.
            if (!found.header().lineage().equals(id)
                    || number > Objects.requireNonNull(persisted).sent()) {
                throw overtaken(number, id);
            }
        }
    }

    /** Whether a commit is due even if nothing has changed. */
    boolean needsFullManifest(long nowMillis) {
        Commits.State known = head;
        return known == null || (!known.header().hasFullManifest() && isOld(known.header(), nowMillis));
    }

    private static boolean isOld(Commit.Header header, long nowMillis) {
        return Math.abs(nowMillis - header.baseTimeMillis()) >= FULL_MANIFEST_EVERY.toMillis()
                || header.number() - header.base() >= CHANGES_PER_MANIFEST_MAX;
    }

    /**
     * Builds the next commit, and records its number and hash in the {@link LineageStore}; {@link #confirm} sends it.
     */
    void begin(Manifest manifest, boolean full) throws IOException {
        Commits.State before = head;
        long time = manifest.summary().momentMillis();
        String previous = before == null ? "" : before.hash();
        long start = before == null ? next : before.header().lineageStart();
        Commit commit = before == null
                        || full
                        || isOld(before.header(), time)
                        || time < before.header().timeMillis()
                ? new Commit(
                        new Commit.Header(next, previous, time, next, time, id, start),
                        ManifestChange.between(Manifest.EMPTY, manifest))
                : new Commit(
                        new Commit.Header(
                                next,
                                previous,
                                time,
                                before.header().base(),
                                before.header().baseTimeMillis(),
                                id,
                                start),
                        ManifestChange.between(before.manifest(), manifest));
        byte[] bytes = commit.encode();
        String hash = Commit.hash(bytes);
        persistSent(hash);
        unconfirmed = new Unconfirmed(new Commits.State(commit.header(), hash, manifest), bytes);
    }

    private synchronized void persistSent(String hash) throws IOException {
        LineageFile.Content before = persisted;
        List<String> earlier = before != null && before.sent() == next
                ? Stream.concat(Stream.of(before.hash()), before.earlierHashes().stream())
                        .limit(EARLIER_HASHES_MAX)
                        .toList()
                : List.of(hash);
        persist(new LineageFile.Content(id, next, hash, earlier, verifiedMillis()));
    }

    /**
     * Records when the archive was last verified.
     *
     * @return false if this lineage is closed, so that nothing was recorded
     */
    synchronized boolean persistVerified(long millis) throws IOException {
        if (closed) {
            return false;
        }
        LineageFile.Content before = Objects.requireNonNull(persisted);
        persist(new LineageFile.Content(id, before.sent(), before.hash(), before.earlierHashes(), millis));
        return true;
    }

    private void persist(LineageFile.Content content) throws IOException {
        requireOpen();
        try {
            file.write(content);
        } catch (IOException e) {
            throw new IOException("The data directory cannot record its place in the archive.", e);
        }
        persisted = content;
    }

    long verifiedMillis() {
        LineageFile.Content own = persisted;
        return own == null ? 0 : own.verifiedMillis();
    }

    /**
     * Sends the commit that was begun, if there is one.
     *
     * @return false when a commit that this directory sent before a restart has arrived instead: open the lineage again
     */
    boolean confirm() throws IOException {
        Unconfirmed commit = unconfirmed;
        if (commit == null) {
            return true;
        }
        byte[] stored = sender().send(next, commit.bytes);
        if (!Arrays.equals(stored, commit.bytes)) {
            if (Objects.requireNonNull(persisted).isOwn(Commit.hash(stored))) {
                return false;
            }
            // Check that the stored commit is intact. If it is not, the bytes may have been corrupted in transit, which
            // does not prove that another writer exists.
            var _ = Commit.decode(next, stored);
            throw overtaken(next, id);
        }
        head = commit.state;
        next++;
        unconfirmed = null;
        return true;
    }

    void requireOpen() throws IOException {
        if (closed) {
            throw new IOException("The archive was closed in the meantime.");
        }
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        lock.close();
    }
}
