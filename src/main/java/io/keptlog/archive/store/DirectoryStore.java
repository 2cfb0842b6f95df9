// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Objects as files that only their owner can read. An object is written and synced under a temporary name in {@code tmp/}; a hard link is the
 * conditional write. Only {@link #prepare} creates directories, so nothing is written to the mount point of a file system that has gone away.
 */
final class DirectoryStore implements ObjectStore {
    private static final String TEMPORARY = "tmp";
    private static final int PARALLELISM = 4;

    /** The JDK copies each read and write through a native buffer of that size, and keeps it. */
    private static final int STEP_BYTES = 256 << 10;

    private static final Duration ABANDONED_AFTER = Duration.ofDays(1);

    private final Path root;
    private final FileLayer files = FileLayer.system();
    private final AtomicBoolean swept = new AtomicBoolean();

    DirectoryStore(Path root) {
        this.root = root;
    }

    @Override
    public void prepare(List<String> prefixes) throws IOException {
        try {
            DurableFiles.createDirectories(files, root.resolve(TEMPORARY));
            for (String prefix : prefixes) {
                DurableFiles.createDirectories(files, root.resolve(prefix));
            }
        } catch (IOException e) {
            throw failed("create its directories", e);
        }
    }

    @Override
    public byte @Nullable [] get(String key) throws IOException {
        try (FileChannel file = FileChannel.open(root.resolve(key))) {
            if (file.size() > OBJECT_MAX_BYTES) {
                throw new IOException("it is larger than any object of an archive");
            }
            byte[] content = new byte[(int) file.size()];
            for (int at = 0; at < content.length; ) {
                int count = file.read(ByteBuffer.wrap(content, at, Math.min(STEP_BYTES, content.length - at)));
                if (count < 0) {
                    throw new EOFException("it became shorter while it was read");
                }
                at += count;
            }
            return content;
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw failed("read " + key, e);
        }
    }

    @Override
    public void put(String key, ByteBuffer content) throws IOException {
        write(key, content, (from, to) -> Files.move(from, to, StandardCopyOption.ATOMIC_MOVE));
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
        return write(key, ByteBuffer.wrap(content), DirectoryStore::link);
    }

    private static void link(Path from, Path to) throws IOException {
        try {
            Files.createLink(to, from);
        } catch (UnsupportedOperationException e) {
            throw new ConditionRefusedException(e);
        } catch (FileSystemException e) {
            // EPERM and EOPNOTSUPP: the file system has no hard links.
            throw String.valueOf(e.getReason()).matches(".*not (permitted|supported).*")
                    ? new ConditionRefusedException(e)
                    : e;
        }
    }

    private interface Naming {
        void name(Path temporary, Path target) throws IOException;
    }

    /** @return false when the name is taken */
    private boolean write(String key, ByteBuffer content, Naming naming) throws IOException {
        Path target = root.resolve(key);
        try {
            sweep();
            Path temporary = Files.createTempFile(root.resolve(TEMPORARY), "", "");
            try {
                fill(temporary, content);
                naming.name(temporary, target);
                return true;
            } catch (FileAlreadyExistsException e) {
                return false;
            } finally {
                Files.deleteIfExists(temporary);
                // Also for a name that is taken: an earlier try may have ended before this sync.
                files.syncDirectory(Objects.requireNonNull(target.getParent()));
            }
        } catch (ConditionRefusedException e) {
            throw e;
        } catch (IOException e) {
            throw failed("write " + key, e);
        }
    }

    private static void fill(Path path, ByteBuffer content) throws IOException {
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
            for (int at = content.position(); at < content.limit(); ) {
                at += file.write(content.slice(at, Math.min(STEP_BYTES, content.limit() - at)));
            }
            file.force(false);
        }
    }

    /** Removes, once, what killed writers have left. */
    private void sweep() throws IOException {
        if (swept.getAndSet(true)) {
            return;
        }
        for (Path left : files.list(root.resolve(TEMPORARY))) {
            long modified = left.toFile().lastModified();
            if (modified < System.currentTimeMillis() - ABANDONED_AFTER.toMillis()) {
                Files.deleteIfExists(left);
            }
        }
    }

    @Override
    public void delete(String key) throws IOException {
        try {
            Files.deleteIfExists(root.resolve(key));
        } catch (IOException e) {
            throw failed("delete " + key, e);
        }
    }

    @Override
    public void list(String prefix, Predicate<String> visitor) throws IOException {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(root.resolve(prefix))) {
            for (Path entry : entries) {
                String key = prefix + entry.getFileName();
                boolean nothing = prefix.isEmpty() && (key.equals("lost+found") || isEmptyDirectory(entry));
                if (!nothing && !visitor.test(key)) {
                    return;
                }
            }
        } catch (NoSuchFileException e) {
            if (!prefix.isEmpty()) {
                throw failed("list " + prefix, e);
            }
        } catch (IOException e) {
            throw failed("list " + prefix, e);
        }
    }

    private boolean isEmptyDirectory(Path path) throws IOException {
        return files.isDirectory(path) && files.list(path).isEmpty();
    }

    @Override
    public int parallelism() {
        return PARALLELISM;
    }

    /** Sees file systems, and several mounts of one device. Two partitions of one disk look like two devices. */
    @Override
    public boolean sharesDeviceWith(Path directory) throws IOException {
        var own = Files.getFileStore(root);
        var other = Files.getFileStore(directory);
        return own.equals(other)
                || (own.name().startsWith("/dev/") && own.name().equals(other.name()));
    }

    private IOException failed(String what, IOException e) {
        String reason =
                switch (e) {
                    case AccessDeniedException ignored -> "this user has no permission";
                    case NoSuchFileException ignored -> "its directory is missing; is the file system mounted?";
                    case FileSystemException system -> String.valueOf(system.getReason());
                    default -> String.valueOf(e.getMessage()).replace(root.toString(), "");
                };
        return new IOException("The archive cannot " + what + ": " + reason, e);
    }
}
