// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Locale;
import java.util.regex.Pattern;

/** Checks the names of tasks, queues and jobs. Each check returns its argument, or throws IllegalArgumentException. */
final class Names {
    private static final int TASK_MAX_CHARS = 255;
    private static final int JOB_MAX_BYTES = 255;
    private static final int QUEUE_MAX_CHARS = 80;
    private static final Pattern QUEUE = Pattern.compile("[A-Za-z0-9_-]+(\\.fifo)?");

    private Names() {}

    static String task(String name) {
        if (name.isEmpty()
                || name.codePointCount(0, name.length()) > TASK_MAX_CHARS
                || !name.strip().equals(name)
                || name.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException("A task's name must have 1 to " + TASK_MAX_CHARS
                    + " characters, without control characters and without a space at either end.");
        }
        return name;
    }

    static String queue(String name) {
        if (name.length() > QUEUE_MAX_CHARS || !QUEUE.matcher(name).matches()) {
            throw new IllegalArgumentException("A queue's name must have 1 to " + QUEUE_MAX_CHARS
                    + " letters, digits, '-' and '_', and may end in .fifo, unlike \"" + name + "\".");
        }
        return name;
    }

    static String stream(String name) {
        if (isNumber(name) || name.equals(".") || name.equals("..")) {
            throw new IllegalArgumentException("A stream's name must not be empty, a number, '.' or '..'.");
        }
        return name;
    }

    /** The server reads a number in a path as an id. */
    static boolean isNumber(String name) {
        return name.chars().allMatch(c -> c >= '0' && c <= '9');
    }

    /** The name of a job with {@code unique} or {@code replace}. */
    static String job(String name) {
        if (name.isEmpty() || name.getBytes(UTF_8).length > JOB_MAX_BYTES || name.matches("(?i)true|false")) {
            throw new IllegalArgumentException("A job's name, such as \"doc-7\", must have 1 to " + JOB_MAX_BYTES
                    + " bytes, and must not be true or false.");
        }
        return name;
    }

    static String schedule(String name) {
        if (name.isEmpty() || name.equals(".") || name.equals("..")) {
            throw new IllegalArgumentException("A schedule's name must not be empty, '.' or '..'.");
        }
        return name;
    }

    static String header(String name) {
        if (name.isEmpty() || name.toLowerCase(Locale.ROOT).startsWith("keptlog-")) {
            throw new IllegalArgumentException(
                    "A header's name must not be empty or begin with keptlog-, unlike \"" + name + "\".");
        }
        return name;
    }

    /** An empty text is usually a missing value, which must not make unrelated jobs share a name or a key. */
    static String notEmpty(String text, String what) {
        if (text.isEmpty()) {
            throw new IllegalArgumentException(what + " must not be empty.");
        }
        return text;
    }
}
