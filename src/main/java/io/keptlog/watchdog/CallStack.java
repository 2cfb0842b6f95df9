// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tells from a thread's stack what the thread is doing, by matching the names of classes and methods as text.
 * {@code StallFinderTest} checks these names against the real libraries.
 *
 * @param frames the stack frames, innermost first, each written as {@code class.method(file:line)}
 */
record CallStack(String thread, List<String> frames) {
    private static final int FRAMES_SHOWN = 24;

    /**
     * Prefixes of the native methods that wait for files. The read methods of FileInputStream are left out, because
     * they may be waiting for a pipe instead.
     */
    private static final String[] FILE_CALLS = {
        "sun.nio.fs.UnixNativeDispatcher.",
        "sun.nio.ch.UnixFileDispatcherImpl.",
        "sun.nio.ch.FileDispatcherImpl.",
        "java.nio.MappedMemoryUtils.",
        "java.io.FileOutputStream.",
        "java.io.FileInputStream.open",
        "java.io.FileDescriptor.",
        "java.io.RandomAccessFile.",
        "java.io.UnixFileSystem.",
        "org.rocksdb.",
        "org.apache.bookkeeper.common.util.nativeio."
    };

    static CallStack of(String thread, StackTraceElement[] stack) {
        return new CallStack(
                thread,
                Stream.of(stack)
                        .map(frame -> frame.getClassName() + "." + frame.getMethodName() + "("
                                + (frame.getLineNumber() > 0 ? frame.getFileName() + ":" + frame.getLineNumber() : "")
                                + ")")
                        .toList());
    }

    /**
     * Returns whether the thread runs an event loop of Tomcat or Netty. BookKeeper's client, the bookie and gRPC use
     * Netty.
     */
    boolean isInEventLoop() {
        return has(
                "org.apache.tomcat.util.net.NioEndpoint$Poller.run(", "io.netty.channel.SingleThreadIoEventLoop.run(");
    }

    boolean isCarrier() {
        return has("java.lang.VirtualThread.runContinuation(");
    }

    boolean isSelecting() {
        return isIn("sun.nio.ch.", "io.netty.channel.");
    }

    /**
     * Returns whether the thread is running a round of a periodic task, or a callback of BookKeeper or ZooKeeper. Such
     * work may legitimately wait for other machines.
     */
    boolean isInTask() {
        return (has("io.keptlog.domain.PeriodicTask.run(") && !has("io.keptlog.domain.PeriodicTask.rest("))
                || has(
                        "org.apache.bookkeeper.common.util.SingleThreadExecutor.safeRunTask(",
                        "org.apache.bookkeeper.common.util.SingleThreadSafeScheduledExecutorService$SafeRunnable.run(",
                        "org.apache.zookeeper.ClientCnxn$EventThread.processEvent(");
    }

    boolean isWritingLog() {
        return isIn(FILE_CALLS)
                && has("io.keptlog.domain.LogQueue.", "io.keptlog.process.LogFailures$", "java.lang.System$Out.");
    }

    boolean isInDiskCall() {
        return (isIn(FILE_CALLS) || has("io.keptlog.storage.file.Libc.")) && !isWritingLog();
    }

    /**
     * Returns whether the thread is in a method in which a bookie's event loop waits until other threads have written
     * earlier entries to disk.
     */
    boolean isBehindDiskWrites() {
        return has(
                "org.apache.bookkeeper.bookie.EntryMemTable.addEntry(",
                "org.apache.bookkeeper.bookie.Journal.logAddEntry(");
    }

    /**
     * Returns whether the thread is in a wait that has a timeout, judging by its stack and not by its reported state.
     */
    boolean hasDeadline() {
        return isIn("java.net.", "sun.nio.ch.")
                || has(
                        "io.keptlog.domain.Deadline.",
                        "java.lang.Thread.sleep",
                        "java.util.concurrent.locks.LockSupport.parkNanos(");
    }

    private boolean isIn(String... prefixes) {
        return !frames.isEmpty() && Stream.of(prefixes).anyMatch(frames.getFirst()::startsWith);
    }

    private boolean has(String... prefixes) {
        return frames.stream().anyMatch(frame -> Stream.of(prefixes).anyMatch(frame::startsWith));
    }

    String text() {
        return frames.stream()
                .filter(frame -> !frame.contains("/0x"))
                .limit(FRAMES_SHOWN)
                .map(frame -> "\n    at " + frame)
                .collect(Collectors.joining("", "\"" + thread + "\"", ""));
    }
}
