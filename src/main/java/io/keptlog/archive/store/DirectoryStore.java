// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import io.keptlog.archive.store.TimedCalls.Progress;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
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
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Objects as files that only their owner can read. An object is written and synced under a temporary name in
 * {@code tmp/}; a conditional write then makes a hard link, which fails if the name exists. Only {@link #prepare}
 * creates directories, so nothing is written to the mount point of a file system that has gone away.
 */
final class DirectoryStore implements ObjectStore {
    private static final String TEMPORARY = "tmp";
    private static final int PARALLELISM = 4;

    /**
     * Files are read and written in steps of this size. The JDK copies each step through a native buffer of the same
     * size, and keeps that buffer.
     */
    private static final int STEP_BYTES = 256 << 10;

    private static final Duration ABANDONED_AFTER = Duration.ofDays(1);

    private final Path root;
    private final TimedCalls calls;
    private final Naming hardLink;
    private final FileLayer files;
    private final AtomicBoolean swept = new AtomicBoolean();
    private volatile boolean hasLinks;

    /**
     * The key of the latest write that failed or was given up. Its file may exist although its directory was not
     * synced, so a read of that key syncs the directory.
     */
    private volatile @Nullable String inDoubt;

    /** Gives a temporary file the name of an object. */
    interface Naming {
        void name(Path temporary, Path target) throws IOException;
    }

    DirectoryStore(Path root) {
        this(root, TimedCalls.SILENCE, (from, to) -> Files.createLink(to, from));
    }

    DirectoryStore(Path root, Duration silence, Naming hardLink) {
        this(root, silence, hardLink, FileLayer.system());
    }

    DirectoryStore(Path root, Duration silence, Naming hardLink, FileLayer files) {
        this.files = files;
        this.root = root;
        this.calls = TimedCalls.toFiles(silence);
        this.hardLink = hardLink;
    }

    @Override
    public void prepare(List<String> prefixes) throws IOException {
        run("create its directories", progress -> {
            DurableFiles.createDirectories(files, root.resolve(TEMPORARY));
            for (String prefix : prefixes) {
                DurableFiles.createDirectories(files, root.resolve(prefix));
            }
        });
    }

    @Override
    public byte @Nullable [] get(String key) throws IOException {
        Optional<byte[]> content = call("read " + key, progress -> {
            try {
                return Optional.of(read(root.resolve(key), progress));
            } catch (NoSuchFileException e) {
                return Optional.empty();
            } catch (AccessDeniedException | InterruptedIOException e) {
                throw e;
            } catch (IOException e) {
                // List the directory to find out whether the file exists. Files.exists would return false for a damaged
                // inode.
                var listed = new AtomicBoolean();
                visit(key.substring(0, key.lastIndexOf('/') + 1), progress, other -> {
                    listed.set(other.equals(key));
                    return !listed.get();
                });
                throw listed.get() ? new UnreadableObjectException(key, reason(e), e) : e;
            }
        });
        if (content.isPresent() && key.equals(inDoubt)) {
            run("write " + key, progress -> syncName(root.resolve(key)));
        }
        return content.orElse(null);
    }

    private static byte[] read(Path path, Progress progress) throws IOException {
        try (FileChannel file = FileChannel.open(path)) {
            if (file.size() > OBJECT_MAX_BYTES) {
                throw new IOException("it is larger than any object of an archive");
            }
            byte[] content = new byte[(int) file.size()];
            for (int at = 0; at < content.length; ) {
                progress.made();
                int count = file.read(ByteBuffer.wrap(content, at, Math.min(STEP_BYTES, content.length - at)));
                if (count < 0) {
                    throw new EOFException("it became shorter while it was read");
                }
                at += count;
            }
            return content;
        }
    }

    @Override
    public void put(String key, ByteBuffer content) throws IOException {
        write(key, content.duplicate(), (from, to) -> Files.move(from, to, StandardCopyOption.ATOMIC_MOVE));
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
        return write(key, ByteBuffer.wrap(content), (from, to) -> {
            if (!hasLinks) {
                requireLinks(from);
                hasLinks = true;
            }
            hardLink.name(from, to);
        });
    }

    /**
     * Checks that the file system supports hard links. The test uses an unused name, because Linux reports an existing
     * name before it asks the file system. File systems refuse links with many different errors. So a refusal counts
     * only if it happens twice, and an ordinary file can be created in between.
     */
    private void requireLinks(Path file) throws IOException {
        Path trial = file.resolveSibling(file.getFileName() + ".link");
        try {
            try {
                hardLink.name(file, trial);
            } catch (FileSystemException | UnsupportedOperationException first) {
                Files.delete(Files.createFile(trial));
                try {
                    hardLink.name(file, trial);
                } catch (FileSystemException | UnsupportedOperationException e) {
                    throw new ConditionRefusedException(e);
                }
            }
        } finally {
            Files.deleteIfExists(trial);
        }
    }

    /** @return false when the name is taken */
    private boolean write(String key, ByteBuffer content, Naming naming) throws IOException {
        try {
            return writeAndSync(key, content, naming);
        } catch (IOException e) {
            inDoubt = key;
            throw e;
        }
    }

    private boolean writeAndSync(String key, ByteBuffer content, Naming naming) throws IOException {
        Path target = root.resolve(key);
        return call("write " + key, progress -> {
            sweep();
            Path temporary = Files.createTempFile(root.resolve(TEMPORARY), "", "");
            try {
                fill(temporary, content, progress);
                progress.made();
                naming.name(temporary, target);
                return true;
            } catch (FileAlreadyExistsException e) {
                return false;
            } finally {
                Files.deleteIfExists(temporary);
                // Sync even if the name already existed, because an earlier attempt may have created it and ended
                // before this sync.
                syncName(target);
            }
        });
    }

    private void syncName(Path object) throws IOException {
        files.syncDirectory(Objects.requireNonNull(object.getParent()));
    }

    private static void fill(Path path, ByteBuffer content, Progress progress) throws IOException {
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
            for (int at = content.position(); at < content.limit(); ) {
                progress.made();
                at += file.write(content.slice(at, Math.min(STEP_BYTES, content.limit() - at)));
            }
            progress.beforeStepOf(content.remaining());
            file.force(false);
        }
    }

    /** At the first call, removes old temporary files that killed writers have left. */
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
        run("delete " + key, progress -> Files.deleteIfExists(root.resolve(key)));
    }

    @Override
    public void list(String prefix, Predicate<String> visitor) throws IOException {
        run("list " + prefix, progress -> visit(prefix, progress, visitor));
    }

    private void visit(String prefix, Progress progress, Predicate<String> visitor) throws IOException {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(root.resolve(prefix))) {
            for (Path entry : entries) {
                String key = prefix + entry.getFileName();
                boolean nothing = prefix.isEmpty() && (key.equals("lost+found") || isEmptyDirectory(entry));
                if (!nothing && !progress.visit(visitor, key)) {
                    return;
                }
            }
        } catch (NoSuchFileException e) {
            if (!prefix.isEmpty()) {
                throw e;
            }
        } catch (DirectoryIteratorException e) {
            throw Objects.requireNonNull(e.getCause());
        }
    }

    private boolean isEmptyDirectory(Path path) throws IOException {
        return files.isDirectory(path) && files.list(path).isEmpty();
    }

    @Override
    public int parallelism() {
        return PARALLELISM;
    }

    /**
     * Returns whether both directories are on the same file system, or on two mounts of the same device. It cannot tell
     * that two partitions are on the same disk.
     */
    @Override
    public boolean sharesDeviceWith(Path directory) throws IOException {
        return call("find its device", progress -> {
            var own = Files.getFileStore(root);
            var other = Files.getFileStore(directory);
            return own.equals(other)
                    || (own.name().startsWith("/dev/") && own.name().equals(other.name()));
        });
    }

    private void run(String what, TimedCalls.Action action) throws IOException {
        boolean _ = call(what, action.asCall());
    }

    private <T> T call(String what, TimedCalls.Call<T> call) throws IOException {
        return calls.call(what, progress -> {
            try {
                return call.run(progress);
            } catch (ConditionRefusedException | UnreadableObjectException e) {
                throw e;
            } catch (IOException e) {
                throw new IOException("The archive cannot " + what + ": " + reason(e), e);
            }
        });
    }

    private String reason(IOException e) {
        return switch (e) {
            case AccessDeniedException ignored -> "the system user has no permission";
            case NoSuchFileException ignored -> "its directory is missing; is the file system mounted?";
            case FileSystemException system -> String.valueOf(system.getReason());
            default -> String.valueOf(e.getMessage()).replace(root.toString(), "");
        };
    }
}
