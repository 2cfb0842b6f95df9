// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.client.internal.Body;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;

/** The body of a request that sends a batch. It is written piece by piece, so no array is as large as a batch. */
final class BatchBody implements Body {
    static final String TYPE = "application/vnd.keptlog.events+json";
    private static final byte[] START = "{\"events\":[".getBytes(US_ASCII);
    private static final byte[] COMMA = {','};
    private static final byte[] END = "]}".getBytes(US_ASCII);

    private final List<byte[]> pieces;
    private final long length;

    BatchBody(List<Pending> batch) {
        pieces = new ArrayList<>(4 * batch.size() + 2);
        pieces.add(START);
        for (Pending one : batch) {
            if (pieces.size() > 1) {
                pieces.add(COMMA);
            }
            one.addTo(pieces);
        }
        pieces.add(END);
        long sum = 0;
        for (byte[] piece : pieces) {
            sum += piece.length;
        }
        length = sum;
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public void writeTo(OutputStream out) throws IOException {
        for (byte[] piece : pieces) {
            out.write(piece);
        }
    }
}
