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
    private static final int CHANGES_KEPT = 100;
    private static final String RESTORING = "restoring";
    private static final JsonMapper JSON = JsonMapper.builder().build();

    static final SharedValue MISSING = new SharedValue(
            -1, CatalogValues.FIRST_FORMAT, 0, List.of(), Collections.emptySortedMap(), CatalogState.EMPTY);

    /** The head of the catalog while a restore is unfinished. Brokers that know no restores refuse it for its format. */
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

    /** An ID for the next change, which no other change has. It starts with the revision to which the change leads. */
    String newChange() {
        return revision + 1 + "-" + Long.toHexString(ThreadLocalRandom.current().nextLong() >>> 16);
    }

    /** The revision in the ID of a change. */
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
        return CatalogValues.zip(CatalogJson.Mapper.write(
                new Stored(format, revision, changes, streams, JSON.readTree(CatalogJson.encode(rest)))));
    }

    /**
     * @param newestFormat that this broker knows
     * @throws KeptlogException INVALID_CONFIGURATION: a newer format is in use, or a restore is unfinished
     * @throws IllegalStateException it is not a catalog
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
