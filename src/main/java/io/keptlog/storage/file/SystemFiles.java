// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What both real file layers do in the same way. No call reacts to an interrupt. */
abstract class SystemFiles implements FileLayer {
    @Override
    public boolean exists(Path path) {
        return attributes(path) != null;
    }

    @Override
    public boolean isDirectory(Path path) {
        BasicFileAttributes attributes = attributes(path);
        return attributes != null && attributes.isDirectory();
    }

    /** Null only when the path certainly does not exist: a disk error must not look like a missing file. */
    private static @Nullable BasicFileAttributes attributes(Path path) {
        try {
            return Files.readAttributes(path, BasicFileAttributes.class);
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public List<Path> list(Path directory) throws IOException {
        try (Stream<Path> names = Files.list(directory)) {
            return names.sorted().toList();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } catch (FileSystemException e) {
            throw translated(e);
        }
    }

    @Override
    public final void syncDirectory(Path directory) throws IOException {
        try (StoreDirectory opened = openDirectory(directory)) {
            opened.sync();
        }
    }

    @Override
    public abstract StoreDirectory openDirectory(Path directory) throws IOException;

    /** Recognises a full disk and a lack of descriptors by the system's message, because there is no error number. */
    static IOException translated(IOException e) {
        String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
        if (text.contains("too many open files")) {
            return new NoDescriptorException("too many open files");
        }
        boolean full = text.contains("no space left")
                || text.contains("not enough space on the disk")
                || text.contains("disk is full")
                || text.contains("quota exceeded")
                || text.contains("file too large");
        return full ? new NoSpaceException("no space left on device") : e;
    }

    @Override
    public long usableBytes(Path path) throws IOException {
        return Files.getFileStore(path).getUsableSpace();
    }

    @Override
    public @Nullable Closeable lock(Path file) throws IOException {
        return undisturbed(() -> takeLock(file));
    }

    private static @Nullable FileChannel takeLock(Path file) throws IOException {
        FileChannel channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        boolean locked = false;
        try {
            locked = channel.tryLock() != null;
            return locked ? channel : null;
        } catch (OverlappingFileLockException thisProcessHasIt) {
            return null;
        } finally {
            if (!locked) {
                channel.close();
            }
        }
    }

    /**
     * Runs an operation on a FileChannel, which an interrupt would close, on a new thread that nobody can interrupt. The caller waits for
     * it and keeps its interrupt flag. Only for rare operations.
     */
    static <T extends @Nullable Object> T undisturbed(Callable<T> operation) throws IOException {
        var result = new CompletableFuture<T>();
        Thread.ofPlatform().daemon().name("keptlog-file-operation").start(() -> {
            try {
                result.complete(operation.call());
            } catch (Throwable e) {
                result.completeExceptionally(e);
            }
        });
        try {
            return result.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        }
    }

    /**
     * An open file, which counts the calls that are using its descriptor. The last one to end after {@link #close} closes the descriptor.
     * Without this, the system could give its number to another file during a call, which would then write to that file. Errors while
     * closing are ignored: a sync has reported them already, and the descriptor is closed in any case.
     */
    abstract static class OpenFile implements StoreFile {
        private static final long CLOSED = 1L << 32;

        private final Path path;
        /** The number of uses in the low half, the closed flag above it. The open file itself counts as one use. */
        private final AtomicLong uses = new AtomicLong(1);

        OpenFile(Path path) {
            this.path = path;
        }

        abstract void closeDescriptor();

        /** Each successful call must be followed by {@link #end}. */
        final void begin() throws IOException {
            while (true) {
                long now = uses.get();
                if ((now & CLOSED) != 0) {
                    throw new IOException(Errno.name(path) + " is closed");
                }
                if (uses.compareAndSet(now, now + 1)) {
                    return;
                }
            }
        }

        final void end() {
            if (uses.decrementAndGet() == CLOSED) {
                closeDescriptor();
            }
        }

        @Override
        public final void close() {
            long before = uses.getAndUpdate(now -> now | CLOSED);
            if ((before & CLOSED) == 0) {
                end();
            }
        }

        @Override
        public final Path path() {
            return path;
        }
    }
}
