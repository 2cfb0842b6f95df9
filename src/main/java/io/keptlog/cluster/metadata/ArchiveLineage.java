// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.storage.ArchivedCluster;
import java.util.OptionalLong;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's record of the last commit that it wrote to an archive; a data directory has the file {@code archive-{id}} for this. The value has a line
 * that names its writer, and then the archive's own text. Opening it fences earlier writers. Thread-safe.
 */
public final class ArchiveLineage implements ArchivedCluster.Lineage {
    private static final String PATH = ClusterMetadata.ROOT + "/archive-lineages/";

    private final ClusterMetadata metadata;
    private final String path;
    private final String writer = UUID.randomUUID() + "\n";
    private String content;
    private long version;

    private ArchiveLineage(ClusterMetadata metadata, String archiveId) {
        this.metadata = metadata;
        this.path = PATH + archiveId;
        ClusterMetadata.Value value = metadata.getLatest(path);
        this.content = value == null ? "" : contentOf(value);
        this.version = value == null ? -1 : value.version();
    }

    private static String contentOf(ClusterMetadata.Value value) {
        return value.text().substring(value.text().indexOf('\n') + 1);
    }

    /** @return null when the cluster has never written to this archive */
    public static @Nullable String read(ClusterMetadata metadata, String archiveId) {
        return new ArchiveLineage(metadata, archiveId).read();
    }

    /**
     * Fences the former writer.
     *
     * @param requireLeader throws unless the caller may write. It runs between the read and the write, so a process that is frozen after it fences nobody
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
            // An earlier write, whose answer was lost, may have been made.
            stored = metadata.replaceByUnique(path, bytes, ownValue().version());
        }
        version = stored.orElseThrow(ArchiveLineage::fenced);
        content = next;
    }

    /** @throws io.keptlog.domain.KeptlogException NOT_PRIMARY: another writer has opened it since */
    @Override
    public void requireOwn() {
        var unused = ownValue();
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
