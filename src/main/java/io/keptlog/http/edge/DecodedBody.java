// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import jakarta.servlet.ReadListener;
import jakarta.servlet.ServletInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A compressed request body as it is after decoding. Wrong data is INVALID_FORMAT; a failed connection stays an IOException. Not thread-safe. */
final class DecodedBody extends ServletInputStream {
    private final ContentCoding coding;
    private final InputStream compressed;
    private final BoundedRequest.Watch watch;
    private @Nullable InputStream decoder;
    private @Nullable IOException connectionFailure;
    private boolean finished;

    /** @param watch sees the decoded bytes */
    DecodedBody(ContentCoding coding, InputStream body, BoundedRequest.Watch watch) {
        this.coding = coding;
        this.watch = watch;
        this.compressed = new InputStream() {
            @Override
            public int read() throws IOException {
                return readOne(this);
            }

            @Override
            public int read(byte[] into, int offset, int length) throws IOException {
                try {
                    return body.read(into, offset, length);
                } catch (IOException e) {
                    connectionFailure = e;
                    throw e;
                }
            }
        };
    }

    private static int readOne(InputStream in) throws IOException {
        byte[] one = new byte[1];
        return in.read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read() throws IOException {
        return readOne(this);
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
        int count = finished ? -1 : decode(into, offset, length);
        finished = count < 0;
        if (count > 0) {
            watch.arrived(into, offset, count);
        }
        return count;
    }

    private int decode(byte[] into, int offset, int length) throws IOException {
        try {
            if (decoder == null) {
                decoder = coding.decoder(compressed);
            }
            int count = decoder.read(into, offset, length);
            // A decoder may take a failed connection for the end.
            if (connectionFailure == null) {
                return count;
            }
        } catch (IOException e) {
            if (connectionFailure == null) {
                throw new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "The body is not valid " + coding.wireName() + ": "
                                + (e instanceof EOFException ? "it is cut off" : e.getMessage()) + ".",
                        "content-encoding",
                        0,
                        Map.of(),
                        e);
            }
        }
        throw Objects.requireNonNull(connectionFailure);
    }

    @Override
    public void close() throws IOException {
        if (decoder != null) {
            decoder.close();
        }
    }

    @Override
    public boolean isFinished() {
        return finished;
    }

    @Override
    public boolean isReady() {
        return true;
    }

    @Override
    public void setReadListener(ReadListener listener) {
        throw new IllegalStateException("a compressed body is read by blocking calls");
    }
}
