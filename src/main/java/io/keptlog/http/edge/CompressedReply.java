// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collections;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;
import org.springframework.http.HttpHeaders;

/** Writes the body of a reply with gzip if the client accepts that. */
public final class CompressedReply {
    private static final int BUFFER_BYTES = 8 << 10;
    private static final Pattern NO_WEIGHT = Pattern.compile("q *= *0(\\.0*)?");

    private CompressedReply() {}

    public interface Body {
        void writeTo(OutputStream out) throws IOException;
    }

    /** @param worthIt false for a body that is too short to gain from it */
    public static void write(HttpServletRequest request, HttpServletResponse response, boolean worthIt, Body body)
            throws IOException {
        response.addHeader(HttpHeaders.VARY, HttpHeaders.ACCEPT_ENCODING);
        if (!worthIt
                || !acceptsGzip(String.join(",", Collections.list(request.getHeaders(HttpHeaders.ACCEPT_ENCODING))))) {
            body.writeTo(response.getOutputStream());
            return;
        }
        response.setHeader(HttpHeaders.CONTENT_ENCODING, "gzip");
        try (var gzip = new QuickGzip(response.getOutputStream())) {
            body.writeTo(gzip);
            gzip.finish();
        } catch (RuntimeException e) {
            // If nothing was sent yet, an error takes the body's place.
            response.setHeader(HttpHeaders.CONTENT_ENCODING, null);
            throw e;
        }
    }

    private static boolean acceptsGzip(String header) {
        boolean byWildcard = false;
        for (String element : header.toLowerCase(Locale.ROOT).split(",")) {
            String[] parts = element.split(";", 2);
            boolean wanted =
                    parts.length == 1 || !NO_WEIGHT.matcher(parts[1].strip()).matches();
            switch (parts[0].strip()) {
                case "gzip", "x-gzip" -> {
                    return wanted;
                }
                case "*" -> byWildcard = wanted;
                default -> {}
            }
        }
        return byWildcard;
    }

    /** Closing it does not write the trailer, so that no client takes a failed reply for complete. */
    private static final class QuickGzip extends GZIPOutputStream {
        QuickGzip(OutputStream out) throws IOException {
            super(out, BUFFER_BYTES);
            def.setLevel(Deflater.BEST_SPEED);
        }

        @Override
        public void close() {
            def.end();
        }
    }
}
