// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.io.OutputStream;

/** The body of a request. It can be written any number of times. */
public interface Body {
    Body NONE = of(new byte[0]);

    /** In bytes. */
    long length();

    /** The stream collects small pieces by itself. This neither flushes nor closes it. */
    void writeTo(OutputStream out) throws IOException;

    /** Does not copy the bytes. */
    static Body of(byte[] bytes) {
        return new Body() {
            @Override
            public long length() {
                return bytes.length;
            }

            @Override
            public void writeTo(OutputStream out) throws IOException {
                out.write(bytes);
            }
        };
    }
}
