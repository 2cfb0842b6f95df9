// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.http.headers.ReplyHeader;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Identifies a request in its response and in the logs. An id that the client chose is always returned if it is short and contains no
 * special characters. The server generates one only for errors and for the audit log, so that produce and poll pay only for reading one
 * header.
 */
public final class RequestId {
    public static final String HEADER = ReplyHeader.REQUEST_ID.wireName();

    /** Other characters could have a meaning in headers, logs or HTML. */
    private static final Pattern PLAIN = Pattern.compile("[a-zA-Z0-9._:-]{1,64}");

    private RequestId() {}

    /** Returns the client's own id, if it sent one. */
    public static void echo(HttpServletRequest request, HttpServletResponse response) {
        String given = request.getHeader(HEADER);
        if (given != null && PLAIN.matcher(given).matches()) {
            ReplyHeader.REQUEST_ID.set(response, given);
        }
    }

    /** The request id in the response headers. Generates one if there is none yet. */
    public static String ensure(HttpServletResponse response) {
        @Nullable String named = response.getHeader(HEADER);
        if (named != null) {
            return named;
        }
        String made = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
        ReplyHeader.REQUEST_ID.set(response, made);
        return made;
    }
}
