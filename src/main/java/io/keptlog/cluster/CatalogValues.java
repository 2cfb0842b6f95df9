// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.CatalogJson;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * The values that {@link ClusterCatalog} stores, as gzipped JSON. Streams, users and the like have the same JSON as in the journal of a single node
 * ({@link CatalogJson}).
 */
final class CatalogValues {
    /** The newest format that this build can read and write. */
    static final int FORMAT = 2;
    /** The format of a new cluster, until its brokers have agreed on a newer one. */
    static final int FIRST_FORMAT = 2;
    /** An earlier format: the whole catalog in one value. */
    static final int FORMAT_OF_ONE_VALUE = 1;

    private static final int CHANGES_KEPT = 100;
    private static final JsonMapper JSON = JsonMapper.builder().build();

    private CatalogValues() {}

    /**
     * A value that all brokers change by compare-and-set: the head of the catalog, or the list of revoked sessions.
     *
     * @param version of the metadata store; −1 if there is no such value
     * @param revision increases by one with each change
     * @param changes IDs of the latest changes, the last one at the end. They tell whether a change was made when the answer of the metadata store was lost
     * @param streams the version of the value of each stream
     * @param rest everything that has no value of its own
     */
    record SharedValue(
            long version,
            int format,
            long revision,
            List<String> changes,
            SortedMap<Integer, String> streams,
            CatalogState rest) {
        static final SharedValue MISSING =
                new SharedValue(-1, FIRST_FORMAT, 0, List.of(), Collections.emptySortedMap(), CatalogState.EMPTY);

        private record Stored(
                int format, long revision, List<String> changes, SortedMap<Integer, String> streams, JsonNode rest) {}

        /** An ID for the next change, which no other change has. It starts with the revision to which the change leads. */
        String newChange() {
            return revision + 1 + "-"
                    + Long.toHexString(ThreadLocalRandom.current().nextLong() >>> 16);
        }

        /** The revision in the ID of a change. */
        static long revision(String change) {
            return Long.parseLong(change.substring(0, change.indexOf('-')));
        }

        SharedValue next(int newFormat, String change, SortedMap<Integer, String> newStreams, CatalogState newRest) {
            var latest =
                    new ArrayList<>(changes.subList(Math.max(0, changes.size() - CHANGES_KEPT + 1), changes.size()));
            latest.add(change);
            return new SharedValue(version, newFormat, revision + 1, latest, newStreams, newRest);
        }

        SharedValue storedAs(long newVersion) {
            return new SharedValue(newVersion, format, revision, changes, streams, rest);
        }

        /**
         * Whether this value, or one that it replaced, is the given one.
         *
         * @throws KeptlogException SYNC_FAILED: so much has changed since then that nobody can tell
         */
        boolean follows(SharedValue other) {
            if (changes.contains(other.changes.getLast())) {
                return true;
            }
            if (revision - other.revision >= CHANGES_KEPT) {
                throw new KeptlogException(
                        ErrorCode.SYNC_FAILED,
                        "The metadata store has not confirmed the change of the catalog; it may have been made.");
            }
            return false;
        }

        byte[] encode() {
            return zip(CatalogJson.Mapper.write(
                    new Stored(format, revision, changes, streams, JSON.readTree(CatalogJson.encode(rest)))));
        }

        /**
         * @param newestFormat that this broker knows
         * @throws KeptlogException INVALID_CONFIGURATION: a newer format is in use
         * @throws IllegalStateException it is not a catalog
         */
        static SharedValue decode(ClusterMetadata.Value value, int newestFormat) {
            try {
                byte[] json = unzip(value.bytes());
                JsonNode tree = JSON.readTree(json);
                int format = tree.path("format").asInt(0);
                if (format > newestFormat) {
                    throw new KeptlogException(
                            ErrorCode.INVALID_CONFIGURATION,
                            "The catalog of the cluster has format " + format
                                    + ", but this version of Keptlog only knows the formats up to " + newestFormat
                                    + ". Start the version that the other brokers have.");
                }
                if (format == FORMAT_OF_ONE_VALUE) {
                    ((ObjectNode) tree).remove("format");
                    CatalogState all = CatalogJson.decodeState(JSON.writeValueAsBytes(tree));
                    return new SharedValue(value.version(), format, 0, List.of(), Collections.emptySortedMap(), all);
                }
                Stored stored = CatalogJson.Mapper.read(json, Stored.class);
                return new SharedValue(
                        value.version(),
                        format,
                        stored.revision,
                        stored.changes,
                        stored.streams,
                        CatalogJson.decodeState(JSON.writeValueAsBytes(stored.rest)));
            } catch (IOException | IllegalArgumentException | JacksonException e) {
                throw new IllegalStateException("the catalog in the metadata store cannot be read", e);
            }
        }
    }

    /**
     * The value of one stream, which never changes.
     *
     * @param version ID of the change that wrote it
     * @param stream null if it is deleted, but not all of its data yet
     * @param removals its deleted partitions whose data may still exist
     */
    record StreamValue(String version, @Nullable StreamEntry stream, Set<Tombstone> removals) {
        /**
         * @param id of the stream
         * @throws KeptlogException NO_SPACE: the value is too large for the metadata store
         */
        byte[] encodeLimited(int id) {
            // A deleted partition needs 2 % more space than an existing one. A full stream must still be able to
            // shrink.
            int maxBytes = ClusterMetadata.METADATA_VALUE_MAX_BYTES
                    + (removals.isEmpty() ? 0 : ClusterMetadata.METADATA_VALUE_MAX_BYTES / 25);
            String name = stream == null ? "The deleted stream " + id : "The stream '" + stream.name() + "'";
            return limited(encode(), name + " with its topics and partitions", maxBytes);
        }

        private byte[] encode() {
            var streams = new TreeMap<Integer, StreamEntry>();
            if (stream != null) {
                streams.put(stream.id(), stream);
            }
            return zip(CatalogJson.encode(new CatalogState(0, streams, 0, new TreeMap<>(), removals, Map.of())));
        }

        /**
         * @throws IllegalStateException it is not the value of a stream
         */
        static StreamValue decode(String version, byte[] bytes) {
            try {
                CatalogState part = CatalogJson.decodeState(unzip(bytes));
                StreamEntry stream = part.streams().isEmpty()
                        ? null
                        : part.streams().firstEntry().getValue();
                return new StreamValue(version, stream, part.removals());
            } catch (IOException | IllegalArgumentException e) {
                throw new IllegalStateException("a stream in the metadata store cannot be read", e);
            }
        }
    }

    /** The state that these values make together. */
    static CatalogState state(SharedValue head, SortedMap<Integer, StreamValue> streams, SharedValue sessions) {
        var entries = new TreeMap<>(head.rest.streams());
        var removals = new LinkedHashSet<>(head.rest.removals());
        streams.forEach((id, value) -> {
            if (value.stream != null) {
                entries.put(id, value.stream);
            }
            removals.addAll(value.removals);
        });
        var revoked = new TreeMap<>(head.rest.revokedSessions());
        revoked.putAll(sessions.rest.revokedSessions());
        return new CatalogState(
                head.rest.nextStreamId(), entries, head.rest.nextUserId(), head.rest.users(), removals, revoked);
    }

    static byte[] limited(byte[] bytes, String what) {
        return limited(bytes, what, ClusterMetadata.METADATA_VALUE_MAX_BYTES);
    }

    /**
     * @param what starts the message, for example "The list of streams"
     * @throws KeptlogException NO_SPACE: the value is too large for the metadata store
     */
    private static byte[] limited(byte[] bytes, String what, int maxBytes) {
        if (bytes.length > maxBytes) {
            throw new KeptlogException(
                    ErrorCode.NO_SPACE,
                    what + " would need " + bytes.length + " bytes in the metadata store, and the limit is " + maxBytes
                            + ". Nothing was changed.");
        }
        return bytes;
    }

    private static byte[] zip(byte[] json) {
        var bytes = new ByteArrayOutputStream();
        try (var zip = new GZIPOutputStream(bytes)) {
            zip.write(json);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    private static byte[] unzip(byte[] bytes) throws IOException {
        try (var unzip = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
            return unzip.readAllBytes();
        }
    }
}
