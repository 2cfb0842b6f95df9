// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.format.Piece;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Passes the pieces of a list of objects to a consumer in order, and downloads the next objects meanwhile. */
final class ReadAhead {
    private ReadAhead() {}

    /** @param ahead how many objects may be in memory besides the one that is in use; at least 1 */
    static void forEach(ObjectStore store, List<DataObject> objects, int ahead, Parallel.Task<List<Piece>> each)
            throws IOException {
        Iterator<DataObject> next = objects.iterator();
        Deque<CompletableFuture<List<Piece>>> fetching = new ArrayDeque<>();
        while (next.hasNext() && fetching.size() < ahead) {
            fetching.add(fetch(store, next.next()));
        }
        while (!fetching.isEmpty()) {
            List<Piece> pieces = await(fetching.remove());
            if (next.hasNext()) {
                fetching.add(fetch(store, next.next()));
            }
            each.run(pieces);
        }
    }

    private static CompletableFuture<List<Piece>> fetch(ObjectStore store, DataObject object) {
        return CompletableFuture.supplyAsync(
                () -> {
                    var pieces = new ArrayList<Piece>();
                    try {
                        object.read(store, piece -> pieces.add(copy(piece)));
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                    return pieces;
                },
                task -> Thread.ofPlatform().daemon().name("archive-read-ahead").start(task));
    }

    private static Piece copy(Piece piece) {
        return new Piece(
                piece.copy(),
                piece.incarnation(),
                piece.segment(),
                piece.position(),
                MemorySegment.ofArray(piece.frames().toArray(ValueLayout.JAVA_BYTE)));
    }

    /** The store has a deadline for each request. */
    private static List<Piece> await(CompletableFuture<List<Piece>> fetched) throws IOException {
        try {
            return fetched.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw e;
        }
    }
}
