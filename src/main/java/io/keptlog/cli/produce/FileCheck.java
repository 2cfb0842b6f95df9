// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the messages of files that the server would refuse, before any of them is sent. Otherwise the lines before a bad
 * one would be stored, and sending the mended file would double them. For one thread.
 */
final class FileCheck {
    /** Only a larger message than this is a reason to ask the server for its limit. */
    private static final int SMALL_BYTES = 16 << 10;

    private long largestBytes;
    private Supplier<String> largest = () -> "";
    private @Nullable Supplier<String> firstWithoutArguments;

    /** Notes an event. */
    void add(byte[] payload, boolean hasTask, Supplier<String> place) {
        noteSize(payload.length, place);
        if (hasTask && firstWithoutArguments == null && !JsonKeys.isObject(payload)) {
            firstWithoutArguments = place;
        }
    }

    /** Notes each line of an input as a plain message. */
    void addLines(InputStream in, String source, boolean raw, boolean haveHeaders) throws IOException {
        var chunks = new LineChunks(in, Limits.PAYLOAD_MAX_BYTES, raw);
        long lines = 0;
        for (var chunk = chunks.next(); chunk.lines() > 0; chunk = chunks.next()) {
            byte[] bytes = chunk.bytes();
            int begin = 0;
            while (begin < bytes.length) {
                int end = LineChunks.endOfLine(bytes, begin);
                long number = ++lines;
                if (haveHeaders && end == begin) {
                    throw new Impossible("Line " + number + " of " + source
                            + " is empty, which a message with headers must not be.");
                }
                noteSize(sentBytes(end - begin, haveHeaders), () -> "Line " + number + " of " + source);
                begin = end + 1;
            }
        }
    }

    /** Notes a file that is one plain message. */
    void addWhole(long bytes, String source, boolean hasHeaders) {
        noteSize(sentBytes(bytes, hasHeaders), () -> source);
    }

    /** A plain message with headers travels in base64. */
    private static long sentBytes(long bytes, boolean hasHeaders) {
        return hasHeaders ? bytes / 3 * 4 : bytes;
    }

    private void noteSize(long bytes, Supplier<String> place) {
        if (bytes > largestBytes) {
            largestBytes = bytes;
            largest = place;
        }
    }

    /** Returns whether any message could break the rules of some topic. */
    boolean needsRules() {
        return largestBytes > SMALL_BYTES || firstWithoutArguments != null;
    }

    void require(SendRules rules) throws Impossible {
        if (largestBytes > rules.eventMaxBytes()) {
            throw new Impossible(largest.get() + " is too large: keptlog.max-request-body allows "
                    + rules.eventMaxBytes() + " bytes.");
        }
        if (firstWithoutArguments != null && rules.tasksTakeObjects()) {
            throw new Impossible(firstWithoutArguments.get()
                    + " is not a JSON object with the task's arguments, which the queue of a task library needs.");
        }
    }
}
