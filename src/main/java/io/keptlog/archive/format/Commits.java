// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.time.Instant;
import java.util.LongSummaryStatistics;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Finds and reads the commits of an archive. Changes nothing. Thread-safe. */
public final class Commits {
    /** How many commits are fetched at a time before they are applied. One state can need thousands. */
    private static final int FETCHES = 32;

    private final ObjectStore store;

    public Commits(ObjectStore store) {
        this.store = store;
    }

    /** A commit and its hash. */
    public record Stored(Commit commit, String hash) {
        public Commit.Header header() {
            return commit.header();
        }
    }

    /** The state after a commit. */
    public record State(Commit.Header header, String hash, Manifest manifest) {}

    /** The numbers of the commits that exist; both 0 when there is none. */
    public record Span(long oldest, long newest) {}

    public Span span() throws IOException {
        return spanFrom(1);
    }

    /**
     * Returns the range of the commits from this number on, which must be at least 1. The store's listing may be out of
     * date, so this also probes for commits after the last listed one.
     */
    public Span spanFrom(long number) throws IOException {
        var listed = new LongSummaryStatistics();
        Predicate<String> visitor = key -> {
            if (Commit.number(key) >= number) {
                listed.accept(Commit.number(key));
            }
            return true;
        };
        if (number > 1) {
            store.listAfter(Commit.PREFIX, Commit.key(number - 1), visitor);
        } else {
            store.list(Commit.PREFIX, visitor);
        }
        long newest = Math.max(number - 1, listed.getMax());
        while (exists(newest + 1)) {
            newest++;
        }
        return newest < number ? new Span(0, 0) : new Span(listed.getCount() > 0 ? listed.getMin() : number, newest);
    }

    /**
     * Returns when the oldest commit that has a full manifest was made; null if there is none. It does not list all
     * commits, of which there may be millions, but relies on their numbers having no gaps. If a commit is missing, the
     * result may be later than the true time.
     */
    public @Nullable Instant oldestRestorable() throws IOException {
        var listed = new LongSummaryStatistics();
        store.list(Commit.PREFIX, key -> {
            if (Commit.number(key) > 0) {
                listed.accept(Commit.number(key));
            }
            return listed.getCount() < FETCHES;
        });
        if (listed.getCount() == 0) {
            return null;
        }
        long oldest = listed.getMin();
        for (long absent = exists(oldest - 1) ? 0 : oldest - 1; oldest - absent > 1; ) {
            long middle = (absent + oldest) / 2;
            if (exists(middle)) {
                oldest = middle;
            } else {
                absent = middle;
            }
        }
        // While old commits are being deleted, the oldest ones may have only changes to a full manifest that is already
        // gone, so search forwards.
        for (long number = oldest, step = 1; step > 0; ) {
            Stored stored = readIfIntact(number + step - 1);
            if (stored != null && stored.header().base() >= oldest) {
                return Instant.ofEpochMilli(stored.header().baseTimeMillis());
            } else if (stored != null || exists(number + step - 1)) {
                number += step;
                step *= 2;
            } else {
                step /= 2;
            }
        }
        return null;
    }

    /** Returns whether the store has this commit, even if it is damaged. */
    public boolean exists(long number) throws IOException {
        try {
            return StoredObjects.fetch(store, Commit.key(number)) != null;
        } catch (DamagedArchiveException unreadable) {
            return true;
        }
    }

    public Stored read(long number) throws IOException {
        byte[] bytes = StoredObjects.fetch(store, Commit.key(number));
        if (bytes == null) {
            throw new DamagedArchiveException("Commit " + number + " is missing.");
        }
        return new Stored(Commit.decode(number, bytes), Commit.hash(bytes));
    }

    /**
     * Returns the state that a commit restores, by reading the latest full manifest up to it and applying the changes
     * since.
     */
    public State state(long number) throws IOException {
        Stored last = read(number);
        State state = null;
        long base = last.header().base();
        for (long from = base; from < number; from += FETCHES) {
            for (Stored stored : Parallel.map(
                    LongStream.range(from, Math.min(number, from + FETCHES))
                            .boxed()
                            .toList(),
                    store.parallelism(),
                    this::read)) {
                state = after(state, stored);
            }
        }
        return after(state, last);
    }

    /** @param before the state after the commit before this one; may be null for a full manifest */
    public static State after(@Nullable State before, Stored next) throws DamagedArchiveException {
        Manifest manifest = Manifest.EMPTY;
        if (!next.header().hasFullManifest()) {
            if (before == null || !before.hash.equals(next.header().previous())) {
                throw new DamagedArchiveException(
                        "Commit " + next.header().number() + " does not follow the commit before it.");
            }
            manifest = before.manifest;
        }
        return new State(next.header(), next.hash, next.commit.change().applyTo(manifest));
    }

    /**
     * Returns the newest state, at or before this commit, that does not depend on a missing or damaged commit.
     *
     * @return null when there is none
     */
    public @Nullable State intactUpTo(Span span, long number) throws IOException {
        for (Stored top = readableUpTo(span.oldest, number); top != null; ) {
            long base = top.header().base();
            State state = null;
            try {
                for (long next = base; next <= top.header().number(); next++) {
                    state = after(state, read(next));
                }
                return state;
            } catch (DamagedArchiveException e) {
                if (state != null) {
                    return state;
                }
                top = readableUpTo(span.oldest, base - 1);
            }
        }
        return null;
    }

    /** The newest commit in this range that is intact, or null. */
    public @Nullable Stored readableUpTo(long oldest, long number) throws IOException {
        for (long at = number; at >= Math.max(1, oldest); at--) {
            Stored stored = readIfIntact(at);
            if (stored != null) {
                return stored;
            }
        }
        return null;
    }

    public @Nullable Stored readIfIntact(long number) throws IOException {
        try {
            return read(number);
        } catch (DamagedArchiveException e) {
            return null;
        }
    }
}
