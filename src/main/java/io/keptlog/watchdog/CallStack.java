// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tells from a thread's stack what it is doing. {@code StallFinderTest} holds these names to the real libraries.
 *
 * @param frames the innermost first, each as {@code class.method(place)}
 */
record CallStack(String thread, List<String> frames) {
    private static final int FRAMES_SHOWN = 24;

    /** Classes whose native methods wait for files. Reads of a FileInputStream are left out, because they also wait for pipes. */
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

    /** An event loop of Tomcat or Netty. BookKeeper's client and bookie, and gRPC, use Netty. */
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

    /** A round of a periodic task, or a callback of BookKeeper or ZooKeeper. These may wait for other machines. */
    boolean isInTask() {
        return (has("io.keptlog.domain.PeriodicTask.run(") && !has("io.keptlog.domain.PeriodicTask.rest("))
                || has(
                        "org.apache.bookkeeper.common.util.SingleThreadExecutor.safeRunTask(",
                        "org.apache.bookkeeper.common.util.SingleThreadSafeScheduledExecutorService$SafeRunnable.run(",
                        "org.apache.zookeeper.ClientCnxn$EventThread.processEvent(");
    }

    boolean isWritingLog() {
        return isIn(FILE_CALLS) && has("io.keptlog.domain.LogQueue.", "java.lang.System$Out.");
    }

    boolean isInDiskCall() {
        return (isIn(FILE_CALLS) || has("io.keptlog.storage.file.Libc.")) && !isWritingLog();
    }

    /** A bookie's event loop waits here until other threads have written earlier entries. */
    boolean isBehindDiskWrites() {
        return has(
                "org.apache.bookkeeper.bookie.EntryMemTable.addEntry(",
                "org.apache.bookkeeper.bookie.Journal.logAddEntry(");
    }

    /** Whether the wait ends by itself, whatever the thread's state says. */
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
