// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.ClientAccess;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.client.internal.Transport;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/** Lets the package of tasks use a client's transport, shared requests and threads. */
final class ContextForTasks implements ClientAccess {
    private final ClientContext context;
    private final Duration retryTimeout;

    ContextForTasks(ClientContext context, Duration retryTimeout) {
        this.context = context;
        this.retryTimeout = retryTimeout;
    }

    @Override
    public Answer send(Request request) throws IOException, InterruptedException {
        return context.send(request);
    }

    @Override
    public boolean canShare() {
        return context.sharedRequests().isUsable();
    }

    @Override
    public void sendTogether(List<Exchange> calls) {
        if (calls.size() == 1) {
            sendAlone(calls.getFirst());
        } else {
            context.sharedRequests().send(calls.stream().map(SharedCall::new).toList(), Transport.ANY_SERVER, () -> {});
        }
    }

    private void sendAlone(Exchange call) {
        try {
            call.answer().complete(context.send(call.request()));
        } catch (InterruptedException e) {
            call.answer().completeExceptionally(new IOException("The request's thread was interrupted.", e));
        } catch (IOException | RuntimeException | Error e) {
            call.answer().completeExceptionally(e);
        }
    }

    private final class SharedCall implements Call {
        private final Exchange call;

        SharedCall(Exchange call) {
            this.call = call;
        }

        @Override
        public Request request() {
            return call.request();
        }

        @Override
        public void answered(Answer success) {
            call.answer().complete(success);
        }

        @Override
        public void failed(Throwable failure) {
            call.answer().completeExceptionally(failure);
        }

        @Override
        public void sendAlone(ServerRefused refused) {
            Runnable alone = () -> ContextForTasks.this.sendAlone(call);
            if (!context.tryInBackground(alone)) {
                alone.run();
            }
        }
    }

    @Override
    public Duration requestTimeout() {
        return context.requestTimeout();
    }

    @Override
    public Duration retryTimeout() {
        return retryTimeout;
    }

    @Override
    public boolean tryInBackground(Runnable task) {
        return context.tryInBackground(task);
    }

    @Override
    public ServerRefused refusal(Answer error) {
        return context.refusal(error, context.currentServer());
    }

    @Override
    public boolean changedNothing(IOException failure) {
        return ClientContext.changedNothing(failure);
    }

    @Override
    public void onClose(Runnable action) {
        context.opened(new ClientContext.Resource(false, () -> {}, action));
    }

    @Override
    public boolean isInline() {
        return context.isInline();
    }

    @Override
    public RunningJob inlineJob(ObjectNode status) {
        return new InlineJob(context, status);
    }

    @Override
    public void requireServer() {
        context.requireServer();
    }

    @Override
    public void requireOpen() {
        context.requireOpen();
    }
}
