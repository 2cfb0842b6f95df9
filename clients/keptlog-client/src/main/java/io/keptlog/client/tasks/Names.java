// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.regex.Pattern;

/** Checks the names of tasks, queues and jobs. Each method returns its argument, or throws IllegalArgumentException. */
final class Names {
    private static final int TASK_MAX_CHARS = 255;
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

    /** An empty text is usually a missing value, which must not make unrelated jobs share a name or a key. */
    static String notEmpty(String text, String what) {
        if (text.isEmpty()) {
            throw new IllegalArgumentException(what + " must not be empty.");
        }
        return text;
    }
}
