// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Prepares a handler's failure for the log. Its message often quotes a job's payload, whose line feeds could forge
 * lines of the log, and whose escape sequences could control the terminal of whoever reads it.
 */
public final class LogText {
    private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\u2028\\u2029&&[^\\t]]");

    private LogText() {}

    /** Stands in for an exception. Its message begins with the name of the original's class. */
    private static final class Escaped extends Exception {
        private static final long serialVersionUID = 1;

        Escaped(String text) {
            super(text);
        }
    }

    /** Writes each control character except the tab as Java's source would. */
    public static String escaped(String text) {
        return CONTROL.matcher(text).replaceAll(found -> {
            char character = found.group().charAt(0);
            return Matcher.quoteReplacement(
                    character == '\n' ? "\\n" : String.format(Locale.ROOT, "\\u%04x", (int) character));
        });
    }

    /** Returns the failure itself if none of its messages has a control character, and otherwise a copy without any. */
    public static Throwable escaped(Throwable failure) {
        return hasControl(failure, newIdentitySet()) ? copy(failure, newIdentitySet()) : failure;
    }

    /** Causes can form a cycle. */
    private static Set<Throwable> newIdentitySet() {
        return Collections.newSetFromMap(new IdentityHashMap<>());
    }

    private static boolean hasControl(Throwable failure, Set<Throwable> seen) {
        if (!seen.add(failure)) {
            return false;
        }
        boolean found = CONTROL.matcher(failure + " " + failure.getMessage()).find()
                || (failure.getCause() != null && hasControl(failure.getCause(), seen));
        for (Throwable suppressed : failure.getSuppressed()) {
            found |= hasControl(suppressed, seen);
        }
        return found;
    }

    private static Throwable copy(Throwable failure, Set<Throwable> seen) {
        var copy = new Escaped(escaped(failure.toString()));
        copy.setStackTrace(failure.getStackTrace());
        if (seen.add(failure)) {
            if (failure.getCause() != null) {
                copy.initCause(copy(failure.getCause(), seen));
            }
            for (Throwable suppressed : failure.getSuppressed()) {
                copy.addSuppressed(copy(suppressed, seen));
            }
        }
        return copy;
    }
}
