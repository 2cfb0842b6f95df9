// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.storage.ArchivedCluster;
import java.util.OptionalLong;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Remembers in ZooKeeper which commit the cluster has last written to an archive. A single node keeps the same text in
 * its file {@code archive-{id}}. Thread-safe.
 *
 * <p>The first line of the value is a random id of the broker that may write to the archive, and that text follows.
 * {@link #open} stores a new id, which makes the next write of any earlier writer fail.
 */
public final class ArchiveLineage implements ArchivedCluster.Lineage {
    private static final String DIRECTORY = ClusterMetadata.ROOT + "/archive-lineages";

    private final ClusterMetadata metadata;
    private final String path;
    private final String writer = UUID.randomUUID() + "\n";
    private String content;
    private long version;

    private ArchiveLineage(ClusterMetadata metadata, String archiveId) {
        this.metadata = metadata;
        this.path = DIRECTORY + "/" + archiveId;
        ClusterMetadata.Value value = metadata.getLatest(path);
        this.content = value == null ? "" : contentOf(value);
        this.version = value == null ? -1 : value.version();
    }

    private static String contentOf(ClusterMetadata.Value value) {
        return value.text().substring(value.text().indexOf('\n') + 1);
    }

    /** Whether a broker has ever begun to write to an archive. */
    public static boolean anyIn(ClusterMetadata metadata) {
        return !metadata.children(DIRECTORY).isEmpty();
    }

    /** @return null when the cluster has never written to this archive */
    public static @Nullable String read(ClusterMetadata metadata, String archiveId) {
        return new ArchiveLineage(metadata, archiveId).read();
    }

    /**
     * Makes the caller the only writer, so that later writes of the former one fail.
     *
     * @param requireLeader throws unless the caller may write to the archive. It runs between the read and the
     *     compare-and-set, so a broker that freezes after this check cannot displace its successor when it wakes
     */
    public static ArchiveLineage open(ClusterMetadata metadata, String archiveId, Runnable requireLeader) {
        var opened = new ArchiveLineage(metadata, archiveId);
        requireLeader.run();
        opened.write(opened.content);
        return opened;
    }

    @Override
    public synchronized @Nullable String read() {
        return content.isEmpty() ? null : content;
    }

    /** @throws io.keptlog.domain.KeptlogException NOT_PRIMARY: another writer has opened it since */
    @Override
    public synchronized void write(String next) {
        byte[] bytes = (writer + next).getBytes(UTF_8);
        OptionalLong stored = metadata.replaceByUnique(path, bytes, version);
        if (stored.isEmpty()) {
            // Our version may be out of date because an earlier write of ours succeeded without an answer. Try again if
            // the value is still ours.
            stored = metadata.replaceByUnique(path, bytes, ownValue().version());
        }
        version = stored.orElseThrow(ArchiveLineage::fenced);
        content = next;
    }

    /** @throws io.keptlog.domain.KeptlogException NOT_PRIMARY: another writer has opened it since */
    @Override
    public void requireOwn() {
        var _ = ownValue();
    }

    private ClusterMetadata.Value ownValue() {
        ClusterMetadata.Value now = metadata.getLatest(path);
        if (now == null || !now.text().startsWith(writer)) {
            throw fenced();
        }
        return now;
    }

    private static RuntimeException fenced() {
        return ClusterErrors.notPrimary("Another broker has begun to write to the archive.");
    }
}
