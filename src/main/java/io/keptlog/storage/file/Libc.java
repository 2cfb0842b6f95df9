// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.VarHandle;

/**
 * The C library calls that the file layer needs on 64-bit Linux. The first argument of each receives errno; after a negative result,
 * {@link #errno} returns it. Nothing is retried here. The constants are the same on amd64, aarch64, riscv64, ppc64le and s390x.
 */
@SuppressWarnings("restricted") // Native calls are what this class is for; every argument is checked by its callers.
final class Libc {
    static final int O_RDONLY = 0;
    static final int O_RDWR = 2;
    static final int O_CREAT = 0100;
    static final int O_EXCL = 0200;
    static final int O_CLOEXEC = 02000000;
    static final int SEEK_END = 2;
    static final int SEEK_DATA = 3;
    static final int POSIX_FADV_RANDOM = 1;
    static final int PROT_READ = 1;
    static final int MAP_SHARED = 1;
    /** Since Linux 5.14. */
    static final int MADV_POPULATE_READ = 22;
    /** What mmap returns when it fails. */
    static final long MAP_FAILED = -1;

    static final StructLayout CAPTURE = Linker.Option.captureStateLayout();

    private static final Linker LINKER = Linker.nativeLinker();
    private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");
    private static final VarHandle ERRNO_VALUE = CAPTURE.varHandle(MemoryLayout.PathElement.groupElement("errno"));

    private static final MethodHandle OPEN = LINKER.downcallHandle(
            symbol("open"),
            FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT),
            ERRNO,
            Linker.Option.firstVariadicArg(2));
    private static final MethodHandle CLOSE = link("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    private static final MethodHandle PWRITE =
            link("pwrite", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG));
    private static final MethodHandle PREAD =
            link("pread", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG));
    private static final MethodHandle FDATASYNC = link("fdatasync", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    private static final MethodHandle FSYNC = link("fsync", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    private static final MethodHandle FALLOCATE =
            link("fallocate", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG));
    private static final MethodHandle FTRUNCATE =
            link("ftruncate", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG));
    private static final MethodHandle LSEEK =
            link("lseek", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, JAVA_LONG, JAVA_INT));
    private static final MethodHandle POSIX_FADVISE =
            link("posix_fadvise", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
    private static final MethodHandle MMAP = link(
            "mmap", FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG));
    private static final MethodHandle MUNMAP = link("munmap", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG));
    private static final MethodHandle MINCORE =
            link("mincore", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, ADDRESS));
    private static final MethodHandle MADVISE =
            link("madvise", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
    private static final MethodHandle GETPAGESIZE =
            LINKER.downcallHandle(symbol("getpagesize"), FunctionDescriptor.of(JAVA_INT));
    private static final MethodHandle MKDIR = link("mkdir", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT));
    private static final MethodHandle RENAME = link("rename", FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS));
    private static final MethodHandle UNLINK = link("unlink", FunctionDescriptor.of(JAVA_INT, ADDRESS));
    private static final MethodHandle RMDIR = link("rmdir", FunctionDescriptor.of(JAVA_INT, ADDRESS));

    private Libc() {}

    private static MemorySegment symbol(String name) {
        return LINKER.defaultLookup().findOrThrow(name);
    }

    private static MethodHandle link(String name, FunctionDescriptor descriptor) {
        return LINKER.downcallHandle(symbol(name), descriptor, ERRNO);
    }

    static int errno(MemorySegment capture) {
        return (int) ERRNO_VALUE.get(capture, 0L);
    }

    static int open(MemorySegment capture, MemorySegment path, int flags, int mode) {
        return (int) call(() -> (int) OPEN.invokeExact(capture, path, flags, mode));
    }

    static int close(MemorySegment capture, int fd) {
        return onDescriptor(CLOSE, capture, fd);
    }

    static int fdatasync(MemorySegment capture, int fd) {
        return onDescriptor(FDATASYNC, capture, fd);
    }

    static int fsync(MemorySegment capture, int fd) {
        return onDescriptor(FSYNC, capture, fd);
    }

    static long pwrite(MemorySegment capture, int fd, MemorySegment bytes, long length, long position) {
        return transfer(PWRITE, capture, fd, bytes, length, position);
    }

    static long pread(MemorySegment capture, int fd, MemorySegment into, long length, long position) {
        return transfer(PREAD, capture, fd, into, length, position);
    }

    static int fallocate(MemorySegment capture, int fd, long position, long length) {
        return (int) call(() -> (int) FALLOCATE.invokeExact(capture, fd, 0, position, length));
    }

    static int ftruncate(MemorySegment capture, int fd, long size) {
        return (int) call(() -> (int) FTRUNCATE.invokeExact(capture, fd, size));
    }

    static long lseek(MemorySegment capture, int fd, long position, int whence) {
        return call(() -> (long) LSEEK.invokeExact(capture, fd, position, whence));
    }

    /** For the whole file. */
    static int posixFadvise(MemorySegment capture, int fd, int advice) {
        return (int) call(() -> (int) POSIX_FADVISE.invokeExact(capture, fd, 0L, 0L, advice));
    }

    static long mmap(MemorySegment capture, int fd, long position, long length) {
        return call(() -> (long) MMAP.invokeExact(capture, 0L, length, PROT_READ, MAP_SHARED, fd, position));
    }

    static int munmap(MemorySegment capture, long address, long length) {
        return (int) call(() -> (int) MUNMAP.invokeExact(capture, address, length));
    }

    /** Sets the lowest bit of one byte for each page that is in memory. */
    static int mincore(MemorySegment capture, long address, long length, MemorySegment pages) {
        return (int) call(() -> (int) MINCORE.invokeExact(capture, address, length, pages));
    }

    static int madvise(MemorySegment capture, long address, long length, int advice) {
        return (int) call(() -> (int) MADVISE.invokeExact(capture, address, length, advice));
    }

    static int pageBytes() {
        return (int) call(() -> (int) GETPAGESIZE.invokeExact());
    }

    static int mkdir(MemorySegment capture, MemorySegment path, int mode) {
        return (int) call(() -> (int) MKDIR.invokeExact(capture, path, mode));
    }

    static int rename(MemorySegment capture, MemorySegment from, MemorySegment to) {
        return (int) call(() -> (int) RENAME.invokeExact(capture, from, to));
    }

    static int unlink(MemorySegment capture, MemorySegment path) {
        return onPath(UNLINK, capture, path);
    }

    static int rmdir(MemorySegment capture, MemorySegment path) {
        return onPath(RMDIR, capture, path);
    }

    private interface NativeCall {
        long run() throws Throwable;
    }

    private static long call(NativeCall call) {
        try {
            return call.run();
        } catch (Throwable t) {
            throw unexpected(t);
        }
    }

    private static int onDescriptor(MethodHandle call, MemorySegment capture, int fd) {
        return (int) call(() -> (int) call.invokeExact(capture, fd));
    }

    private static int onPath(MethodHandle call, MemorySegment capture, MemorySegment path) {
        return (int) call(() -> (int) call.invokeExact(capture, path));
    }

    private static long transfer(
            MethodHandle call, MemorySegment capture, int fd, MemorySegment bytes, long length, long position) {
        try {
            return (long) call.invokeExact(capture, fd, bytes, length, position);
        } catch (Throwable t) {
            throw unexpected(t);
        }
    }

    /** Native calls do not throw, so this is an error of the JVM or of this class. */
    private static RuntimeException unexpected(Throwable t) {
        if (t instanceof Error error) {
            throw error;
        }
        return t instanceof RuntimeException e ? e : new IllegalStateException(t);
    }
}
