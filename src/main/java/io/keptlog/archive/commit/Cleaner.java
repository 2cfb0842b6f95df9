// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Deletes what no commit within the time to keep needs. The newest state is never deleted, however old it is. Commits go first, oldest first, and
 * then objects, so a crash leaves only garbage, which the next run finds.
 */
final class Cleaner {
    /** So that a restore of the oldest moment has time to finish. */
    private static final Duration GRACE = Duration.ofDays(1);

    private static final int KEYS_IN_MEMORY_MAX = 50_000;

    private final ObjectStore store;
    private final Commits commits;
    private final Throttle throttle;

    Cleaner(ObjectStore store, Throttle throttle) {
        this.store = store;
        this.commits = new Commits(store);
        this.throttle = throttle;
    }

    /** @return the number of objects that were deleted */
    long clean(Lineage lineage, Instant now, Duration keep) throws IOException {
        Commits.Span span = commits.span();
        Instant cutoff = now.minus(keep).minus(GRACE);
        Commit.Header then = lineage.owns(span) ? commits.at(span, cutoff) : null;
        if (then == null || then.base() < span.oldest() || !isAllOlder(span, then, cutoff)) {
            return 0;
        }
        long floor = then.base();
        Set<String> needed = needed(floor, span.newest());
        for (long number = span.oldest(); number < floor; number++) {
            delete(Commit.key(number));
        }
        long deleted = floor - span.oldest();
        List<String> garbage = new ArrayList<>();
        do {
            garbage.clear();
            // An object gets into the commit that its key names, or into none. So later ones are needed, or not old
            // enough.
            store.list(DataObject.PREFIX, key -> {
                if (DataObject.isKey(key) && DataObject.commitOf(key) <= floor && !needed.contains(key)) {
                    garbage.add(key);
                }
                return garbage.size() < KEYS_IN_MEMORY_MAX;
            });
            for (String key : garbage) {
                delete(key);
            }
            deleted += garbage.size();
        } while (garbage.size() == KEYS_IN_MEMORY_MAX);
        return deleted;
    }

    /** A clock that was far behind for a while must not take the younger commits before that with it. Looks at the last commit of each manifest. */
    private boolean isAllOlder(Commits.Span span, Commit.Header from, Instant cutoff) throws IOException {
        for (Commits.Stored one = commits.readableUpTo(span.oldest(), from.base() - 1);
                one != null;
                one = commits.readableUpTo(span.oldest(), one.header().base() - 1)) {
            if (one.header().timeMillis() > cutoff.toEpochMilli()) {
                return false;
            }
        }
        return true;
    }

    /** The objects of a full manifest, and those that a later take-over has brought back from an earlier moment. */
    private Set<String> needed(long floor, long newest) throws IOException {
        Set<String> needed = new HashSet<>();
        commits.read(floor).commit().change().objects().forEach(object -> needed.add(object.key()));
        for (Commits.Stored one = commits.readableUpTo(floor, newest);
                one != null && one.header().lineageStart() > floor; ) {
            long start = one.header().lineageStart();
            commits.read(start).commit().change().objects().forEach(object -> needed.add(object.key()));
            one = commits.readableUpTo(floor, start - 1);
        }
        return needed;
    }

    private void delete(String key) throws IOException {
        throttle.before(0);
        store.delete(key);
    }
}
