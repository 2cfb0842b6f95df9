// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the HTTP server; sizes in bytes.
 *
 * @param requestBodyBytes largest request body; for ndjson, largest line
 * @param plainBodyBytes largest body without messages
 * @param decodedLinesBytes largest compressed body of lines, after decoding
 * @param inFlightBytes memory for all request bodies in progress
 * @param writesPerUser produce requests that one user may have in progress
 * @param connections maximum number of connections
 * @param connectionsPerAddress maximum number of connections from one address
 * @param connectionMemoryBytes memory for busy and waiting connections
 * @param accessLog {@link #TO_STANDARD_OUTPUT}, or the directory of the access log; null = no access log
 * @param allowedOrigins web pages that may call the API; empty = only the server's own
 * @param liveHeartbeat the longest time without an event on a live stream
 * @param liveStall how long a live reader may take to receive one write before it is disconnected
 */
public record HttpSettings(
        long requestBodyBytes,
        long plainBodyBytes,
        long decodedLinesBytes,
        long inFlightBytes,
        int writesPerUser,
        int connections,
        int connectionsPerAddress,
        long connectionMemoryBytes,
        @Nullable String accessLog,
        List<String> allowedOrigins,
        TrustedProxies trustedProxies,
        Duration liveHeartbeat,
        Duration liveStall) {
    public static final String TO_STANDARD_OUTPUT = "stdout";

    /** Requests that all users together can have in progress: half as many as there are connections, if their memory allows it. */
    int requests() {
        return (int) Math.max(2, Math.min(connections / 2, connectionMemoryBytes / ConnectionMemory.BUSY_BYTES));
    }
}
