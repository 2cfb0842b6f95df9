// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The server's data directory. Opening it locks it for this process, checks its format and gives this start a new, higher epoch. It can be
 * opened again after a crash at any point. Throws {@link DataDirectoryException} when it cannot be used; then at most an empty lock file was
 * created. Thread-safe.
 */
public final class DataDirectory implements AutoCloseable {
    /** Reserved so that deletions and compactions work on a full disk; at most one percent of a small disk. */
    private static final long RESERVE_BYTES = 16L << 20;

    /** Names that an interrupted first start leaves, and that a file system creates in its root. */
    private static final Set<String> OF_FIRST_START =
            Set.of("lock", "epoch", "format.new", "format.tmp", "reserve", "secret", "lost+found");

    private final FileLayer files;
    private final Path root;
    private final Closeable lock;
    private final FormatFile format;
    private final EpochFile epochFile;
    private final ReserveFile reserve;
    private final List<String> damage = new ArrayList<>();
    private long epoch;

    private DataDirectory(FileLayer files, Path root, Closeable lock) {
        this.files = files;
        this.root = root;
        this.lock = lock;
        this.format = new FormatFile(files, root.resolve("format"));
        this.epochFile = new EpochFile(files, root.resolve("epoch"));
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
        } catch (NoSpaceException e) {
            throw new DataDirectoryException("data directory " + root + ": the disk is full", e);
        } catch (IOException | UncheckedIOException e) {
            throw new DataDirectoryException("data directory " + root + " cannot be used: " + reason(e), e);
        }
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
        boolean first = !files.exists(format.file);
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
            format.write(format.made);
        }
        reserve.restore();
    }

    private void refuseForeignContent() throws IOException {
        for (Path path : files.list(root)) {
            String name = String.valueOf(path.getFileName());
            if (!OF_FIRST_START.contains(name)) {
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

    /**
     * The {@code format} file: a line with the version of the directory's layout, then a line with the name of each part that was created,
     * sorted. A part that is named here but missing was lost, which differs from a first start.
     */
    static final class FormatFile {
        static final int VERSION = 1;
        private static final int MAX_BYTES = 4096;
        private static final Pattern LINES = Pattern.compile("[0-9]{1,9}\n([a-z]+\n)*");

        private final FileLayer files;
        private final Path file;
        private final SortedSet<String> made = new TreeSet<>();

        FormatFile(FileLayer files, Path file) {
            this.files = files;
            this.file = file;
        }

        void read(Path directory) throws IOException {
            MemorySegment bytes = ChecksummedFile.read(files, file, 0, MAX_BYTES);
            String text = bytes == null ? "" : new String(bytes.toArray(ValueLayout.JAVA_BYTE), US_ASCII);
            if (!LINES.matcher(text).matches()) {
                throw new DataDirectoryException("data directory " + directory
                        + ": the format file is damaged; restore it from a backup. If this version wrote the directory, the file has the lines "
                        + VERSION + ", catalog, offsets and reports");
            }
            List<String> lines = Arrays.asList(text.split("\n"));
            int version = Integer.parseInt(lines.getFirst());
            if (version > VERSION) {
                throw new DataDirectoryException("data directory " + directory + " has format " + version
                        + ", which is newer than this program's " + VERSION + "; use the program that wrote it");
            }
            if (version < VERSION) {
                throw new DataDirectoryException("data directory " + directory + " has the older format " + version
                        + "; make a backup, then run: keptlog convert --data-dir " + directory);
            }
            made.addAll(lines.subList(1, lines.size()));
        }

        synchronized boolean made(String part) {
            return made.contains(part);
        }

        synchronized void markMade(String part) throws IOException {
            if (made.contains(part)) {
                return;
            }
            var next = new TreeSet<>(made);
            next.add(part);
            write(next);
            made.add(part);
        }

        private void write(SortedSet<String> parts) throws IOException {
            var text = new StringBuilder().append(VERSION).append('\n');
            parts.forEach(p -> text.append(p).append('\n'));
            DurableFiles.replace(
                    files, file, MemorySegment.ofArray(text.toString().getBytes(US_ASCII)));
        }
    }

    /**
     * The {@code epoch} file: two slots, at 0 and at 4096. The higher valid epoch counts; the next one goes into the other slot, so a torn
     * write cannot damage both. Each slot is a {@link ChecksummedFile} block without a seed:
     *
     * <pre>
     * 0  u32  magic "KLPE"   4  u32  checksum
     * 8  u64  epoch
     * </pre>
     */
    private record EpochFile(FileLayer files, Path file) {
        private static final int MAGIC = 0x4550_4C4B; // "KLPE"
        private static final int SLOT_BYTES = 4096;
        private static final int USED_BYTES = 16;

        /** The newest epoch, or nothing when the file is absent or no slot is valid. */
        OptionalLong read() throws IOException {
            if (!files.exists(file)) {
                return OptionalLong.empty();
            }
            try (StoreFile in = files.open(file, FileLayer.Mode.READ)) {
                long newest = Math.max(slot(in, 0), slot(in, 1));
                return newest > 0 ? OptionalLong.of(newest) : OptionalLong.empty();
            }
        }

        /** Durable when it returns. */
        void write(long epoch) throws IOException {
            boolean isNew = !files.exists(file);
            try (StoreFile out = files.open(file, isNew ? FileLayer.Mode.CREATE_NEW : FileLayer.Mode.READ_WRITE)) {
                if (isNew || out.size() < 2 * SLOT_BYTES) {
                    out.allocate(0, 2 * SLOT_BYTES);
                }
                int older = slot(out, 0) <= slot(out, 1) ? 0 : 1;
                MemorySegment slot = ChecksummedFile.allocate(USED_BYTES);
                ChecksummedFile.content(slot).putLong(epoch);
                out.write(ChecksummedFile.seal(slot, MAGIC), (long) older * SLOT_BYTES);
                out.syncData();
            }
            // Also for an existing file: a crash right after creating it may have left its name unsynced.
            files.syncDirectory(Objects.requireNonNull(file.toAbsolutePath().getParent()));
        }

        /** The slot's epoch, 0 when the slot is not valid. */
        private static long slot(StoreFile in, int slot) throws IOException {
            MemorySegment bytes = ChecksummedFile.allocate(USED_BYTES);
            boolean valid =
                    in.read(bytes, (long) slot * SLOT_BYTES) == USED_BYTES && ChecksummedFile.isValid(bytes, MAGIC);
            return valid ? Math.max(0, ChecksummedFile.content(bytes).getLong()) : 0;
        }
    }

    /**
     * A data directory seen from outside: nothing is written, and a server may be using it.
     *
     * @param inUse whether a server is using it
     * @param epoch number of starts; empty when the epoch file is missing or damaged
     * @param made tells whether a part was created
     */
    public record DataDirectorySnapshot(Path root, boolean inUse, OptionalLong epoch, Predicate<String> made) {
        /**
         * @throws DataDirectoryException this is not a data directory, or has another format
         */
        public static DataDirectorySnapshot at(FileLayer files, Path directory) {
            Path root = directory.toAbsolutePath().normalize();
            var format = new FormatFile(files, root.resolve("format"));
            if (!files.exists(format.file)) {
                throw new DataDirectoryException(
                        root + " is not a data directory: it has no format file. Check --data-dir.");
            }
            try {
                format.read(root);
                OptionalLong epoch = new EpochFile(files, root.resolve("epoch")).read();
                return new DataDirectorySnapshot(root, isInUse(files, root), epoch, format::made);
            } catch (IOException | UncheckedIOException e) {
                throw new DataDirectoryException("data directory " + root + " cannot be read: " + e.getMessage(), e);
            }
        }

        /** Tries the lock. On a read-only file system no server can hold it. */
        private static boolean isInUse(FileLayer files, Path root) {
            Path lock = root.resolve("lock");
            if (!files.exists(lock)) {
                return false;
            }
            try (Closeable taken = files.lock(lock)) {
                return taken == null;
            } catch (IOException notWritable) {
                return false;
            }
        }
    }

    /**
     * Disk space reserved for the day the disk is full: deletes and journal rewrites use it, so that space can be freed. Thread-safe. After a
     * crash the file may be short or missing; the next {@link #restore} completes it.
     */
    public static final class ReserveFile {
        private final FileLayer files;
        private final Path file;
        private boolean whole;

        ReserveFile(FileLayer files, Path file) {
            this.files = files;
            this.file = file;
        }

        /**
         * Frees the reserved space.
         *
         * @return whether there was any
         */
        public synchronized boolean release() throws IOException {
            whole = false;
            if (!files.exists(file)) {
                return false;
            }
            try (StoreFile reserve = files.open(file, FileLayer.Mode.READ_WRITE)) {
                if (reserve.size() == 0) {
                    return false;
                }
                reserve.truncate(0);
                // Some file systems reuse blocks only after their release is durable.
                reserve.syncData();
                return true;
            }
        }

        /**
         * Reserves the space again once at least three times as much is free. Cheap when the reserve is complete.
         *
         * @return whether the reserve is as large as it can be now
         */
        public synchronized boolean restore() throws IOException {
            if (whole) {
                return true;
            }
            Path directory = Objects.requireNonNull(file.toAbsolutePath().getParent());
            long usable = files.usableBytes(directory);
            long target = Math.min(RESERVE_BYTES, usable / 100 / 4096 * 4096);
            boolean exists = files.exists(file);
            try (StoreFile reserve = files.open(file, exists ? FileLayer.Mode.READ_WRITE : FileLayer.Mode.CREATE_NEW)) {
                long size = reserve.size();
                if (size < target && usable >= 3 * target) {
                    reserve.allocate(0, target);
                    reserve.syncData();
                    size = target;
                }
                // On a small or full disk it may grow later, so the checks end only at the full size.
                whole = size >= RESERVE_BYTES;
                return size > 0 && size >= target;
            } catch (NoSpaceException e) {
                // The reserve must not take the last blocks: free them and try again later.
                release();
                return false;
            }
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
