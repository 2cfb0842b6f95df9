// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import org.jspecify.annotations.Nullable;

/**
 * Remembers at which revision of the catalog a request has looked up its caller and its topic, so that the
 * request can repeat that lookup when the catalog turns out to be newer. This protects a send or a poll that has waited
 * for a partition's owner. It also protects the sends of a virtual machine whose clocks have both missed a pause, so
 * that its {@link CatalogLease} still seems to hold. Thread-safe.
 */
public final class RequestLookup {
    private static final ScopedValue<RequestLookup> OF_REQUEST = ScopedValue.newInstance();

    private long revision;
    private @Nullable Runnable repeat;

    private RequestLookup(long revision) {
        this.revision = revision;
    }

    /** Returns the scope in which to serve a request that begins at this revision. */
    public static ScopedValue.Carrier at(long revision) {
        return ScopedValue.where(OF_REQUEST, new RequestLookup(revision));
    }

    /** Returns a task that belongs to the current request, on whichever thread it runs. */
    public static Runnable inherited(Runnable task) {
        if (!OF_REQUEST.isBound()) {
            return task;
        }
        ScopedValue.Carrier scope = ScopedValue.where(OF_REQUEST, OF_REQUEST.get());
        return () -> scope.run(task);
    }

    /**
     * Tells how the current request repeats its lookup.
     *
     * @param lookup throws if the request must not go on with the present catalog. It can run on any thread
     */
    public static void repeatWith(Runnable lookup) {
        if (OF_REQUEST.isBound()) {
            RequestLookup request = OF_REQUEST.get();
            synchronized (request) {
                request.repeat = lookup;
            }
        }
    }

    /**
     * Repeats the lookup of the current request, if it was made before the given revision.
     *
     * @return the revision of the lookup, or {@link CatalogLease#NO_REVISION} if this thread has no lookup to repeat
     */
    public static long catchUp(long latest) {
        return OF_REQUEST.isBound() ? OF_REQUEST.get().repeatIfBefore(latest) : CatalogLease.NO_REVISION;
    }

    /** Returns whether this thread serves a request that can repeat its lookup. */
    public static boolean canRepeat() {
        return catchUp(CatalogLease.NO_REVISION) != CatalogLease.NO_REVISION;
    }

    private synchronized long repeatIfBefore(long latest) {
        if (repeat == null) {
            return CatalogLease.NO_REVISION;
        }
        if (revision < latest) {
            repeat.run();
            revision = latest;
        }
        return revision;
    }
}
