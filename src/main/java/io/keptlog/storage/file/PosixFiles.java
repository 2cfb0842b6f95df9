// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The file layer for 64-bit Linux. It makes system calls through java.lang.foreign, because interrupting one user of a FileChannel closes
 * it for all, and because Java offers neither fallocate nor the errno. Thread-safe. New files get mode 0600 and new directories 0700, since
 * the catalog holds password hashes.
 */
public final class PosixFiles extends SystemFiles {
    private static final long PAGE_BYTES = Libc.pageBytes();

    private static final int FILE_MODE = 0600;
    private static final int DIRECTORY_MODE = 0700;

    @Override
    public StoreFile open(Path file, Mode mode) throws IOException {
        int flags = Libc.O_CLOEXEC
                | switch (mode) {
                    case READ -> Libc.O_RDONLY;
                    case READ_WRITE -> Libc.O_RDWR;
                    case CREATE_NEW -> Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL;
                };
        return new PosixFile(file, openDescriptor(file, flags));
    }

    private static int openDescriptor(Path file, int flags) throws IOException {
        try (Scratch scratch = Scratch.take()) {
            while (true) {
                int fd = Libc.open(scratch.capture(), scratch.path(file, 0), flags, FILE_MODE);
                if (fd >= 0) {
                    return fd;
                }
                if (scratch.errno() != Errno.EINTR) {
                    throw Errno.exception(scratch.errno(), "open", file);
                }
            }
        }
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        if (isDirectory(directory)) {
            return;
        }
        Path parent = directory.toAbsolutePath().getParent();
        if (parent != null) {
            createDirectories(parent);
        }
        try (Scratch scratch = Scratch.take()) {
            if (Libc.mkdir(scratch.capture(), scratch.path(directory, 0), DIRECTORY_MODE) == 0) {
                return;
            }
            int errno = scratch.errno();
            // Another thread may have made it at the same time.
            if (errno != Errno.EEXIST || !isDirectory(directory)) {
                throw Errno.exception(errno, "make directory", directory);
            }
        }
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        if (isDirectory(to)) {
            // rename(2) would replace an empty directory.
            throw new FileAlreadyExistsException(Errno.name(to));
        }
        try (Scratch scratch = Scratch.take()) {
            if (Libc.rename(scratch.capture(), scratch.path(from, 0), scratch.path(to, 1)) != 0) {
                throw Errno.exception(scratch.errno(), "rename", from);
            }
        }
    }

    @Override
    public boolean isInMemory(MemorySegment mapped) {
        long lead = mapped.address() % PAGE_BYTES;
        long length = lead + mapped.byteSize();
        int pages = (int) Math.ceilDiv(length, PAGE_BYTES);
        if (pages > Scratch.BLOCK_BYTES) {
            return false;
        }
        try (Scratch scratch = Scratch.take()) {
            if (Libc.mincore(scratch.capture(), mapped.address() - lead, length, scratch.block()) != 0) {
                return true;
            }
            for (int page = 0; page < pages; page++) {
                if ((scratch.block().get(ValueLayout.JAVA_BYTE, page) & 1) == 0) {
                    return false;
                }
            }
            return true;
        }
    }

    @Override
    public void load(MemorySegment mapped) {
        long lead = mapped.address() % PAGE_BYTES;
        try (Scratch scratch = Scratch.take()) {
            int _ = Libc.madvise(
                    scratch.capture(), mapped.address() - lead, lead + mapped.byteSize(), Libc.MADV_POPULATE_READ);
        }
    }

    @Override
    public void delete(Path path) throws IOException {
        try (Scratch scratch = Scratch.take()) {
            if (Libc.unlink(scratch.capture(), scratch.path(path, 0)) == 0) {
                return;
            }
            int errno = scratch.errno();
            if (errno != Errno.EISDIR && errno != Errno.EPERM) {
                throw Errno.exception(errno, "delete", path);
            }
            if (Libc.rmdir(scratch.capture(), scratch.path(path, 0)) != 0) {
                throw Errno.exception(scratch.errno(), "delete", path);
            }
        }
    }

    @Override
    public List<Path> list(Path directory) throws IOException {
        try {
            return super.list(directory);
        } catch (FileSystemException e) {
            // Java gives no error number, and its text may be translated. Opening the directory here tells the cause.
            openDirectory(directory).close();
            return super.list(directory);
        }
    }

    @Override
    public StoreDirectory openDirectory(Path directory) throws IOException {
        var opened = new PosixFile(directory, openDescriptor(directory, Libc.O_CLOEXEC | Libc.O_RDONLY));
        return new StoreDirectory() {
            @Override
            public void sync() throws IOException {
                opened.syncNames();
            }

            @Override
            public void close() {
                opened.close();
            }
        };
    }

    /**
     * A file descriptor. Calls interrupted by a signal (EINTR) are repeated, except a sync: after an interrupted one nobody knows which pages
     * the kernel regards as clean.
     */
    private static final class PosixFile extends OpenFile {

        private final int fd;

        PosixFile(Path path, int fd) {
            super(path);
            this.fd = fd;
        }

        /** Begins a call of this file, which closing the scratch memory ends. */
        private Scratch use() throws IOException {
            begin();
            Scratch scratch = Scratch.take();
            scratch.user = this;
            return scratch;
        }

        @Override
        void closeDescriptor() {
            try (Scratch scratch = Scratch.take()) {
                Libc.close(scratch.capture(), fd);
            }
        }

        @Override
        public void write(MemorySegment bytes, long position) throws IOException {
            try (Scratch scratch = use()) {
                if (bytes.isNative()) {
                    writeNative(scratch, bytes, position);
                    return;
                }
                for (long done = 0; done < bytes.byteSize(); ) {
                    long step = Math.min(Scratch.BLOCK_BYTES, bytes.byteSize() - done);
                    MemorySegment.copy(bytes, done, scratch.block(), 0, step);
                    writeNative(scratch, scratch.block().asSlice(0, step), position + done);
                    done += step;
                }
            }
        }

        private void writeNative(Scratch scratch, MemorySegment bytes, long position) throws IOException {
            long length = bytes.byteSize();
            for (long done = 0; done < length; ) {
                long wrote = Libc.pwrite(scratch.capture(), fd, bytes.asSlice(done), length - done, position + done);
                if (wrote > 0) {
                    done += wrote;
                } else if (wrote == 0) {
                    throw Errno.exception(Errno.EIO, "write", path());
                } else if (scratch.errno() != Errno.EINTR) {
                    throw Errno.exception(scratch.errno(), "write", path());
                }
            }
        }

        @Override
        public int read(MemorySegment into, long position) throws IOException {
            if (into.byteSize() > Integer.MAX_VALUE) {
                throw new IllegalArgumentException("read of " + into.byteSize() + " bytes");
            }
            try (Scratch scratch = use()) {
                if (into.isNative()) {
                    return readNative(scratch, into, position);
                }
                int done = 0;
                while (done < into.byteSize()) {
                    long step = Math.min(Scratch.BLOCK_BYTES, into.byteSize() - done);
                    int got = readNative(scratch, scratch.block().asSlice(0, step), position + done);
                    MemorySegment.copy(scratch.block(), 0, into, done, got);
                    done += got;
                    if (got < step) {
                        break;
                    }
                }
                return done;
            }
        }

        private int readNative(Scratch scratch, MemorySegment into, long position) throws IOException {
            int length = (int) into.byteSize();
            int done = 0;
            while (done < length) {
                long got = Libc.pread(scratch.capture(), fd, into.asSlice(done), length - done, position + done);
                if (got == 0) {
                    break;
                }
                if (got > 0) {
                    done += (int) got;
                } else if (scratch.errno() != Errno.EINTR) {
                    throw Errno.exception(scratch.errno(), "read", path());
                }
            }
            return done;
        }

        @Override
        public long size() throws IOException {
            try (Scratch scratch = use()) {
                return size(scratch);
            }
        }

        /** Reads and writes are positional, so nothing depends on the position that this moves. */
        private long size(Scratch scratch) throws IOException {
            long size = Libc.lseek(scratch.capture(), fd, 0, Libc.SEEK_END);
            if (size < 0) {
                throw Errno.exception(scratch.errno(), "size of", path());
            }
            return size;
        }

        @Override
        public void readNothingAhead() throws IOException {
            try (Scratch scratch = use()) {
                // Only a hint, so its error number does not matter.
                int _ = Libc.posixFadvise(scratch.capture(), fd, Libc.POSIX_FADV_RANDOM);
            }
        }

        @Override
        public long dataFrom(long position) throws IOException {
            try (Scratch scratch = use()) {
                long found = Libc.lseek(scratch.capture(), fd, position, Libc.SEEK_DATA);
                if (found >= 0) {
                    return found;
                }
                return switch (scratch.errno()) {
                    case Errno.ENXIO -> Math.max(position, size(scratch));
                    case Errno.EINVAL, Errno.EOPNOTSUPP, Errno.ENOSYS -> position;
                    default -> throw Errno.exception(scratch.errno(), "find data in", path());
                };
            }
        }

        @Override
        public void allocate(long position, long length) throws IOException {
            if (length == 0) {
                return;
            }
            try (Scratch scratch = use()) {
                while (Libc.fallocate(scratch.capture(), fd, position, length) != 0) {
                    int errno = scratch.errno();
                    if (errno == Errno.EOPNOTSUPP || errno == Errno.ENOSYS) {
                        fillWithZeros(scratch, position + length);
                        return;
                    }
                    if (errno != Errno.EINTR) {
                        throw Errno.exception(errno, "allocate", path());
                    }
                }
            }
        }

        /** For file systems without fallocate. Writes only beyond the end, because another thread may be writing before it. */
        private void fillWithZeros(Scratch scratch, long end) throws IOException {
            scratch.block().fill((byte) 0);
            for (long at = size(scratch); at < end; ) {
                long step = Math.min(Scratch.BLOCK_BYTES, end - at);
                writeNative(scratch, scratch.block().asSlice(0, step), at);
                at += step;
            }
        }

        @Override
        public void truncate(long size) throws IOException {
            try (Scratch scratch = use()) {
                while (Libc.ftruncate(scratch.capture(), fd, size) != 0) {
                    if (scratch.errno() != Errno.EINTR) {
                        throw Errno.exception(scratch.errno(), "truncate", path());
                    }
                }
            }
        }

        @Override
        public void syncData() throws IOException {
            try (Scratch scratch = use()) {
                if (Libc.fdatasync(scratch.capture(), fd) != 0) {
                    throw Errno.exception(scratch.errno(), "sync", path());
                }
            }
        }

        /** For a directory. */
        void syncNames() throws IOException {
            try (Scratch scratch = use()) {
                if (Libc.fsync(scratch.capture(), fd) != 0) {
                    throw Errno.exception(scratch.errno(), "sync directory", path());
                }
            }
        }

        @Override
        @SuppressWarnings("restricted") // The range was checked against the file.
        public MemorySegment map(long position, long length, Arena arena) throws IOException {
            if (length == 0) {
                return MemorySegment.NULL;
            }
            try (Scratch scratch = use()) {
                long size = size(scratch);
                if (position < 0 || length < 0 || position > size - length) {
                    // Reading a page beyond the end would kill the process (SIGBUS).
                    throw new IOException("map " + Errno.name(path()) + ": range ends beyond the file");
                }
                long lead = position % PAGE_BYTES;
                long address = Libc.mmap(scratch.capture(), fd, position - lead, lead + length);
                if (address == Libc.MAP_FAILED) {
                    throw Errno.exception(scratch.errno(), "map", path());
                }
                return MemorySegment.ofAddress(address)
                        .reinterpret(lead + length, arena, ignored -> unmap(address, lead + length))
                        .asSlice(lead, length)
                        .asReadOnly();
            }
        }

        private static void unmap(long address, long length) {
            try (Scratch scratch = Scratch.take()) {
                if (Libc.munmap(scratch.capture(), address, length) != 0) {
                    throw new IllegalStateException("munmap: " + Errno.text(scratch.errno()));
                }
            }
        }
    }

    /**
     * Native memory for one call: a place for errno, and a block through which heap bytes and paths are copied. Comes from a pool of at most
     * {@link #POOLED}, shared by all threads; when the pool is empty, a new one is allocated and freed after the call.
     */
    static final class Scratch implements AutoCloseable {
        /** Bytes of heap memory copied per system call; large enough that the cost of the call does not matter. */
        static final int BLOCK_BYTES = 128 << 10;

        private static final int POOLED = 32;
        private static final AtomicReferenceArray<Scratch> POOL = new AtomicReferenceArray<>(POOLED);

        private final Arena arena = Arena.ofShared();
        private final MemorySegment capture = arena.allocate(Libc.CAPTURE);
        private final MemorySegment block = arena.allocate(BLOCK_BYTES, 64);

        /** The file whose call this memory serves. */
        private @Nullable OpenFile user;

        private Scratch() {}

        static Scratch take() {
            int start = (int) (Thread.currentThread().threadId() % POOLED);
            for (int i = 0; i < POOLED; i++) {
                Scratch pooled = POOL.getAndSet((start + i) % POOLED, null);
                if (pooled != null) {
                    return pooled;
                }
            }
            return new Scratch();
        }

        /** Gives it back to the pool. */
        @Override
        public void close() {
            OpenFile ended = user;
            user = null;
            giveBack();
            if (ended != null) {
                ended.end();
            }
        }

        private void giveBack() {
            int start = (int) (Thread.currentThread().threadId() % POOLED);
            for (int i = 0; i < POOLED; i++) {
                if (POOL.compareAndSet((start + i) % POOLED, null, this)) {
                    return;
                }
            }
            arena.close();
        }

        MemorySegment capture() {
            return capture;
        }

        int errno() {
            return Libc.errno(capture);
        }

        MemorySegment block() {
            return block;
        }

        /** The path as a C string, in the first or second half of the block. */
        MemorySegment path(java.nio.file.Path path, int half) {
            byte[] bytes = path.toString().getBytes(StandardCharsets.UTF_8);
            MemorySegment into = block.asSlice((long) half * (BLOCK_BYTES / 2), BLOCK_BYTES / 2);
            MemorySegment.copy(MemorySegment.ofArray(bytes), 0, into, 0, bytes.length);
            into.set(ValueLayout.JAVA_BYTE, bytes.length, (byte) 0);
            return into;
        }
    }
}
