// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;

/** The body of {@code POST /calls}. Keptlog's docs/formats.md has the layout. */
final class CallsBody implements Body {
    static final String TYPE = "application/vnd.keptlog.calls";

    private final List<Body> pieces = new ArrayList<>();

    CallsBody(List<? extends Call> calls) {
        for (Call call : calls) {
            Request request = call.request();
            var head = new StringBuilder(request.path())
                    .append(' ')
                    .append(request.body().length())
                    .append('\n');
            request.headers()
                    .forEach((name, value) ->
                            head.append(name).append(": ").append(value).append('\n'));
            pieces.add(Body.of(head.append('\n').toString().getBytes(ISO_8859_1)));
            pieces.add(request.body());
        }
    }

    @Override
    public long length() {
        long length = 0;
        for (Body piece : pieces) {
            length += piece.length();
        }
        return length;
    }

    @Override
    public void writeTo(OutputStream out) throws IOException {
        for (Body piece : pieces) {
            piece.writeTo(out);
        }
    }
}
