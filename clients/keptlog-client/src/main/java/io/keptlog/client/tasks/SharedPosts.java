// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.ClientAccess;
import io.keptlog.client.internal.ClientAccess.Exchange;
import io.keptlog.client.internal.Request;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Lets the concurrent sends to one queue share a {@code POST /calls}. Thread-safe. */
final class SharedPosts implements Batcher.Sender<Exchange> {
    private static final int CALLS_MAX = 64;
    /** Half of what the server takes, and what a proxy often allows. */
    private static final int BODY_MAX_BYTES = 1_000_000;
    /** A call's path and headers take about so much. */
    private static final int HEAD_BYTES = 1_000;
    /** The server stores one request while the next one collects its calls. */
    private static final int REQUESTS_USUALLY = 2;
    /** The server allows each user 1,024 sends at a time. */
    private static final int REQUESTS_MAX = 8;

    private final ClientAccess client;
    private final Batcher<Exchange> batcher;

    SharedPosts(ClientAccess client) {
        this.client = client;
        this.batcher = new Batcher<>(client, REQUESTS_USUALLY, REQUESTS_MAX, this);
    }

    /** Makes one attempt. If the caller cancels the future in time, the request is not sent. */
    CompletableFuture<Answer> post(Request request) {
        var call = new Exchange(request, new CompletableFuture<>());
        batcher.add(List.of(call));
        return call.answer();
    }

    @Override
    public double share(Exchange call) {
        double bytes = call.request().body().length() + HEAD_BYTES;
        return client.canShare() ? Math.max(1.0 / CALLS_MAX, bytes / BODY_MAX_BYTES) : 1;
    }

    @Override
    public void send(List<Exchange> batch) {
        List<Exchange> wanted =
                batch.stream().filter(call -> !call.answer().isDone()).toList();
        if (!wanted.isEmpty()) {
            client.sendTogether(wanted);
        }
    }

    @Override
    public void fail(Exchange call, Throwable cause) {
        call.answer().completeExceptionally(cause);
    }
}
