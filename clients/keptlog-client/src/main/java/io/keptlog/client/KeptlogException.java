// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A call that the server refused or did not answer. */
public class KeptlogException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** See {@link #code()}. */
    private final String code;
    /** See {@link #status()}. */
    private final int status;

    protected KeptlogException(String code, int status, @Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
        this.code = code;
        this.status = status;
    }

    /** For a library that builds on this client. */
    public static KeptlogException of(IOException failure) {
        if (failure instanceof ServerRefused refused) {
            return new KeptlogException(
                    refused.code().isEmpty() ? ServerRefused.PROXY_ERROR : refused.code(),
                    refused.status(),
                    refused.getMessage(),
                    null);
        }
        return new KeptlogException(
                failure instanceof DamagedReply ? "checksum_mismatch" : "no_reply", 0, failure.getMessage(), failure);
    }

    /** For a library that builds on this client. It also interrupts this thread again. */
    public static KeptlogException interrupted(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new KeptlogException("interrupted", 0, "The thread was interrupted.", cause);
    }

    /**
     * The server's error code, such as {@code topic_id_not_found}, or one of the client's own: {@code no_reply}, {@code http_error} (from a
     * proxy), {@code checksum_mismatch}, {@code options_differ}, {@code timeout}, {@code buffer_full}, {@code closed}, {@code interrupted} and {@code client_error}.
     */
    public String code() {
        return code;
    }

    /** The HTTP status, or 0 if there was no response. */
    public int status() {
        return status;
    }
}
