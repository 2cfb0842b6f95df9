// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.util.regex.Pattern;

/**
 * The headers in which the task libraries describe a job's payload and its own limits, as docs/reference/workers.md
 * says. The server stores them without reading them.
 */
public final class PayloadHeaders {
    /** Lists the members that the sender's schema has produced. */
    public static final String MEMBERS = "keptlog-members";

    private static final Pattern NAMES = Pattern.compile(MEMBERS + "|keptlog-marks(-[0-9]+)?|keptlog-limits");

    private PayloadHeaders() {}

    public static boolean contains(String name) {
        return NAMES.matcher(name).matches();
    }
}
