// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Output;
import io.keptlog.client.RunningJob;
import io.keptlog.client.internal.JsonText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import tools.jackson.core.JacksonException;
import tools.jackson.core.exc.StreamConstraintsException;

/**
 * Collects the standard output of one command, and makes it the job's result. It never waits for the end of the output,
 * because a program that the command has left running may keep the pipe open.
 */
final class ResultOutput {
    /** More than a result may have, because JSON becomes shorter when its white space is removed. */
    private static final int KEPT_MAX_BYTES = 1 << 20;

    /** The longest time for which a command waits when it has filled the pipe. */
    private static final Duration POLL = Duration.ofMillis(20);

    private final ByteArrayOutputStream kept = new ByteArrayOutputStream();
    private long totalBytes;

    /** Waits for the command to end, and reads its output meanwhile. Returns false if the time is up first. */
    boolean readUntilExit(Process process, long endNanos) throws InterruptedException, DeliveryFailed {
        try {
            InputStream output = process.getInputStream();
            boolean hasRead = false;
            while (!process.waitFor(hasRead ? Duration.ofMillis(1) : POLL)) {
                if (System.nanoTime() - endNanos >= 0) {
                    return false;
                }
                hasRead = readAvailable(output);
            }
            while (totalBytes <= KEPT_MAX_BYTES && readAvailable(output)) {
                // The command has ended, so the pipe has all the rest of its output.
            }
            return true;
        } catch (IOException e) {
            throw new DeliveryFailed("the command's output could not be read: " + Output.reason(e));
        }
    }

    private boolean readAvailable(InputStream output) throws IOException {
        byte[] bytes = output.readNBytes(output.available());
        totalBytes += bytes.length;
        if (totalBytes <= KEPT_MAX_BYTES) {
            kept.writeBytes(bytes);
        }
        return bytes.length > 0;
    }

    /**
     * Stores the output as JSON if it is JSON, and otherwise as a string without its last line end. If it is too large
     * or is not text, the job gets that cause instead.
     */
    void storeIn(RunningJob job) {
        if (totalBytes > KEPT_MAX_BYTES) {
            job.setResultError(
                    "The output has more than " + Output.size(KEPT_MAX_BYTES) + ", which is too much for a result.");
            return;
        }
        // Decoding replaces malformed bytes, so only valid UTF-8 comes back unchanged.
        if (!Arrays.equals(kept.toString(UTF_8).getBytes(UTF_8), kept.toByteArray())) {
            job.setResultError("The output is not text in UTF-8, so it cannot be a result.");
            return;
        }
        String text = kept.toString(UTF_8).replaceFirst("^\uFEFF", "");
        if (isJson(text)) {
            job.setResultJson(text);
        } else {
            job.setResult(text.replaceFirst("\\r?\\n\\z", ""));
        }
    }

    private static boolean isJson(String text) {
        try {
            return !JsonText.compact(text).isEmpty();
        } catch (StreamConstraintsException tooDeep) {
            // Storing it as a string would surprise the reader of the result, so the job refuses it with the reason.
            return true;
        } catch (JacksonException notJson) {
            return false;
        }
    }
}
