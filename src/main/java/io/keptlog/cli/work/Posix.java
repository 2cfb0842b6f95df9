// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/** The calls for processes that Java does not offer. Only for POSIX systems. */
final class Posix {
    static final int NO_SIGNAL = 0;
    static final int SIGKILL = 9;
    static final int SIGTERM = 15;

    private static final int WNOHANG = 1;
    private static final MethodHandle KILL = function("kill", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT));
    private static final MethodHandle GETPGID = function("getpgid", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    private static final MethodHandle WAITPID =
            function("waitpid", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT));
    private static final MethodHandle PIPE = function("pipe", FunctionDescriptor.of(JAVA_INT, ADDRESS));
    private static final MethodHandle CLOSE = function("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));

    private Posix() {}

    @SuppressWarnings("restricted") // They get only numbers, a null pointer, and room for two numbers.
    private static MethodHandle function(String name, FunctionDescriptor type) {
        Linker linker = Linker.nativeLinker();
        return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), type);
    }

    /** Returns whether the group has a process. */
    static boolean signalGroup(long group, int signal) {
        if (group <= 1) {
            // These would mean the worker's own group, and all processes.
            throw new IllegalArgumentException("Not the process group of a command: " + group);
        }
        try {
            return (int) KILL.invokeExact(-Math.toIntExact(group), signal) == 0;
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }

    /** Negative if the process is gone. */
    static long groupOf(long pid) {
        try {
            return (int) GETPGID.invokeExact(Math.toIntExact(pid));
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }

    /** The descriptors for reading and for writing; null if the process has too many. Java passes neither on to a child. */
    static int @Nullable [] pipe() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment ends = arena.allocate(JAVA_INT, 2);
            return (int) PIPE.invokeExact(ends) == 0 ? ends.toArray(JAVA_INT) : null;
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }

    static void close(int descriptor) {
        try {
            var _ = (int) CLOSE.invokeExact(descriptor);
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }

    /** Removes a child from the table of processes if it has ended. */
    static void reap(long pid) {
        try {
            var _ = (int) WAITPID.invokeExact(Math.toIntExact(pid), MemorySegment.NULL, WNOHANG);
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }
}
