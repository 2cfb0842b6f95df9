// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.recovery.RecoveryListener;
import ch.qos.logback.core.recovery.ResilientOutputStreamBase;
import io.keptlog.domain.LogQueue;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/**
 * Tells the {@link LogQueue} about lines that a full disk or a closed pipe did not take. PrintStream and Logback both
 * swallow such errors. An instance watches one appender, and only the writer of its queue may use it.
 */
public final class LogFailures {
    private final OutputStreamAppender<ILoggingEvent> appender;
    private @Nullable OutputStream watched;
    private FileState file = new FileState();

    LogFailures(OutputStreamAppender<ILoggingEvent> appender) {
        this.appender = appender;
    }

    /** A stream for the standard output or error. Its own {@code checkError} would stay true after a recovery. */
    static PrintStream watching(OutputStream destination, Charset charset) {
        var watching = new FilterOutputStream(destination) {
            @Override
            public void write(int oneByte) throws IOException {
                write(new byte[] {(byte) oneByte}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                try {
                    out.write(bytes, offset, length);
                } catch (IOException e) {
                    LogQueue.noteFailedWrite();
                    throw e;
                }
            }
        };
        return new PrintStream(watching, true, charset);
    }

    void append(ILoggingEvent event) {
        watchPresentFile();
        // After a failure, Logback discards lines without trying, including the one for which it opens the file again.
        boolean discards = file.failing;
        appender.doAppend(event);
        if (discards || file.failing || !appender.isStarted()) {
            LogQueue.noteFailedWrite();
        }
    }

    /** The appender has another stream after each rollover. */
    @SuppressWarnings("ReferenceEquality") // A stream has no value to compare.
    private void watchPresentFile() {
        if (appender.getOutputStream() instanceof ResilientOutputStreamBase stream && stream != watched) {
            watched = stream;
            file = new FileState();
            stream.addRecoveryListener(file);
        }
    }

    private static final class FileState implements RecoveryListener {
        private boolean failing;

        @Override
        public void newFailure(IOException e) {
            failing = true;
        }

        @Override
        public void recoveryOccured() {
            failing = false;
        }
    }
}
