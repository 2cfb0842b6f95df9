// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Output;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes the standard error of one command on to the worker's own, and remembers its end. Java would close a pipe of its own making when the command
 * ends, and what the command has left running would then die of SIGPIPE. This one lasts until its last writer has gone.
 */
final class StandardError {
    private static final int TAIL_BYTES = 4 << 10;
    private static final int READ_BYTES = 8 << 10;
    private static final Executor COPYING = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("standard-error-", 0).factory());

    private final CountDownLatch ended = new CountDownLatch(1);
    private final int writeEnd;
    private byte[] tail = {};
    private boolean isCut;

    private StandardError(int writeEnd) {
        this.writeEnd = writeEnd;
    }

    /** Returns null where a pipe cannot be opened by name. Call {@link #started} in any case. */
    static @Nullable StandardError redirect(ProcessBuilder command) {
        int[] pipe = new File("/dev/fd").isDirectory() ? Posix.pipe() : null;
        if (pipe == null) {
            return null;
        }
        try {
            InputStream in = new FileInputStream("/dev/fd/" + pipe[0]);
            var errors = new StandardError(pipe[1]);
            command.redirectError(ProcessBuilder.Redirect.appendTo(new File("/dev/fd/" + pipe[1])));
            COPYING.execute(() -> errors.copy(in));
            return errors;
        } catch (IOException cannotBeOpened) {
            Posix.close(pipe[1]);
            return null;
        } finally {
            Posix.close(pipe[0]);
        }
    }

    /** The command has its end of the pipe now, or could not be started. */
    void started() {
        Posix.close(writeEnd);
    }

    private void copy(InputStream in) {
        try (in) {
            byte[] chunk = new byte[READ_BYTES];
            for (int length = in.read(chunk); length >= 0; length = in.read(chunk)) {
                remember(chunk, length);
                System.err.write(chunk, 0, length);
                System.err.flush();
            }
        } catch (IOException e) {
            Output.warn("Can't read the standard error of a command: " + Output.reason(e) + ".");
        } finally {
            ended.countDown();
        }
    }

    private synchronized void remember(byte[] chunk, int length) {
        byte[] both = Arrays.copyOf(tail, tail.length + length);
        System.arraycopy(chunk, 0, both, tail.length, length);
        isCut |= both.length > TAIL_BYTES;
        tail = Arrays.copyOfRange(both, Math.max(0, both.length - TAIL_BYTES), both.length);
    }

    /** Returns early when all writers have gone, and all that they wrote has been passed on. */
    void awaitEnd(Duration atMost) throws InterruptedException {
        var _ = ended.await(atMost.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Without the escape sequences for colours, and without a line whose beginning is missing. */
    synchronized String tail() {
        String text = new String(tail, UTF_8).stripTrailing();
        return (isCut ? "[…]\n" + text.substring(text.indexOf('\n') + 1) : text)
                .replaceAll("\u001B\\[[0-9;]*[A-Za-z]", "");
    }
}
