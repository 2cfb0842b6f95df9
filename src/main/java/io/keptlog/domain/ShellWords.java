// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** Writes texts into commands that a user pastes into a POSIX shell. */
public final class ShellWords {
    private ShellWords() {}

    /** Returns the text as one word of a command. It gets quotes only if it needs them. */
    public static String quoted(String word) {
        return word.matches("[A-Za-z0-9_./:-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }
}
