// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.CatalogJson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.ThreadLocalRandom;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * A value that all brokers change by compare-and-set. It is either the head of the catalog or the list of revoked
 * sessions.
 *
 * @param version the value's version in the metadata store, or −1 if the value does not exist
 * @param revision increases by one with each change
 * @param changes the ids of the latest changes, with the newest last. A broker whose write got no answer looks for its
 *     id here
 * @param streams for each stream's id, the version of the {@link StreamValue} that is current
 * @param rest the part of the catalog that this value holds itself, such as the users in the head
 */
record SharedValue(
        long version,
        int format,
        long revision,
        List<String> changes,
        SortedMap<Integer, String> streams,
        CatalogState rest) {
    private static final int CHANGES_KEPT = 100;
    private static final String RESTORING = "restoring";
    private static final JsonMapper JSON = JsonMapper.builder().build();

    static final SharedValue MISSING = empty(CatalogValues.FORMAT_OF_SESSIONS);

    /** Returns a value that is not stored yet. */
    static SharedValue empty(int format) {
        return new SharedValue(-1, format, 0, List.of(), Collections.emptySortedMap(), CatalogState.EMPTY);
    }

    /**
     * Returns the marker that stands in place of the catalog's head while a restore is unfinished. It names the newest
     * format, so that brokers which are too old to know the marker refuse to start.
     */
    static byte[] restoring() {
        return CatalogValues.zip(JSON.writeValueAsBytes(
                JSON.createObjectNode().put("format", CatalogValues.FORMAT).put(RESTORING, true)));
    }

    static boolean isRestoring(ClusterMetadata.Value head) {
        try {
            return JSON.readTree(CatalogValues.unzip(head.bytes())).has(RESTORING);
        } catch (IOException | JacksonException e) {
            throw new IllegalStateException("the catalog in the metadata store cannot be read", e);
        }
    }

    private record Stored(
            int format, long revision, List<String> changes, SortedMap<Integer, String> streams, JsonNode rest) {}

    /** Returns a unique id for the next change. The id begins with the revision that the change will produce. */
    String newChange() {
        return revision + 1 + "-" + Long.toHexString(ThreadLocalRandom.current().nextLong() >>> 16);
    }

    /** Returns the revision with which an id from {@link #newChange} begins. */
    static long revision(String change) {
        return Long.parseLong(change.substring(0, change.indexOf('-')));
    }

    SharedValue next(int newFormat, String change, SortedMap<Integer, String> newStreams, CatalogState newRest) {
        var latest = new ArrayList<>(changes.subList(Math.max(0, changes.size() - CHANGES_KEPT + 1), changes.size()));
        latest.add(change);
        return new SharedValue(version, newFormat, revision + 1, latest, newStreams, newRest);
    }

    SharedValue storedAs(long newVersion) {
        return new SharedValue(newVersion, format, revision, changes, streams, rest);
    }

    /**
     * Returns whether the change that produced {@code other} was committed, either as this value or as one of its
     * predecessors.
     *
     * @throws KeptlogException SYNC_FAILED: so many changes have followed that this value would no longer list it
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
        return CatalogValues.zip(CatalogJson.Mapper.write(
                new Stored(format, revision, changes, streams, JSON.readTree(CatalogJson.encode(rest)))));
    }

    /**
     * @param newestFormat the newest format of the catalog that this broker knows
     * @throws KeptlogException INVALID_CONFIGURATION: a newer format is in use, or a restore is unfinished
     * @throws IllegalStateException the bytes are not a catalog
     */
    static SharedValue decode(ClusterMetadata.Value value, int newestFormat) {
        try {
            byte[] json = CatalogValues.unzip(value.bytes());
            JsonNode tree = JSON.readTree(json);
            int format = tree.path("format").asInt(0);
            if (format > newestFormat) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION,
                        "The catalog of the cluster has format " + format
                                + ", but this version of Keptlog only knows the formats up to " + newestFormat
                                + ". Start the version that the other brokers have.");
            }
            if (tree.has(RESTORING)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION,
                        "The cluster has a standby or an unfinished restore. Finish it with 'keptlog restore' (docs/moving.md).");
            }
            if (format == CatalogValues.FORMAT_OF_ONE_VALUE) {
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
