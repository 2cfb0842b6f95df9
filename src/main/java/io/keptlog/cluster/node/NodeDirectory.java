// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.base.Throwables;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/**
 * A node's data directory and its journal directory (docs/formats.md). Each has a file that says whose it is. Opening them creates at most an empty lock
 * file, and they can be opened again after a crash at any point. Throws {@link DataDirectoryException} if they are not this node's. Thread-safe.
 */
final class NodeDirectory implements Closeable {
    private static final int FORMAT = 1;
    private static final String IDENTITY = "node";
    private static final long FULL_BYTES = 1 << 20;

    private final FileLayer files = FileLayer.system();
    private final Path root;
    private final Path journals;
    private final Closeable lock;
    private volatile Identity identity;

    /** @param disk random; it ties the journals to the data */
    record Identity(
            int format,
            String node,
            String nodes,
            String disk,
            @Nullable String cluster) {}

    NodeDirectory(NodeSettings settings) throws IOException {
        root = settings.dataDir();
        journals = settings.journalDir();
        if (files.exists(root.resolve("format"))) {
            throw refused(
                    "has the data of a single node. Give this node an empty directory, and move the data as docs/moving.md says");
        }
        DurableFiles.createDirectories(files, root);
        Closeable locked = files.lock(root.resolve("lock"));
        if (locked == null) {
            throw refused("is in use by another process. Each node needs its own keptlog.data-dir");
        }
        lock = locked;
        try {
            identity = check(new Identity(
                    FORMAT,
                    settings.self().toString(),
                    NodeAddress.text(settings.nodes()),
                    UUID.randomUUID().toString(),
                    null));
        } catch (IOException | RuntimeException e) {
            locked.close();
            throw e;
        }
    }

    private Identity check(Identity wanted) throws IOException {
        Identity stored = read(root.resolve(IDENTITY), Identity.class);
        Identity ofJournals = read(journals.resolve(IDENTITY), Identity.class);
        if (ofJournals != null && !ofJournals.node().equals(wanted.node()) && !journals.startsWith(root)) {
            throw refused("cannot use the journals of node " + ofJournals.node() + " in " + journals);
        }
        if (stored == null) {
            requireEmpty(root);
            requireEmpty(journals);
            return wanted;
        }
        if (stored.format() > FORMAT) {
            throw refused("was written by a newer release of Keptlog");
        }
        if (!wanted.nodes().equals(stored.nodes())) {
            throw refused(
                    "belongs to a cluster of " + stored.nodes() + ", but keptlog.cluster.nodes is " + wanted.nodes());
        }
        if (!wanted.node().equals(stored.node())) {
            throw refused("belongs to node " + stored.node() + ", but this is " + wanted.node());
        }
        if (ofJournals == null || !ofJournals.disk().equals(stored.disk())) {
            throw refused("does not find its journals in " + journals
                    + ". Check keptlog.cluster.journal-dir; if they are lost, empty both directories");
        }
        return stored;
    }

    private void requireEmpty(Path directory) throws IOException {
        for (Path entry : files.exists(directory) ? files.list(directory) : List.<Path>of()) {
            if (!DataDirectory.isOfFirstStart(entry)
                    && !journals.startsWith(entry)
                    && !String.valueOf(entry.getFileName()).matches(IDENTITY + "(\\.\\w+)?")) {
                throw refused("has no file '" + IDENTITY + "', but " + entry
                        + " exists. A new node needs empty directories for its data and its journals");
            }
        }
    }

    private DataDirectoryException refused(String why) {
        return new DataDirectoryException("The data directory " + root + " " + why + ". Nothing was changed.");
    }

    /** Marks the directories as this node's. The data directory comes second, because until then both count as empty. */
    void claim() throws IOException {
        if (!files.exists(root.resolve(IDENTITY))) {
            DurableFiles.createDirectories(files, journals);
            write(journals.resolve(IDENTITY), identity);
            write(root.resolve(IDENTITY), identity);
        }
        for (Path part : List.of(snapshots(), transactionLog(), ledgers(), bookieJournal())) {
            DurableFiles.createDirectories(files, part);
            // ZooKeeper has the key that signs tokens, and the libraries create files that everybody can read.
            if (part.getFileSystem().supportedFileAttributeViews().contains("posix")) {
                Files.setPosixFilePermissions(part, PosixFilePermissions.fromString("rwxrwx---"));
            }
        }
    }

    @Nullable
    String cluster() {
        return identity.cluster();
    }

    /** Call this before the bookie starts, because it deletes the ledgers that ZooKeeper does not know. */
    void join(String cluster) throws IOException {
        Identity before = identity;
        if (before.cluster() == null) {
            var joined = new Identity(FORMAT, before.node(), before.nodes(), before.disk(), cluster);
            write(root.resolve(IDENTITY), joined);
            identity = joined;
        } else if (!before.cluster().equals(cluster)) {
            throw refused("belongs to another cluster, " + before.cluster() + ", but the nodes have formed " + cluster);
        }
    }

    Path snapshots() {
        return root.resolve("zookeeper");
    }

    Path transactionLog() {
        return journals.resolve("zookeeper");
    }

    Path ledgers() {
        return root.resolve("ledgers");
    }

    Path bookieJournal() {
        return journals.resolve("bookie");
    }

    /**
     * What the operator should do about a failure, if a full disk has caused it.
     *
     * @param failure null if only the log has it
     * @return null if the disks have room
     */
    @Nullable
    String adviceIfFull(@Nullable Throwable failure) {
        Path fullest = usableBytes(journals) < usableBytes(root) ? journals : root;
        boolean saysSo = failure != null
                && Throwables.getCausalChain(failure).stream()
                        .anyMatch(cause -> cause instanceof FileLayer.NoSpaceException
                                || String.valueOf(cause.getMessage()).contains("No space left"));
        return saysSo || usableBytes(fullest) < FULL_BYTES
                ? "The disk of " + fullest + " is full. Make room there, but delete none of the node's files,"
                        + " and start the node again."
                : null;
    }

    private static long usableBytes(Path directory) {
        return Files.exists(directory) ? directory.toFile().getUsableSpace() : Long.MAX_VALUE;
    }

    /** Null if the file does not exist. */
    <T> @Nullable T read(Path file, Class<T> type) throws IOException {
        try {
            return files.exists(file) ? JsonMapper.shared().readValue(Files.readAllBytes(file), type) : null;
        } catch (JacksonException e) {
            throw new DataDirectoryException(
                    "The file " + file
                            + " is damaged. If the other nodes are well, start this one with empty directories.",
                    e);
        }
    }

    /** Atomic and durable. */
    void write(Path file, Object value) throws IOException {
        try (var arena = Arena.ofConfined()) {
            DurableFiles.replace(
                    files,
                    file,
                    arena.allocateFrom(
                            ValueLayout.JAVA_BYTE, JsonMapper.shared().writeValueAsBytes(value)));
        }
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
