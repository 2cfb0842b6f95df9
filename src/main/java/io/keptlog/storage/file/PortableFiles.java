// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Locale;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The file layer for systems other than 64-bit Linux. Uses RandomAccessFile, because an interrupt does not close it. Allocation writes
 * zeros, and every sync includes the metadata. Directories are not synced on Windows, which has no such call. Thread-safe.
 */
public final class PortableFiles extends SystemFiles {
    private static final boolean WINDOWS =
            System.getProperty("os.name", "").toLowerCase(Locale.ROOT).startsWith("windows");

    /** Held while any file changes its size: otherwise two descriptors of one file could overwrite each other's bytes with zeros. */
    private final ReentrantLock sizes = new ReentrantLock();

    @Override
    public StoreFile open(Path file, Mode mode) throws IOException {
        if (mode == Mode.CREATE_NEW) {
            try {
                Files.createFile(file);
            } catch (FileSystemException e) {
                throw translated(e);
            }
        } else if (!exists(file)) {
            // RandomAccessFile would create it.
            throw new java.nio.file.NoSuchFileException(Errno.name(file));
        }
        try {
            return new PortableFile(file, new RandomAccessFile(file.toFile(), mode == Mode.READ ? "r" : "rw"), sizes);
        } catch (FileNotFoundException e) {
            throw translated(e);
        }
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        try {
            Files.createDirectories(directory);
        } catch (FileSystemException e) {
            throw translated(e);
        }
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        if (isDirectory(to)) {
            throw new FileAlreadyExistsException(Errno.name(to));
        }
        try {
            Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        } catch (FileSystemException e) {
            throw translated(e);
        }
    }

    @Override
    public void delete(Path path) throws IOException {
        Files.delete(path);
    }

    @Override
    public boolean syncsDirectories() {
        return !WINDOWS;
    }

    @Override
    public StoreDirectory openDirectory(Path directory) throws IOException {
        if (WINDOWS) {
            return () -> {};
        }
        FileChannel channel;
        try {
            channel = FileChannel.open(directory, StandardOpenOption.READ);
        } catch (FileSystemException e) {
            throw translated(e);
        }
        return new StoreDirectory() {
            @Override
            public void sync() throws IOException {
                force(channel);
            }

            @Override
            public void close() throws IOException {
                channel.close();
            }
        };
    }

    /** On macOS this is F_FULLFSYNC, which empties the drive's cache. FileDescriptor.sync is a plain fsync there, which does not. */
    private static void force(FileChannel channel) throws IOException {
        FileChannel _ = undisturbed(() -> {
            channel.force(true);
            return channel;
        });
    }

    /**
     * A RandomAccessFile. Its own lock keeps seek and transfer together; all files of the layer share the lock for changes of size. Syncs
     * need neither.
     */
    private static final class PortableFile extends OpenFile {
        private static final int BLOCK_BYTES = 128 << 10;

        private final RandomAccessFile file;
        private final ReentrantLock sizes;
        private final ReentrantLock position = new ReentrantLock();

        PortableFile(Path path, RandomAccessFile file, ReentrantLock sizes) {
            super(path);
            this.file = file;
            this.sizes = sizes;
        }

        @Override
        void closeDescriptor() {
            try {
                file.close();
            } catch (IOException e) {
                return;
            }
        }

        private interface Operation {
            void run() throws IOException;
        }

        private void use(Operation operation) throws IOException {
            begin();
            try {
                operation.run();
            } catch (IOException e) {
                throw translated(e);
            } finally {
                end();
            }
        }

        private void changeSize(Operation operation) throws IOException {
            sizes.lock();
            try {
                operation.run();
            } finally {
                sizes.unlock();
            }
        }

        @Override
        public void write(MemorySegment bytes, long at) throws IOException {
            use(() -> {
                if (at + bytes.byteSize() > file.length()) {
                    changeSize(() -> transferOut(bytes, at));
                } else {
                    transferOut(bytes, at);
                }
            });
        }

        private void transferOut(MemorySegment bytes, long at) throws IOException {
            byte[] block = new byte[(int) Math.min(BLOCK_BYTES, bytes.byteSize())];
            position.lock();
            try {
                file.seek(at);
                for (long done = 0; done < bytes.byteSize(); ) {
                    int step = (int) Math.min(block.length, bytes.byteSize() - done);
                    MemorySegment.copy(bytes, ValueLayout.JAVA_BYTE, done, block, 0, step);
                    file.write(block, 0, step);
                    done += step;
                }
            } finally {
                position.unlock();
            }
        }

        @Override
        public int read(MemorySegment into, long at) throws IOException {
            if (into.byteSize() > Integer.MAX_VALUE) {
                throw new IllegalArgumentException("read of " + into.byteSize() + " bytes");
            }
            byte[] block = new byte[(int) Math.min(BLOCK_BYTES, into.byteSize())];
            int done = 0;
            begin();
            position.lock();
            try {
                file.seek(at);
                while (done < into.byteSize()) {
                    int got = file.read(block, 0, (int) Math.min(block.length, into.byteSize() - done));
                    if (got < 0) {
                        break;
                    }
                    MemorySegment.copy(block, 0, into, ValueLayout.JAVA_BYTE, done, got);
                    done += got;
                }
                return done;
            } finally {
                position.unlock();
                end();
            }
        }

        @Override
        public long size() throws IOException {
            begin();
            try {
                return file.length();
            } finally {
                end();
            }
        }

        @Override
        public long dataFrom(long at) {
            return at;
        }

        @Override
        public void allocate(long from, long length) throws IOException {
            MemorySegment zeros = MemorySegment.ofArray(new byte[BLOCK_BYTES]);
            long end = from + length;
            while (size() < end) {
                use(() -> changeSize(() -> {
                    long size = file.length();
                    transferOut(zeros.asSlice(0, Math.clamp(end - size, 0, zeros.byteSize())), size);
                }));
            }
        }

        @Override
        public void truncate(long size) throws IOException {
            use(() -> changeSize(() -> file.setLength(size)));
        }

        @Override
        public void syncData() throws IOException {
            use(() -> force(file.getChannel()));
        }

        @Override
        @SuppressWarnings({"restricted", "MustBeClosed"}) // The range was checked against the file.
        public MemorySegment map(long at, long length, Arena arena) throws IOException {
            if (length == 0) {
                return MemorySegment.NULL;
            }
            if (at < 0 || length < 0 || at > size() - length) {
                throw new IOException("map " + Errno.name(path()) + ": range ends beyond the file");
            }
            // The caller's arena may be bound to the caller's thread, so the mapping needs its own, closed with it.
            begin();
            Arena own = Arena.ofShared();
            try {
                MemorySegment mapped =
                        undisturbed(() -> file.getChannel().map(FileChannel.MapMode.READ_ONLY, at, length, own));
                return mapped.reinterpret(arena, ignored -> own.close()).asReadOnly();
            } catch (IOException | RuntimeException | Error e) {
                own.close();
                throw e;
            } finally {
                end();
            }
        }
    }
}
