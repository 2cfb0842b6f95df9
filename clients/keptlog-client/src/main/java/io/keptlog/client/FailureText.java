// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.Detailed;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;

/** What the server is told about a handler's exception: a short reason, which stays with the job, and a detail for whoever looks into it. */
final class FailureText {
    private static final int REASON_MAX_BYTES = 255;
    private static final int DETAIL_MAX_BYTES = 8 << 10;
    private static final int LINE_MAX_CHARS = 2_000;
    private static final int FRAMES_MAX = 64;
    /** Causes can form a cycle. */
    private static final int CAUSES_MAX = 100;

    private FailureText() {}

    /** The handler's own words, or else the root cause and then the exception around it: the server keeps only the beginning. */
    static String reason(Throwable failure) {
        if (isChosen(failure) && failure.getMessage() != null) {
            return beginning(failure.getMessage(), REASON_MAX_BYTES);
        }
        Throwable root = failure;
        for (int depth = 0; depth < CAUSES_MAX && root.getCause() != null; depth++) {
            root = root.getCause();
        }
        return beginning(root.equals(failure) ? failure.toString() : root + " (in " + failure + ")", REASON_MAX_BYTES);
    }

    /** Cuts a text to the length of a reason. */
    static String shortened(String text) {
        return beginning(text, REASON_MAX_BYTES);
    }

    private static boolean isChosen(Throwable failure) {
        return failure instanceof RejectException
                || failure instanceof RetryException
                || failure instanceof ReturnException
                || failure instanceof UnknownEventException;
    }

    /** The stack trace, with fewer frames for each cause until all fit. Empty if the reason says it all. */
    static String detail(Throwable failure) {
        if (failure instanceof Detailed detailed) {
            return detailed.detail();
        }
        if (isChosen(failure) && failure.getCause() == null) {
            String words = failure.getMessage();
            return words == null || words.equals(reason(failure)) ? "" : beginning(words, DETAIL_MAX_BYTES);
        }
        var printed = new StringWriter();
        failure.printStackTrace(new PrintWriter(printed));
        List<String> lines = printed.toString().lines().toList();
        String trace = withFrames(lines, FRAMES_MAX);
        for (int frames = FRAMES_MAX / 2; frames > 0 && trace.getBytes(UTF_8).length > DETAIL_MAX_BYTES; frames /= 2) {
            trace = withFrames(lines, frames);
        }
        return beginning(trace, DETAIL_MAX_BYTES);
    }

    private static String withFrames(List<String> lines, int framesMax) {
        var trace = new StringBuilder();
        int frames = 0;
        for (String line : lines) {
            frames = line.startsWith("\t") && line.strip().startsWith("at ") ? frames + 1 : 0;
            if (frames <= framesMax) {
                trace.append(line, 0, Math.min(line.length(), LINE_MAX_CHARS)).append('\n');
            } else if (frames == framesMax + 1) {
                trace.append("\t...\n");
            }
        }
        return trace.toString();
    }

    private static String beginning(String text, int maxBytes) {
        byte[] bytes = text.getBytes(UTF_8);
        int end = Math.min(bytes.length, maxBytes);
        // Not inside a character.
        while (end < bytes.length && (bytes[end] & 0xC0) == 0x80) {
            end--;
        }
        return new String(bytes, 0, end, UTF_8);
    }
}
