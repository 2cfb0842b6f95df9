// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.client.Backoff;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerRefused;
import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.time.Duration;

/** Decides which failed requests of a producer are sent again, and when. */
final class ProducerRetry {
    private ProducerRetry() {}

    interface Request<T> {
        T send() throws IOException, InterruptedException;
    }

    /** Retries while the server is busy or not reachable, until the time is up. */
    static <T> T retried(long retryNanos, Request<T> request) throws IOException, InterruptedException {
        var backoff = new Backoff();
        long end = System.nanoTime() + retryNanos;
        for (boolean first = true; ; first = false) {
            try {
                return request.send();
            } catch (ServerRefused e) {
                if (!e.isTransient() || System.nanoTime() - end > 0) {
                    throw e;
                }
                backoff.pause(e.retryAfterMillis());
            } catch (IOException e) {
                if (ServerClient.isTlsMismatch(e) || System.nanoTime() - end > 0) {
                    throw e;
                }
                if (first) {
                    System.err.println(Output.reason(e) + " Retrying for "
                            + Duration.ofNanos(retryNanos).toSeconds() + " s.");
                }
                backoff.pause(0);
            }
        }
    }
}
