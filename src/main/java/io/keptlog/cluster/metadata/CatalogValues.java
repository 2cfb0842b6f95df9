// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.CatalogJson;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.LinkedHashSet;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The values that {@link ClusterCatalog} stores, as gzipped JSON. Streams, users and the like have the same JSON as in the journal of a single node
 * ({@link CatalogJson}).
 */
public final class CatalogValues {
    /** The newest format that this build can read and write, and that of a new cluster. docs/formats.md lists the formats. */
    public static final int FORMAT = 12;
    /** The format of the previous release, which is the oldest one that a running broker works with. */
    public static final int PREVIOUS_FORMAT = 11;
    /** The format that the list of revoked sessions names. Its layout has not changed since, so every broker can read it. */
    static final int FORMAT_OF_SESSIONS = 2;
    /** The first format, which stored the whole catalog in one value. */
    static final int FORMAT_OF_ONE_VALUE = 1;

    private CatalogValues() {}

    /** Combines the three kinds of stored values into the whole catalog. */
    static CatalogState state(SharedValue head, SortedMap<Integer, StreamValue> streams, SharedValue sessions) {
        var entries = new TreeMap<>(head.rest().streams());
        var removals = new LinkedHashSet<>(head.rest().removals());
        streams.forEach((id, value) -> {
            if (value.stream() != null) {
                entries.put(id, value.stream());
            }
            removals.addAll(value.removals());
        });
        var revoked = new TreeMap<>(head.rest().revokedSessions());
        revoked.putAll(sessions.rest().revokedSessions());
        return new CatalogState(
                head.rest().nextStreamId(),
                entries,
                head.rest().nextUserId(),
                head.rest().users(),
                removals,
                revoked,
                head.rest().definitions(),
                head.rest().issuerKeys());
    }

    static byte[] limited(byte[] bytes, String what) {
        return limited(bytes, what, ClusterMetadata.METADATA_VALUE_MAX_BYTES);
    }

    /**
     * Returns the bytes if they fit into a value of the metadata store.
     *
     * @param what names the value in the error's message, for example "The list of streams"
     * @throws KeptlogException NO_SPACE: the value is too large for the metadata store
     */
    static byte[] limited(byte[] bytes, String what, int maxBytes) {
        if (bytes.length > maxBytes) {
            throw new KeptlogException(
                    ErrorCode.NO_SPACE,
                    what + " would need " + bytes.length + " bytes in the metadata store, and the limit is " + maxBytes
                            + ". Nothing was changed.");
        }
        return bytes;
    }

    static byte[] zip(byte[] json) {
        var bytes = new ByteArrayOutputStream();
        try (var zip = new GZIPOutputStream(bytes)) {
            zip.write(json);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    static byte[] unzip(byte[] bytes) throws IOException {
        try (var unzip = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
            return unzip.readAllBytes();
        }
    }
}
