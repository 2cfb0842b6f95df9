// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import java.io.IOException;
import java.io.Writer;
import java.util.ArrayDeque;
import java.util.List;
import org.slf4j.LoggerFactory;

/**
 * Keeps the newest lines of the log in memory for support snapshots, because the server logs only to its console.
 * Thread-safe; the number of lines and their length are limited.
 */
public final class RecentLog extends AppenderBase<ILoggingEvent> implements AutoCloseable {
    /** Log lines kept for diagnostic snapshots ... */
    private static final int LOG_LINES_KEPT_MAX = 2_000;
    /** ... and characters of each: at most 8 MB of heap, usually far less. */
    private static final int LOG_LINE_KEPT_CHARS = 4_000;

    private final ArrayDeque<String> lines = new ArrayDeque<>();

    public static RecentLog attach() {
        var log = new RecentLog();
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            log.setContext(context);
            log.setName("recent-log");
            log.start();
            context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME).addAppender(log);
        }
        return log;
    }

    @Override
    protected void append(ILoggingEvent event) {
        String line = event.getInstant() + " " + event.getLevel() + " [" + event.getThreadName() + "] "
                + event.getLoggerName() + ": " + event.getFormattedMessage();
        if (!event.getMDCPropertyMap().isEmpty()) {
            line += " " + event.getMDCPropertyMap();
        }
        if (event.getThrowableProxy() != null) {
            line += "\n" + ThrowableProxyUtil.asString(event.getThrowableProxy());
        }
        synchronized (lines) {
            lines.addLast(line.substring(0, Math.min(line.length(), LOG_LINE_KEPT_CHARS)));
            if (lines.size() > LOG_LINES_KEPT_MAX) {
                lines.removeFirst();
            }
        }
    }

    /** Writes the oldest line first. */
    void write(Writer out) throws IOException {
        List<String> now;
        synchronized (lines) {
            now = List.copyOf(lines);
        }
        for (String line : now) {
            out.append(line).append('\n');
        }
    }

    @Override
    public void close() {
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME).detachAppender(this);
        }
        stop();
    }
}
