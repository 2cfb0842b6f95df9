// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.net.http.HttpResponse.BodySubscriber;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Collects the body of a response until a deadline. A request's own timeout ends when the headers arrive. */
final class TimedBody implements BodySubscriber<byte[]> {
    private final BodySubscriber<byte[]> bytes = BodySubscribers.ofByteArray();
    private final CompletableFuture<byte[]> body = new CompletableFuture<>();
    private final long deadlineNanos;

    TimedBody(long deadlineNanos) {
        this.deadlineNanos = deadlineNanos;
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
        var unused = body.orTimeout(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS)
                .whenComplete((result, failure) -> {
                    if (failure instanceof TimeoutException) {
                        subscription.cancel();
                    }
                });
        bytes.onSubscribe(subscription);
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
        bytes.onNext(buffers);
    }

    @Override
    public void onError(Throwable failure) {
        body.completeExceptionally(failure);
    }

    @Override
    public void onComplete() {
        bytes.onComplete();
        var unused = bytes.getBody().thenAccept(body::complete);
    }

    @Override
    public CompletionStage<byte[]> getBody() {
        return body;
    }
}
