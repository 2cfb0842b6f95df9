// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Passes every call of a file layer that can wait for the disk through {@link DiskCalls}. */
record CarrierSafeFiles(FileLayer files) implements FileLayer {
    /** Never started. Memory that this thread may not use is confined to its owner. */
    private static final Thread ANOTHER_THREAD = Thread.ofPlatform().unstarted(() -> {});

    @Override
    public StoreFile open(Path file, Mode mode) throws IOException {
        DiskCalls.Call<StoreFile> open = () -> files.open(file, mode);
        return new SafeFile(mode == Mode.READ ? DiskCalls.read(open) : DiskCalls.create(open), mode);
    }

    @Override
    public boolean exists(Path path) {
        return ask(() -> files.exists(path));
    }

    @Override
    public boolean isDirectory(Path path) {
        return ask(() -> files.isDirectory(path));
    }

    private static boolean ask(DiskCalls.Call<Boolean> question) {
        try {
            return DiskCalls.read(question);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public List<Path> list(Path directory) throws IOException {
        return DiskCalls.read(() -> files.list(directory));
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        DiskCalls.write(() -> files.createDirectories(directory));
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        DiskCalls.write(() -> files.rename(from, to));
    }

    @Override
    public void delete(Path path) throws IOException {
        DiskCalls.write(() -> files.delete(path));
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        DiskCalls.write(() -> files.syncDirectory(directory));
    }

    @Override
    public StoreDirectory openDirectory(Path directory) throws IOException {
        return new SafeDirectory(DiskCalls.read(() -> files.openDirectory(directory)));
    }

    @Override
    public boolean syncsDirectories() {
        return files.syncsDirectories();
    }

    @Override
    public boolean isInMemory(MemorySegment mapped) {
        return files.isInMemory(mapped);
    }

    /** Only platform threads call this. */
    @Override
    public void load(MemorySegment mapped) {
        files.load(mapped);
    }

    @Override
    public long usableBytes(Path path) throws IOException {
        return DiskCalls.read(() -> files.usableBytes(path));
    }

    /** Both real layers take the lock on a platform thread. */
    @Override
    public @Nullable Closeable lock(Path file) throws IOException {
        return files.lock(file);
    }

    @SuppressWarnings("restricted") // Only its owner can free confined memory, and the owner waits for the call.
    private static MemorySegment shared(MemorySegment memory) {
        boolean confinedToCaller =
                !memory.isAccessibleBy(ANOTHER_THREAD) && memory.isAccessibleBy(Thread.currentThread());
        return confinedToCaller && memory.scope().isAlive() ? memory.reinterpret(Arena.global(), null) : memory;
    }

    private record SafeFile(StoreFile file, Mode mode) implements StoreFile {
        @Override
        public Path path() {
            return file.path();
        }

        @Override
        public void write(MemorySegment bytes, long position) throws IOException {
            MemorySegment shared = shared(bytes);
            DiskCalls.write(() -> file.write(shared, position));
        }

        @Override
        public int read(MemorySegment into, long position) throws IOException {
            MemorySegment shared = shared(into);
            return DiskCalls.read(() -> file.read(shared, position));
        }

        @Override
        public long size() throws IOException {
            return DiskCalls.read(file::size);
        }

        @Override
        public void readNothingAhead() throws IOException {
            file.readNothingAhead();
        }

        @Override
        public long dataFrom(long position) throws IOException {
            return DiskCalls.read(() -> file.dataFrom(position));
        }

        @Override
        public void allocate(long position, long length) throws IOException {
            DiskCalls.write(() -> file.allocate(position, length));
        }

        @Override
        public void truncate(long size) throws IOException {
            DiskCalls.write(() -> file.truncate(size));
        }

        @Override
        public void syncData() throws IOException {
            DiskCalls.write(file::syncData);
        }

        /** A virtual thread must pass a shared arena. */
        @Override
        public MemorySegment map(long position, long length, Arena arena) throws IOException {
            return DiskCalls.read(() -> file.map(position, length, arena));
        }

        @Override
        public void close() throws IOException {
            if (mode == Mode.READ) {
                DiskCalls.readWithoutResult(file::close);
            } else {
                DiskCalls.write(file::close);
            }
        }
    }

    private record SafeDirectory(StoreDirectory directory) implements StoreDirectory {
        @Override
        public void sync() throws IOException {
            DiskCalls.write(directory::sync);
        }

        @Override
        public void close() throws IOException {
            directory.close();
        }
    }
}
