// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.CatalogJson;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One stream with its topics, as it is stored in the metadata store. A stored value is never changed; a change of the
 * stream writes a new one.
 *
 * @param version the id of the change that wrote this value
 * @param stream null if the stream is deleted, but some of its data may still exist
 * @param removals the stream's deleted partitions whose data may still exist
 */
record StreamValue(String version, @Nullable StreamEntry stream, Set<Tombstone> removals) {
    /**
     * @param id the stream's id, for the error's message
     * @throws KeptlogException NO_SPACE: the value is too large for the metadata store
     */
    byte[] encodeLimited(int id) {
        // The entry of a deleted partition is 2 % larger than that of an existing one. Allow some extra room, so that
        // partitions can be deleted from a stream that is at the limit.
        int maxBytes = ClusterMetadata.METADATA_VALUE_MAX_BYTES
                + (removals.isEmpty() ? 0 : ClusterMetadata.METADATA_VALUE_MAX_BYTES / 25);
        String name = stream == null ? "The deleted stream " + id : "The stream '" + stream.name() + "'";
        return CatalogValues.limited(encode(), name + " with its topics and partitions", maxBytes);
    }

    private byte[] encode() {
        var streams = new TreeMap<Integer, StreamEntry>();
        if (stream != null) {
            streams.put(stream.id(), stream);
        }
        return CatalogValues.zip(
                CatalogJson.encode(new CatalogState(0, streams, 0, new TreeMap<>(), removals, Map.of())));
    }

    /**
     * @throws IllegalStateException it is not the value of a stream
     */
    static StreamValue decode(String version, byte[] bytes) {
        try {
            CatalogState part = CatalogJson.decodeState(CatalogValues.unzip(bytes));
            StreamEntry stream = part.streams().isEmpty()
                    ? null
                    : part.streams().firstEntry().getValue();
            return new StreamValue(version, stream, part.removals());
        } catch (IOException | IllegalArgumentException e) {
            throw new IllegalStateException("a stream in the metadata store cannot be read", e);
        }
    }
}
