// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import com.google.common.collect.Lists;
import io.keptlog.access.AuditLog;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.LogQueue;
import io.keptlog.domain.LogQueue.Kind;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Puts a {@link LogQueue} before the standard error and before each console or file of Logback. Only for a server that has its process to itself. */
public final class ProcessLog {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessLog.class);
    private static final Duration EXIT_WAIT = Duration.ofSeconds(1);
    private static final PrintStream STANDARD_ERROR =
            LogFailures.watching(new FileOutputStream(FileDescriptor.err), System.err.charset());

    /** Tells the next start how many audit entries this run has dropped. */
    private static volatile @Nullable Path dropsFile;

    private ProcessLog() {}

    /** Call this once, after Spring has configured Logback. */
    public static void install() {
        System.setOut(LogFailures.watching(new FileOutputStream(FileDescriptor.out), System.out.charset()));
        System.setErr(STANDARD_ERROR);
        boolean logsToStandardError = false;
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            var queued = new IdentityHashMap<OutputStreamAppender<ILoggingEvent>, QueuedAppender>();
            for (var logger : context.getLoggerList()) {
                for (var appender : Lists.newArrayList(logger.iteratorForAppenders())) {
                    if (appender instanceof OutputStreamAppender<ILoggingEvent> direct) {
                        logger.addAppender(queued.computeIfAbsent(direct, QueuedAppender::new));
                        logger.detachAppender(appender);
                    }
                    logsToStandardError |= appender instanceof ConsoleAppender<?> console
                            && console.getTarget().equals("System.err");
                }
            }
        }
        // A second queue would count dropped audit entries as other lines.
        if (!logsToStandardError) {
            System.setErr(new PrintStream(new QueuedError(), false, STANDARD_ERROR.charset()));
        }
    }

    /** Logs what the previous run has dropped. Call this once the server has its data directory. */
    public static void useDirectory(Path dataDir) {
        Path file = dataDir.resolve("log-drops");
        dropsFile = file;
        try {
            if (Files.exists(file)) {
                LOG.warn(
                        "The log of the previous run is incomplete. Dropped: {}",
                        Files.readString(file).strip());
                Files.delete(file);
            }
        } catch (IOException e) {
            LOG.warn(
                    "The log of the previous run is incomplete, and {} cannot be read or deleted: {}",
                    file,
                    e.toString());
        }
    }

    /** The last step before the process ends. It writes the waiting lines, or else counts them, within two seconds. */
    public static void finish() {
        Deadline flushed = Deadline.in(EXIT_WAIT);
        LogQueue.all().forEach(queue -> queue.flush(flushed));
        if (unwritten(Kind.AUDIT) > 0) {
            String drops = "audit_entries=" + unwritten(Kind.AUDIT) + " other_lines=" + unwritten(Kind.OTHER);
            Deadline.in(EXIT_WAIT)
                    .join(Thread.ofPlatform().daemon().name("log-drops").start(() -> report(drops)));
        }
    }

    private static long unwritten(Kind kind) {
        return LogQueue.all().stream()
                .mapToLong(queue -> queue.dropped(kind) + queue.waiting(kind))
                .sum();
    }

    /** The file comes first, because the standard error often goes where the log goes. */
    private static void report(String drops) {
        Path file = dropsFile;
        try {
            if (file != null) {
                Files.writeString(file, drops + "\n");
            }
        } catch (IOException e) {
            STANDARD_ERROR.println("Could not write " + file + ": " + e);
        }
        STANDARD_ERROR.println("The log of this run is incomplete. Dropped: " + drops);
    }

    /** Ends the process without its shutdown hooks. */
    public static void halt(int exitCode) {
        try {
            finish();
        } finally {
            Runtime.getRuntime().halt(exitCode);
        }
    }

    /** Logback's own asynchronous appender does not count what it drops. */
    private static final class QueuedAppender extends UnsynchronizedAppenderBase<ILoggingEvent> {
        private static final int STACK_TRACE_CHARS = 8_000;

        private final Appender<ILoggingEvent> target;
        private final LogFailures watched;
        private final LogQueue queue;

        QueuedAppender(OutputStreamAppender<ILoggingEvent> target) {
            this.target = target;
            this.watched = new LogFailures(target);
            this.queue = LogQueue.open(String.valueOf(target.getName()).toLowerCase(Locale.ROOT));
            setContext(target.getContext());
            setName(target.getName());
            start();
        }

        @Override
        protected void append(ILoggingEvent event) {
            event.prepareForDeferredProcessing();
            queue.addAndWait(
                    event.getLoggerName().equals(AuditLog.LOGGER) ? Kind.AUDIT : Kind.OTHER,
                    String.valueOf(event.getFormattedMessage()).length()
                            + (event.getThrowableProxy() == null ? 0 : STACK_TRACE_CHARS),
                    () -> watched.append(event));
        }

        /** Stopping the target needs the lock that a blocked write holds. */
        @Override
        public void stop() {
            super.stop();
            queue.addAndWait(Kind.OTHER, 0, target::stop);
        }
    }

    /** Uncaught exceptions and the JDK's warnings go here. */
    private static final class QueuedError extends OutputStream {
        private final LogQueue queue = LogQueue.open("standard error");

        @Override
        public void write(int oneByte) {
            write(new byte[] {(byte) oneByte}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) {
            byte[] copy = Arrays.copyOfRange(bytes, offset, offset + length);
            queue.add(Kind.OTHER, length, () -> STANDARD_ERROR.writeBytes(copy));
        }
    }
}
