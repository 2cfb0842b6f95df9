// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import jakarta.servlet.http.HttpServletResponse;
import java.util.Collection;

/**
 * Writes the response header {@code Keptlog-Warning}, once for each warning: {@code code; reason="A sentence."}. That is a list member of RFC
 * 9651, so warnings can still be told apart when a client joins them with commas.
 */
public final class Warnings {
    public static final String HEADER = "Keptlog-Warning";

    /** Together they stay well below the 4 KiB that nginx allows for the head of a response. */
    private static final int WARNINGS_MAX = 8;

    private static final int REASON_MAX_CHARS = 256;

    private Warnings() {}

    /**
     * Adds a warning, unless the reply has the same one or is full of them.
     *
     * @param reason may contain a client's text; what a header cannot carry becomes a question mark
     */
    public static void add(HttpServletResponse response, String code, String reason) {
        Collection<String> present = response.getHeaders(HEADER);
        if (present.size() >= WARNINGS_MAX) {
            return;
        }
        var text = new StringBuilder(code).append("; reason=\"");
        reason.chars().limit(REASON_MAX_CHARS).forEach(c -> {
            text.append(c < ' ' || c > '~' || c == '"' || c == '\\' ? '?' : (char) c);
        });
        String warning = text.append('"').toString();
        if (!present.contains(warning)) {
            response.addHeader(HEADER, warning);
        }
    }
}
