// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Standard output of a command. When the program that reads it has ended, the command ends as well, without a message and with the exit code
 * that a shell reports for {@code cat}. SIGPIPE does this for other programs, but the JVM ignores it, and Java's own System.out hides errors.
 */
public final class StandardOutput {
    /** 128 + SIGPIPE. */
    public static final int CLOSED = 141;

    private static final short POLLERR_OR_POLLHUP = 0x8 | 0x10;
    private static final int REVENTS_POSITION = 6;
    private static final int BUFFER_BYTES = 8192;

    private static volatile boolean installed;
    private static volatile boolean terminal;
    private static volatile boolean closed;

    private StandardOutput() {}

    /** Replaces System.out for the rest of the process. Its methods then throw {@link UncheckedIOException} when they cannot write. */
    public static void install() {
        installed = true;
        terminal = Terminal.isAt(Terminal.OUTPUT);
        System.setOut(new PrintStream(
                new BufferedOutputStream(new Failing(), BUFFER_BYTES),
                true,
                Charset.forName(System.getProperty("stdout.encoding"), Charset.defaultCharset())));
    }

    public static boolean isTerminal() {
        return terminal;
    }

    /** Whether the reader has gone. Any failure of the command is then a result of that. */
    public static boolean isClosed() {
        return closed;
    }

    /** For commands that wait for something to print: interrupts the calling thread as soon as the reader has gone. */
    public static void interruptWhenClosed() {
        if (installed) {
            Thread command = Thread.currentThread();
            Thread.ofPlatform().daemon().name("standard-output").start(() -> {
                if (awaitClosed()) {
                    closed = true;
                    command.interrupt();
                }
            });
        }
    }

    /** Returns false when this system cannot tell. */
    @SuppressWarnings("restricted") // poll(2) gets one structure of its own size.
    private static boolean awaitClosed() {
        Linker linker = Linker.nativeLinker();
        MemorySegment symbol = linker.defaultLookup().find("poll").orElse(MemorySegment.NULL);
        if (symbol.equals(MemorySegment.NULL)) {
            return false;
        }
        MethodHandle poll =
                linker.downcallHandle(symbol, FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT));
        try (Arena arena = Arena.ofConfined()) {
            // struct pollfd { int fd; short events; short revents; }
            MemorySegment request = arena.allocate(JAVA_LONG);
            request.set(JAVA_INT, 0, Terminal.OUTPUT);
            int ready = 0;
            while (ready <= 0) {
                ready = (int) poll.invokeExact(request, 1L, Integer.MAX_VALUE);
            }
            return (request.get(JAVA_SHORT, REVENTS_POSITION) & POLLERR_OR_POLLHUP) != 0;
        } catch (Throwable t) {
            throw new IllegalStateException(t);
        }
    }

    /** PrintStream hides an IOException, but not this one's exceptions. */
    private static final class Failing extends OutputStream {
        private final FileOutputStream out = new FileOutputStream(FileDescriptor.out);

        @Override
        public void write(int one) {
            write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) {
            try {
                out.write(bytes, offset, length);
            } catch (IOException e) {
                closed |= isPipe() || "Broken pipe".equals(e.getMessage());
                throw new UncheckedIOException("Can't write to standard output: " + e.getMessage(), e);
            }
        }

        /** Writing to a pipe fails only when its reader has gone. The message depends on the language. */
        private static boolean isPipe() {
            try {
                String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + Terminal.OUTPUT))
                        .toString();
                return target.startsWith("pipe:") || target.startsWith("socket:");
            } catch (IOException e) {
                return false;
            }
        }
    }
}
