// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Reads an object, and classifies a failure: it is damage if only this object cannot be read, and an outage if the whole store cannot. */
final class StoredObjects {
    private StoredObjects() {}

    /**
     * @return null when there is no such object
     * @throws DamagedArchiveException if reading the object has failed twice, although the archive's marker could be
     *     read in between
     */
    static byte @Nullable [] fetch(ObjectStore store, String key) throws IOException {
        try {
            return store.get(key);
        } catch (ObjectStore.UnreadableObjectException first) {
            var _ = ArchiveMarker.read(store);
        }
        try {
            return store.get(key);
        } catch (ObjectStore.UnreadableObjectException e) {
            throw new DamagedArchiveException("The object " + key + " cannot be read: " + e.reason() + ".", e);
        }
    }
}
