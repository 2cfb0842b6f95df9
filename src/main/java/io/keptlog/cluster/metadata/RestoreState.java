// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Maps;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A restore into a cluster uses this class to keep three things in the metadata store: its lock, its checkpoints, and a
 * marker that reserves the cluster. Thread-safe.
 *
 * <p>The marker is stored at the path of the catalog's head. A starting broker creates its catalog at the same path, so
 * either the broker or the restore gets an empty cluster, but never both. At its end, the restore replaces the marker
 * by the restored catalog in one step.
 */
public final class RestoreState {
    private static final String LOCK = ClusterMetadata.ROOT + "/restore/lock";
    private static final String CHECKPOINTS = ClusterMetadata.ROOT + "/restore/notes";
    private static final String PARTITIONS = ClusterMetadata.ROOT + "/restore/partitions";

    private final ClusterMetadata metadata;

    public RestoreState(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    public boolean tryLock() {
        return hasLock()
                || metadata.createEphemeral(LOCK, UUID.randomUUID().toString().getBytes(UTF_8));
    }

    public boolean hasLock() {
        ClusterMetadata.Value lock = metadata.getLatest(LOCK);
        return lock != null && lock.mine();
    }

    public void unlock() {
        metadata.deleteOwn(LOCK);
    }

    public boolean hasHead() {
        return metadata.getLatest(ClusterCatalog.HEAD) != null;
    }

    public boolean isReserved() {
        ClusterMetadata.Value head = metadata.getLatest(ClusterCatalog.HEAD);
        return head != null && SharedValue.isRestoring(head);
    }

    /** Whether the catalog never had a stream, and has at most the user that the first broker creates. */
    public boolean isEmpty() {
        return isEmpty(metadata.getLatest(ClusterCatalog.HEAD));
    }

    private boolean isEmpty(ClusterMetadata.@Nullable Value head) {
        if (head == null || SharedValue.isRestoring(head)) {
            return true;
        }
        CatalogState state = new ClusterCatalog(
                        metadata, InstantSource.system(), QuorumPolicy.DEFAULT, CatalogValues.FORMAT)
                .state();
        return state.nextStreamId() == 0 && state.users().size() <= 1;
    }

    public void reserve() {
        ClusterMetadata.Value head = metadata.getLatest(ClusterCatalog.HEAD);
        if (isEmpty(head) && (head == null || !SharedValue.isRestoring(head))) {
            var _ = metadata.replace(ClusterCatalog.HEAD, SharedValue.restoring(), head == null ? -1 : head.version());
        }
        if (!isReserved()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION, "A broker has begun to use the cluster. Nothing was changed.");
        }
    }

    public byte @Nullable [] checkpoint(String name) {
        ClusterMetadata.Value value = metadata.getLatest(CHECKPOINTS + "/" + name);
        return value == null ? null : value.bytes();
    }

    public void putCheckpoint(String name, byte[] checkpoint) {
        put(CHECKPOINTS + "/" + name, CatalogValues.limited(checkpoint, "The restore's " + name));
    }

    private void put(String path, byte[] bytes) {
        if (!metadata.create(path, bytes)) {
            var _ = metadata.update(path, before -> bytes);
        }
    }

    private static String path(Tombstone partition) {
        return PARTITIONS + "/" + partition.ref().toString().replace('/', '-') + "-"
                + Long.toHexString(partition.incarnation());
    }

    private static Tombstone partition(String path) {
        String[] parts = path.substring(PARTITIONS.length() + 1).split("-", -1);
        return new Tombstone(
                new PartitionRef(Integer.parseInt(parts[0]), Integer.parseInt(parts[1]), Integer.parseInt(parts[2])),
                Long.parseUnsignedLong(parts[3], 16));
    }

    private List<String> partitionPaths() {
        return metadata.manyChildren(PARTITIONS).stream()
                .map(name -> PARTITIONS + "/" + name)
                .toList();
    }

    public Map<Tombstone, byte[]> partitionCheckpoints() {
        var checkpoints = new HashMap<Tombstone, byte[]>();
        metadata.getAll(partitionPaths()).forEach((path, checkpoint) -> checkpoints.put(partition(path), checkpoint));
        return checkpoints;
    }

    public void putCheckpoint(Tombstone partition, byte[] checkpoint) {
        put(path(partition), checkpoint);
    }

    public void dropCheckpoint(Tombstone partition) {
        metadata.delete(path(partition));
    }

    public void dropCheckpoints() {
        metadata.deleteLater(partitionPaths());
        // These deletions wait for their answers. ZooKeeper answers in order, so the background deletions above are
        // then finished too.
        metadata.children(CHECKPOINTS).stream().sorted().forEach(name -> metadata.delete(CHECKPOINTS + "/" + name));
    }

    /** Stores the restore's recovery reports and the partitions' ends, in place of those of an earlier attempt. */
    public void report(List<RecoveryReport> reports, long epoch) {
        metadata.delete(ClusterReports.PATH);
        RestoredEnds.write(
                metadata,
                epoch,
                reports.stream()
                        .flatMap(report -> report.restore() == null ? Stream.empty() : report.restore().ends().stream())
                        .toList());
        var stored = new ClusterReports(metadata);
        reports.forEach(report -> stored.add(report.restore() == null ? report : report.withEnds(List.of())));
    }

    /**
     * Returns a sentence for each part of the catalog that is too large for the metadata store. The list is empty if
     * everything fits.
     */
    public static List<String> incompatibilities(CatalogState catalog) {
        var incompatibilities = new ArrayList<String>();
        var _ = encode(catalog, incompatibilities);
        return incompatibilities;
    }

    /**
     * Returns the catalog's values by their paths. Deleted partitions are left out, because the cluster has none of
     * their data. Revoked sessions are left out, because the cluster signs tokens with a key of its own, so the old
     * ones are invalid anyway.
     *
     * @param incompatibilities gets a sentence for each value that is too large
     */
    private static Map<String, byte[]> encode(CatalogState catalog, List<String> incompatibilities) {
        String change = SharedValue.MISSING.newChange();
        var values = new HashMap<String, byte[]>();
        catalog.streams().forEach((id, stream) -> {
            try {
                values.put(
                        ClusterCatalog.path(id, change), new StreamValue(change, stream, Set.of()).encodeLimited(id));
            } catch (KeptlogException tooLarge) {
                incompatibilities.add(tooLarge.reason());
            }
        });
        var rest = new CatalogState(
                catalog.nextStreamId(),
                new TreeMap<>(),
                catalog.nextUserId(),
                catalog.users(),
                Set.of(),
                Map.of(),
                catalog.definitions(),
                catalog.issuerKeys());
        var versions = new TreeMap<>(Maps.transformValues(catalog.streams(), stream -> change));
        try {
            byte[] head = SharedValue.MISSING
                    .next(CatalogValues.FORMAT, change, versions, rest)
                    .encode();
            values.put(ClusterCatalog.HEAD, CatalogValues.limited(head, "The catalog's list of streams and users"));
        } catch (KeptlogException tooLarge) {
            incompatibilities.add(tooLarge.reason());
        }
        return values;
    }

    /**
     * Finishes the restore by replacing its marker with this catalog. If this is interrupted, the streams' values that
     * it has written stay until the first broker deletes them.
     */
    public void publish(CatalogState catalog) {
        var incompatibilities = new ArrayList<String>();
        Map<String, byte[]> values = encode(catalog, incompatibilities);
        byte[] head = values.remove(ClusterCatalog.HEAD);
        if (head == null || !incompatibilities.isEmpty()) {
            throw new KeptlogException(ErrorCode.NO_SPACE, String.join(" ", incompatibilities));
        }
        ClusterMetadata.Value marker = metadata.getLatest(ClusterCatalog.HEAD);
        if (marker == null || !SharedValue.isRestoring(marker)) {
            throw overtaken();
        }
        metadata.createAll(values);
        if (metadata.replaceByUnique(ClusterCatalog.HEAD, head, marker.version())
                .isEmpty()) {
            throw overtaken();
        }
    }

    private static KeptlogException overtaken() {
        return ClusterErrors.unavailable("Another restore has finished or abandoned this one.");
    }

    /**
     * Removes the restore's reports, checkpoints and marker, so that the cluster is empty again. Delete the restored
     * partitions first.
     */
    public void abandon() {
        report(List.of(), 0);
        dropCheckpoints();
        metadata.delete(ClusterCatalog.HEAD);
    }
}
