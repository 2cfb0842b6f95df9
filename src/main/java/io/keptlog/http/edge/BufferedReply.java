// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

/** A reply that is collected in memory, and sent only after its handler has returned. It is a request attribute. */
public interface BufferedReply {
    String ATTRIBUTE = BufferedReply.class.getName();

    /**
     * Says how to take back what the body hands out, in case it cannot be sent. From then on, a write throws
     * PAYLOAD_TOO_LARGE if the body needs too much memory. Resetting the buffer ends both.
     */
    void ifUnsent(Runnable takeBack);
}
