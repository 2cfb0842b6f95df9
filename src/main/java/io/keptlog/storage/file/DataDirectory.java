// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The server's data directory. Opening it locks it for this process, checks its format and gives this start a new, higher epoch. It can be
 * opened again after a crash at any point. Throws {@link DataDirectoryException} when it cannot be used; then at most an empty lock file was
 * created. Thread-safe.
 */
public final class DataDirectory implements AutoCloseable {

    /** Names that an interrupted first start leaves, such as the JVM's crash report, and that a file system creates in its root. */
    private static final Set<String> OF_FIRST_START =
            Set.of("lock", "epoch", "format.new", "format.tmp", "reserve", "secret", "lost+found", "hs_err.log");

    private final FileLayer files;
    private final Path root;
    private final Closeable lock;
    private final FormatFile format;
    private final ServerEpochFile epochFile;
    private final ReserveFile reserve;
    private final List<String> damage = new ArrayList<>();
    private long epoch;

    private DataDirectory(FileLayer files, Path root, Closeable lock) {
        this.files = files;
        this.root = root;
        this.lock = lock;
        this.format = new FormatFile(files, root.resolve("format"));
        this.epochFile = new ServerEpochFile(files, root.resolve("epoch"));
        this.reserve = new ReserveFile(files, root.resolve("reserve"));
    }

    /**
     * Opens the directory; creates it if needed.
     *
     * @param clock gives a new epoch when the epoch file is damaged
     */
    public static DataDirectory open(FileLayer files, Path directory, InstantSource clock) {
        Path root = directory.toAbsolutePath().normalize();
        try {
            DurableFiles.createDirectories(files, root);
            Closeable lock = files.lock(root.resolve("lock"));
            if (lock == null) {
                throw new DataDirectoryException("data directory " + root + " is in use by another process; stop that"
                        + " process, or set another directory (keptlog.data-dir, KEPTLOG_DATA_DIR)");
            }
            return opened(new DataDirectory(files, root, lock), clock);
        } catch (NoDescriptorException e) {
            throw new DataDirectoryException(
                    "data directory " + root + ": too many open files; raise the limit (ulimit -n)", e);
        } catch (NoSpaceException e) {
            throw new DataDirectoryException("data directory " + root + ": the disk is full", e);
        } catch (IOException | UncheckedIOException e) {
            throw new DataDirectoryException("data directory " + root + " cannot be used: " + reason(e), e);
        }
    }

    /** Whether {@link #open} would begin a new store here. Changes nothing. */
    public static boolean isUnused(FileLayer files, Path directory) throws IOException {
        return !files.exists(directory)
                || (files.isDirectory(directory)
                        && files.list(directory).stream().allMatch(DataDirectory::isOfFirstStart));
    }

    /** Whether a directory that no server has used may contain this entry. */
    public static boolean isOfFirstStart(Path entry) {
        return OF_FIRST_START.contains(String.valueOf(entry.getFileName()));
    }

    private static DataDirectory opened(DataDirectory data, InstantSource clock) throws IOException {
        try {
            data.start(clock);
            return data;
        } catch (IOException | RuntimeException | Error e) {
            try {
                data.close();
            } catch (RuntimeException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
    }

    private static String reason(Exception e) {
        Throwable cause = e instanceof UncheckedIOException && e.getCause() != null ? e.getCause() : e;
        return switch (cause) {
            case java.nio.file.AccessDeniedException ignored -> "this user may not write to it";
            case java.nio.file.FileAlreadyExistsException ignored -> "a file is in the way";
            case java.nio.file.NotDirectoryException ignored -> "a file is in the way";
            default -> String.valueOf(cause.getMessage());
        };
    }

    private void start(InstantSource clock) throws IOException {
        boolean first = !format.exists();
        if (first) {
            refuseForeignContent();
        } else {
            format.read(root);
        }
        OptionalLong before = epochFile.read();
        if (before.isEmpty() && !first) {
            damage.add("the epoch file is missing or damaged; the epoch continues with a number higher than any used"
                    + " before");
        }
        // The seconds since 1970 exceed any number of starts, and have grown when the file is damaged again.
        long next = before.isPresent()
                ? before.getAsLong() + 1
                : first ? 1 : Math.max(1, clock.instant().getEpochSecond());
        epochFile.write(next);
        epoch = next;
        if (first) {
            format.create();
        } else if (format.isOlder()) {
            // The reserve makes room for the new file on a full disk.
            reserve.release();
            format.create();
        }
        reserve.restore();
    }

    private void refuseForeignContent() throws IOException {
        if (files.exists(root.resolve("node"))) {
            throw new DataDirectoryException(
                    "data directory " + root + " belongs to a node of a cluster, but keptlog.cluster.nodes is not set");
        }
        for (Path path : files.list(root)) {
            String name = String.valueOf(path.getFileName());
            if (name.equals("restoring")) {
                throw new DataDirectoryException("data directory " + root + " has a standby or an unfinished restore;"
                        + " finish it with 'keptlog restore' (docs/backup.md)");
            }
            if (!isOfFirstStart(path) && !(name.equals(DevelopmentMode.DIRECTORY) && !files.isDirectory(path))) {
                throw new DataDirectoryException("data directory " + root + " has no format file but contains " + name
                        + "; it is not a data directory, or its format file was lost");
            }
        }
    }

    public Path root() {
        return root;
    }

    public FileLayer files() {
        return files;
    }

    public Path resolve(String part) {
        return root.resolve(part);
    }

    /** The number of this start: durable, and higher than that of any earlier start. */
    public synchronized long epoch() {
        return epoch;
    }

    /**
     * Raises the epoch durably above one that recovery found, as in a directory restored from several backups.
     *
     * @return the epoch from now on
     */
    public synchronized long raiseEpochAbove(long seen) throws IOException {
        if (seen >= epoch) {
            epochFile.write(seen + 1);
            epoch = seen + 1;
        }
        return epoch;
    }

    /** Whether this part was created before; if it is missing now, it was lost. */
    public boolean made(String part) {
        return format.made(part);
    }

    /** Records durably that the part was created. Call it afterwards. */
    public void markMade(String part) throws IOException {
        format.markMade(part);
    }

    public ReserveFile reserve() {
        return reserve;
    }

    /** Damage repaired while opening, one sentence each, for the recovery reports. */
    public List<String> damage() {
        return List.copyOf(damage);
    }

    /** Releases the lock. Nothing may be written afterwards. */
    @Override
    public void close() {
        try {
            lock.close();
        } catch (IOException e) {
            throw new DataDirectoryException(
                    "data directory " + root + ": the lock could not be released: " + e.getMessage(), e);
        }
    }

    /** The data directory cannot be used. The message is one line for the operator: what is wrong, and how to fix it if there is a way. */
    public static class DataDirectoryException extends RuntimeException {
        public DataDirectoryException(String reason) {
            this(reason, null);
        }

        public DataDirectoryException(String reason, @Nullable Throwable cause) {
            super(reason.replaceAll("\\s*\\R\\s*", " "), cause);
        }
    }
}
