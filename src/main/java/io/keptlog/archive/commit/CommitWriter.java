// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Writes a commit with a conditional put, which fails if its number exists already. That fences other writers: only one gets each number. */
final class CommitWriter {
    private final ObjectStore store;
    private final boolean conditional;

    private CommitWriter(ObjectStore store, boolean conditional) {
        this.store = store;
        this.conditional = conditional;
    }

    /**
     * Raises the archive's format, and finds out whether the store supports conditional writes. For that, it tries to
     * create the existing marker object again, which such a store refuses.
     */
    static CommitWriter probe(ObjectStore store, ArchiveMarker marker) throws IOException {
        marker.raise(store);
        try {
            return new CommitWriter(store, !store.create(ArchiveMarker.KEY, marker.bytes()));
        } catch (ObjectStore.ConditionRefusedException e) {
            return new CommitWriter(store, false);
        }
    }

    /**
     * Returns whether the store supports conditional writes. Without them, two writers that send the same number at
     * once can both succeed.
     */
    boolean isConditional() {
        return conditional;
    }

    /**
     * Stores a commit under its number. After a failure, it is safe to call this again with the same bytes.
     *
     * @return what the store has under this number: these bytes, or those of the writer that was first
     */
    byte[] send(long number, byte[] commit) throws IOException {
        String key = Commit.key(number);
        IOException failure;
        try {
            if (conditional ? store.create(key, commit) : putIfMissing(key, commit)) {
                return commit;
            }
            failure = new IOException("The store says that commit " + number + " exists, but does not return it.");
        } catch (IOException e) {
            failure = e;
        }
        // The write may have succeeded all the same: if its response was lost, the retry fails because the first
        // attempt has stored the commit. So look at what the store has.
        try {
            byte[] found = store.get(key);
            if (found != null) {
                return found;
            }
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
        throw failure;
    }

    private boolean putIfMissing(String key, byte[] commit) throws IOException {
        if (store.get(key) != null) {
            return false;
        }
        store.put(key, ByteBuffer.wrap(commit));
        return true;
    }
}
