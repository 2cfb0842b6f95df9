// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.NoReply;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.client.internal.Transport;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** What the parts of one client share: the transport, its timeouts, and the list of what to close. Thread-safe. */
final class ClientContext {
    static final System.Logger LOG = System.getLogger("io.keptlog.client");
    private static final int WARNINGS_LOGGED_MAX = 100;
    private static final Transport.Advice ADVICE = new Transport.Advice(
            "Is the server running at this URL?",
            "Give the client an SSLContext that trusts it, or a CA file (--ca-file, keptlog.client.ca-file).",
            "Change the URL.");

    private final Transport transport;
    private final Duration requestTimeout;
    private final Duration retryTimeout;
    private final Set<String> warnings = ConcurrentHashMap.newKeySet();
    private final Set<Resource> resources = ConcurrentHashMap.newKeySet();
    private final ExecutorService background = Executors.newCachedThreadPool(new NamedThreads("keptlog-reader", true));
    private final SharedRequests sharedRequests = new SharedRequests(this);
    private final WorkerCalls workerCalls;
    private volatile boolean closed;

    /** A producer or worker that the client must close. Workers close first, because their handlers may send. */
    record Resource(boolean isWorker, Runnable stop, Runnable close) {}

    ClientContext(
            List<URI> urls,
            @Nullable Supplier<SSLContext> tls,
            Authenticator authenticator,
            Duration requestTimeout,
            Duration retryTimeout,
            Duration busyTime) {
        this.workerCalls = new WorkerCalls(this, busyTime);
        this.transport = new Transport(urls, tls, authenticator, this::logOnce, ADVICE);
        this.requestTimeout = requestTimeout;
        this.retryTimeout = retryTimeout;
    }

    static String streamPath(String stream) {
        return "/streams" + segment(stream, "stream");
    }

    static String topicPath(String stream, String topic) {
        return streamPath(stream) + "/topics" + segment(topic, "topic");
    }

    static String groupPath(String stream, String topic, String group) {
        return topicPath(stream, topic) + "/consumer-groups" + segment(group, "group");
    }

    /** Refuses dot segments, which a proxy would resolve, so that the request would reach the parent resource. */
    private static String segment(String name, String what) {
        Require.that(
                !name.isEmpty() && !name.equals(".") && !name.equals(".."),
                "The name of a " + what + " must not be empty, '.' or '..'.");
        return Request.path(name);
    }

    private void logOnce(List<String> headers) {
        for (String warning : headers) {
            if (warnings.size() < WARNINGS_LOGGED_MAX && warnings.add(warning)) {
                LOG.log(Level.WARNING, "The server warns: " + warning);
            }
        }
    }

    /** For an answer inside a response. */
    void logWarnings(Answer answer) {
        logOnce(answer.header("Keptlog-Warning"));
    }

    SharedRequests sharedRequests() {
        return sharedRequests;
    }

    WorkerCalls workerCalls() {
        return workerCalls;
    }

    Duration requestTimeout() {
        return requestTimeout;
    }

    /** One attempt. */
    Answer send(Request request) throws IOException, InterruptedException {
        requireOpen();
        requireServer();
        return transport.send(request);
    }

    /** See {@link Transport#sendToOwner}. */
    Answer sendToOwner(Request request, int owner, Duration wait) throws IOException, InterruptedException {
        requireOpen();
        requireServer();
        return transport.sendToOwner(request, owner, wait);
    }

    Answer ask(int server, Request request) throws IOException, InterruptedException {
        return transport.ask(server, request);
    }

    int servers() {
        return transport.servers();
    }

    int serverFor(int owner) {
        return transport.serverFor(owner);
    }

    int currentServer() {
        return transport.currentServer();
    }

    /** See {@link Transport#refusal}. */
    ServerRefused refusal(Answer error, int server) {
        return transport.refusal(error, server);
    }

    /** Retries for the client's retry timeout. */
    <T> T call(Retry.Attempt<T> attempt) {
        return call(retries(), attempt);
    }

    /** The retry policy for a call that begins now. */
    Retry.Policy retries() {
        return Retry.within(retryTimeout);
    }

    static <T> T call(Retry.Policy policy, Retry.Attempt<T> attempt) {
        try {
            return Retry.run(policy, attempt);
        } catch (IOException e) {
            throw KeptlogException.of(e);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    static boolean changedNothing(IOException failure) {
        return failure instanceof ServerRefused refused
                ? refused.changedNothing()
                : failure instanceof NoReply none && none.wasNotSent();
    }

    void opened(Resource resource) {
        requireOpen();
        resources.add(resource);
    }

    void closed(Resource resource) {
        resources.remove(resource);
    }

    /** Runs a request whose result may never be used. Its thread does not keep the JVM alive, and ends with the client. */
    <T> Future<T> inBackground(Callable<T> task) {
        try {
            return background.submit(task);
        } catch (RejectedExecutionException closing) {
            return CompletableFuture.failedFuture(closing);
        }
    }

    /** The same, for a caller that can do without it. Returns false if the client is closed, or there is no thread. */
    boolean tryInBackground(Runnable task) {
        try {
            background.execute(task);
            return true;
        } catch (RejectedExecutionException | OutOfMemoryError noThread) {
            LOG.log(Level.DEBUG, "There is no thread for a request in the background.", noThread);
            return false;
        }
    }

    void requireOpen() {
        if (closed) {
            throw new IllegalStateException("The client is closed.");
        }
    }

    boolean isInline() {
        return transport.servers() == 0;
    }

    void requireServer() {
        if (isInline()) {
            throw new IllegalStateException("This call needs a server, but the client's URL is inline.");
        }
    }

    void close() {
        List<Resource> workers = resources.stream().filter(Resource::isWorker).toList();
        workers.forEach(worker -> worker.stop().run());
        workers.forEach(worker -> worker.close().run());
        resources.stream()
                .filter(resource -> !resource.isWorker())
                .toList()
                .forEach(resource -> resource.close().run());
        closed = true;
        background.shutdownNow();
        transport.close();
    }
}
