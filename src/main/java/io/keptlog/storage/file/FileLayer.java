// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The operating system's files as the store uses them. Tests replace it with a layer that loses, tears and refuses writes. Thread-safe; an
 * interrupt does not end a call.
 */
public interface FileLayer {
    /** Architectures on which the constants in {@link Libc} are right and file positions have 64 bits. */
    Set<String> POSIX_MACHINES = Set.of("amd64", "x86_64", "aarch64", "riscv64", "ppc64le", "s390x");

    /** How to open a file. */
    enum Mode {
        READ,
        READ_WRITE,
        /** The file must not exist. */
        CREATE_NEW
    }

    /** The file layer for this machine. */
    static FileLayer system() {
        boolean linux =
                System.getProperty("os.name", "").toLowerCase(Locale.ROOT).startsWith("linux");
        return new CarrierSafeFiles(
                linux && POSIX_MACHINES.contains(System.getProperty("os.arch", ""))
                        ? new PosixFiles()
                        : new PortableFiles());
    }

    StoreFile open(Path file, Mode mode) throws IOException;

    boolean exists(Path path);

    /** Names in a directory, sorted. */
    List<Path> list(Path directory) throws IOException;

    /** Creates the directory and missing ancestors; durable only after {@link #syncDirectory} of each parent. */
    void createDirectories(Path directory) throws IOException;

    /** Atomic; replaces an existing file, not a directory. Durable after a sync of the directories concerned. */
    void rename(Path from, Path to) throws IOException;

    /** Deletes a file or an empty directory. */
    void delete(Path path) throws IOException;

    /** Makes the names in this directory durable. Does nothing where the system has no such call (Windows). */
    void syncDirectory(Path directory) throws IOException;

    /** Opens a directory ahead of its sync, so that the sync cannot fail for lack of a descriptor. */
    default StoreDirectory openDirectory(Path directory) throws IOException {
        return () -> syncDirectory(directory);
    }

    /** Whether the system has a call for {@link #syncDirectory}. */
    default boolean syncsDirectories() {
        return true;
    }

    boolean isDirectory(Path path);

    /**
     * Whether reading a part of a mapped file does not have to wait for the disk.
     *
     * @return true also when the system cannot tell
     */
    default boolean isInMemory(MemorySegment mapped) {
        return true;
    }

    /** Reads a part of a mapped file into memory, if the system has a call for that. Errors show when the memory is used. */
    default void load(MemorySegment mapped) {}

    /** Bytes that can still be written. */
    long usableBytes(Path path) throws IOException;

    /**
     * Locks the file until {@code close} or the end of the process; creates it if needed.
     *
     * @return null when this process or another one has locked it already
     */
    @Nullable
    Closeable lock(Path file) throws IOException;

    /**
     * One open file. Thread-safe. Interrupting a calling thread neither closes the file nor ends the call early.
     * Positions and lengths in bytes.
     */
    interface StoreFile extends Closeable {
        Path path();

        /**
         * Writes all bytes at the position. When it throws, any part of them may have been written.
         *
         * @param bytes heap or native
         * @throws NoSpaceException the disk is full
         */
        void write(MemorySegment bytes, long position) throws IOException;

        /**
         * Reads until {@code into} is full or the file ends.
         *
         * @return bytes read; fewer than requested only at the end of the file
         */
        int read(MemorySegment into, long position) throws IOException;

        long size() throws IOException;

        /**
         * Turns off read-ahead, which would load pages that were never written; {@link #dataFrom} takes such pages for data. Only a hint: reads
         * return the same bytes without it.
         */
        default void readNothingAhead() throws IOException {}

        /**
         * The next position that may hold data. Everything before it was never written and reads as zeros.
         *
         * @return {@code position} when the file system cannot tell; when no data follows, the file's size or the position, whichever is larger
         */
        long dataFrom(long position) throws IOException;

        /**
         * Allocates disk blocks for the range and extends the file if needed. Existing content stays, the rest reads as zeros. Durable after
         * the next sync.
         *
         * @throws NoSpaceException the disk is full; the file may have grown, its content is unchanged
         */
        void allocate(long position, long length) throws IOException;

        void truncate(long size) throws IOException;

        /** fdatasync: makes the content durable, and the metadata needed to read it. */
        void syncData() throws IOException;

        /**
         * Maps a range inside the file for reading. Later writes through this layer are visible in the mapping.
         *
         * @param arena closing it removes the mapping
         */
        MemorySegment map(long position, long length, Arena arena) throws IOException;

        @Override
        void close() throws IOException;
    }

    /** One open directory. Thread-safe. */
    interface StoreDirectory extends Closeable {
        /** As {@link FileLayer#syncDirectory}. */
        void sync() throws IOException;

        @Override
        default void close() throws IOException {}
    }

    /** The disk or the quota is full (ENOSPC, EDQUOT). Nothing is damaged; the caller may try again when space is back. */
    class NoSpaceException extends IOException {
        public NoSpaceException(String message) {
            super(message);
        }
    }

    /**
     * The process or the system has too many open files (EMFILE, ENFILE). Every call that opens, lists or syncs by name may throw it, before it
     * has done anything. It passes like a full disk, so code that survives the one survives the other.
     */
    final class NoDescriptorException extends NoSpaceException {
        public NoDescriptorException(String message) {
            super(message);
        }

        /**
         * For a client.
         *
         * @param outcome what became of its request
         */
        public KeptlogException refusal(String outcome) {
            return new KeptlogException(
                    ErrorCode.SERVER_BUSY,
                    "The server has too many open files; " + outcome + ". Retry in 1 s.",
                    null,
                    1,
                    Map.of(),
                    this);
        }
    }
}
