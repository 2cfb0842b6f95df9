// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import io.keptlog.client.RunningJob;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/** What the package of tasks needs of a client besides its public methods. Thread-safe. */
public interface ClientAccess {
    /** A POST and its reply. The future fails with an IOException unless the client itself has failed. */
    record Exchange(Request request, CompletableFuture<Answer> answer) {}

    /** Makes one attempt. */
    Answer send(Request request) throws IOException, InterruptedException;

    /** Whether {@link #sendTogether} can put several calls into one request now. */
    boolean canShare();

    /** Makes one attempt at each call, if possible in one request. Each future completes, whatever happens. */
    void sendTogether(List<Exchange> calls);

    Duration requestTimeout();

    Duration retryTimeout();

    /** Returns false if the client is closed, or there is no thread. */
    boolean tryInBackground(Runnable task);

    /** The exception for an error inside a response. */
    ServerRefused refusal(Answer error);

    /** Whether the failure rules out that its request has changed anything. */
    boolean changedNothing(IOException failure);

    /** Runs the action when the client closes, after its workers have ended and while it can still make requests. */
    void onClose(Runnable action);

    /** Whether the client has no server, and runs each job in its sender's thread. */
    boolean isInline();

    /** Returns the job that has this status. It writes its result into the status, under the monitor of that. */
    RunningJob inlineJob(ObjectNode status);

    /** @throws IllegalStateException if the client is inline */
    void requireServer();

    /** @throws IllegalStateException if the client is closed */
    void requireOpen();
}
