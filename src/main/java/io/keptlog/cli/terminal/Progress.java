// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import me.tongfei.progressbar.ConsoleProgressBarConsumer;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import me.tongfei.progressbar.ProgressBarStyle;
import org.jspecify.annotations.Nullable;

/** A progress bar on standard error when that is a terminal, and nothing otherwise. For one thread. */
public final class Progress implements ProgressListener, AutoCloseable {
    private static final long MIB = 1 << 20;
    /** Without a width the bar asks JLine, which then lets Ctrl-C kill the JVM without its shutdown hooks. */
    private static final int COLUMNS_MAX = 80;

    private static final int MARGIN = 2;

    private final String task;
    private @Nullable ProgressBar bar;
    private boolean deferred;
    private long doneBytes;

    public Progress(String task) {
        this.task = task;
    }

    /**
     * @param totalBytes negative when it is not known. Somebody may be typing into a pipe then, so the bar appears only after 1 MiB.
     */
    @Override
    public void begins(long totalBytes) {
        deferred = totalBytes < 0;
        if (!deferred) {
            show(totalBytes);
        }
    }

    private void show(long totalBytes) {
        if (Terminal.isAt(Terminal.ERROR)) {
            int columns = Math.clamp(Terminal.columns().orElse(COLUMNS_MAX), 2 * MARGIN, COLUMNS_MAX);
            bar = new ProgressBarBuilder()
                    .setTaskName(task)
                    .setInitialMax(totalBytes)
                    .setUnit(" MiB", MIB)
                    .setStyle(ProgressBarStyle.ASCII)
                    .setConsumer(new ConsoleProgressBarConsumer(System.err, columns - MARGIN))
                    .build();
        }
    }

    @Override
    public void advanced(long bytes) {
        doneBytes += bytes;
        if (deferred && doneBytes >= MIB) {
            deferred = false;
            show(-1);
        }
        ProgressBar shown = bar;
        if (shown != null) {
            shown.stepTo(doneBytes);
        }
    }

    /** The same bytes; reading them in blocks advances the bar. */
    public InputStream counting(InputStream source) {
        return new FilterInputStream(source) {
            @Override
            public int read(byte[] into, int offset, int length) throws IOException {
                int count = in.read(into, offset, length);
                advanced(Math.max(0, count));
                return count;
            }
        };
    }

    @Override
    public void close() {
        ProgressBar shown = bar;
        if (shown != null) {
            shown.close();
        }
    }
}
