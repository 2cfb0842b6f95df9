// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Follows the commits of an archive, and reads only those that came after the state that it knows. Writes nothing anywhere. For one thread. */
final class CommitFollower {
    /** How many commits are fetched at a time before they are applied. */
    private static final int FETCHES = 32;

    private final ObjectStore store;
    private final Commits commits;
    private final ArchiveMarker marker;
    private final long seen;
    private Commits.@Nullable State known;

    /**
     * @param seen the newest commit number that a standby has seen in this archive, or 0. It shows whether the archive
     *     has lost commits
     */
    CommitFollower(ObjectStore store, ArchiveMarker marker, Commits.@Nullable State known, long seen) {
        this.seen = seen;
        this.store = store;
        this.commits = new Commits(store);
        this.marker = marker;
        this.known = known;
    }

    Commits.@Nullable State known() {
        return known;
    }

    /**
     * Returns the range of commits from the known one on. If the archive has none of those, it returns the range of all
     * its commits.
     */
    Commits.Span span() throws IOException {
        Commits.Span later =
                known == null ? null : commits.spanFrom(known.header().number());
        return later == null || later.newest() == 0 ? commits.span() : later;
    }

    /** @return a sentence if the archive ends before a commit that it has had, otherwise null */
    @Nullable
    String lostCommits(Commits.Span span) {
        long newest = known == null ? seen : known.header().number();
        return span.newest() >= newest
                ? null
                : "The archive ends at commit " + span.newest() + ", but the standby has seen commit " + newest
                        + " there.";
    }

    /** Lists the archive's commits, and returns the newest state. */
    Commits.State search() throws IOException {
        if (!ArchiveMarker.read(store).id().equals(marker.id())) {
            throw new IOException("Another archive is in this place now. To follow it, use an empty directory.");
        }
        Commits.Span span = span();
        String lost = lostCommits(span);
        if (lost != null) {
            throw new DamagedArchiveException(lost);
        }
        if (span.newest() == 0) {
            throw new IOException("The archive has no commit yet: no first upload has been completed.");
        }
        return state(span.newest());
    }

    /**
     * Returns the newest state like {@link #search}, but needs only one request if nothing is new. It mistakes a
     * missing or damaged commit for the end of the archive, so call {@link #search} now and then.
     */
    Commits.State poll() throws IOException {
        for (int i = 0; i < FETCHES && known != null; i++) {
            Commits.State before = known;
            Commits.Stored next = commits.readIfIntact(before.header().number() + 1);
            if (next == null) {
                return before;
            }
            known = Commits.after(before, next);
        }
        return search();
    }

    Commits.State state(long number) throws IOException {
        Commits.State state = known == null || known.header().number() > number ? null : continued(known, number);
        state = state == null ? commits.state(number) : state;
        known = state;
        return state;
    }

    /**
     * Applies the commits after {@code from}, up to this number.
     *
     * @return null if a full manifest lies between them, or if the commits do not continue that state
     */
    private Commits.@Nullable State continued(Commits.State from, long number) throws IOException {
        Commits.Stored last = commits.read(number);
        if (last.header().base() > from.header().number()) {
            return null;
        }
        Commits.State state = from;
        for (long next = from.header().number() + 1; next <= number; next += FETCHES) {
            List<Commits.Stored> fetched = Parallel.map(
                    LongStream.rangeClosed(next, Math.min(number, next + FETCHES - 1))
                            .boxed()
                            .toList(),
                    store.parallelism(),
                    commits::read);
            if (!fetched.getFirst().header().previous().equals(state.hash())) {
                return null;
            }
            for (Commits.Stored stored : fetched) {
                state = Commits.after(state, stored);
            }
        }
        return state.hash().equals(last.hash()) ? state : null;
    }
}
