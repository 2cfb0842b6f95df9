// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;

/** Passes every call to another file layer, through {@link #around}. Questions that change nothing and cannot fail go there directly. */
public abstract class InterceptedFiles implements FileLayer {
    /** Kinds of calls. SYNC is syncData of a file. */
    public enum Call {
        OPEN,
        CREATE,
        LIST,
        CREATE_DIRECTORIES,
        RENAME,
        DELETE,
        SYNC_DIRECTORY,
        WRITE,
        READ,
        ALLOCATE,
        TRUNCATE,
        SYNC,
        MAP,
        CLOSE
    }

    /** One call; position and length are −1 where they do not apply. A rename has the new path. */
    public record Event(Call call, Path path, long position, long length) {}

    /** The call of the layer below. */
    protected interface Operation<T> {
        T run() throws IOException;
    }

    private interface Action {
        void run() throws IOException;
    }

    private final FileLayer below;

    protected InterceptedFiles(FileLayer below) {
        this.below = below;
    }

    protected abstract <T> T around(Event event, Operation<T> operation) throws IOException;

    private void around(Call call, Path path, long position, long length, Action action) throws IOException {
        Object unused = around(new Event(call, path, position, length), () -> {
            action.run();
            return call;
        });
    }

    @Override
    public boolean isInMemory(MemorySegment mapped) {
        return below.isInMemory(mapped);
    }

    @Override
    public void load(MemorySegment mapped) {
        below.load(mapped);
    }

    protected void write(StoreFile file, MemorySegment bytes, long position) throws IOException {
        around(Call.WRITE, file.path(), position, bytes.byteSize(), () -> file.write(bytes, position));
    }

    @Override
    public StoreFile open(Path file, Mode mode) throws IOException {
        Call call = mode == Mode.CREATE_NEW ? Call.CREATE : Call.OPEN;
        return new InterceptedFile(around(new Event(call, file, -1, -1), () -> below.open(file, mode)));
    }

    @Override
    public boolean exists(Path path) {
        return below.exists(path);
    }

    @Override
    public boolean isDirectory(Path path) {
        return below.isDirectory(path);
    }

    @Override
    public List<Path> list(Path directory) throws IOException {
        return around(new Event(Call.LIST, directory, -1, -1), () -> below.list(directory));
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        around(Call.CREATE_DIRECTORIES, directory, -1, -1, () -> below.createDirectories(directory));
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        around(Call.RENAME, to, -1, -1, () -> below.rename(from, to));
    }

    @Override
    public void delete(Path path) throws IOException {
        around(Call.DELETE, path, -1, -1, () -> below.delete(path));
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        around(Call.SYNC_DIRECTORY, directory, -1, -1, () -> below.syncDirectory(directory));
    }

    @Override
    public StoreDirectory openDirectory(Path directory) throws IOException {
        StoreDirectory opened = below.openDirectory(directory);
        return new StoreDirectory() {
            @Override
            public void sync() throws IOException {
                around(Call.SYNC_DIRECTORY, directory, -1, -1, opened::sync);
            }

            @Override
            public void close() throws IOException {
                opened.close();
            }
        };
    }

    @Override
    public long usableBytes(Path path) throws IOException {
        return below.usableBytes(path);
    }

    @Override
    public Closeable lock(Path file) throws IOException {
        return below.lock(file);
    }

    private final class InterceptedFile implements StoreFile {
        private final StoreFile file;

        InterceptedFile(StoreFile file) {
            this.file = file;
        }

        @Override
        public Path path() {
            return file.path();
        }

        @Override
        public void write(MemorySegment bytes, long position) throws IOException {
            InterceptedFiles.this.write(file, bytes, position);
        }

        @Override
        public int read(MemorySegment into, long position) throws IOException {
            return around(new Event(Call.READ, path(), position, into.byteSize()), () -> file.read(into, position));
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public void readNothingAhead() throws IOException {
            file.readNothingAhead();
        }

        @Override
        public long dataFrom(long position) throws IOException {
            return file.dataFrom(position);
        }

        @Override
        public void allocate(long position, long length) throws IOException {
            around(Call.ALLOCATE, path(), position, length, () -> file.allocate(position, length));
        }

        @Override
        public void truncate(long size) throws IOException {
            around(Call.TRUNCATE, path(), size, -1, () -> file.truncate(size));
        }

        @Override
        public void syncData() throws IOException {
            around(Call.SYNC, path(), -1, -1, file::syncData);
        }

        @Override
        public MemorySegment map(long position, long length, Arena arena) throws IOException {
            return around(new Event(Call.MAP, path(), position, length), () -> file.map(position, length, arena));
        }

        @Override
        public void close() throws IOException {
            around(Call.CLOSE, path(), -1, -1, file::close);
        }
    }
}
