// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.ClientAccess;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A queue as one client sees it on the server. It finds the queue at the first use, or creates it. Thread-safe. */
final class RemoteQueue {
    /** The server's own defaults for a queue are those of SQS, which retries at once and for ever. */
    private static final Map<String, String> NEW_QUEUE =
            Map.of("backoff", "1s", "max_deliveries", "10", "fair", "true");
    /** This tag makes the server refuse a job that a worker could only turn into a dead letter. */
    private static final Map<String, String> NEW_QUEUE_TAGS = Map.of("keptlog-task-payload", "json-object");

    private static final Pattern QUEUE_IS_GONE = Pattern.compile("(stream|topic|consumer_group)_(id|name)_not_found");
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(5);
    /** Even a call without time for retries gets a request with a chance. */
    static final Duration FIRST_TRY_TIME = Duration.ofSeconds(5);

    final ClientAccess client;
    final String stream;
    final String name;
    private final Map<String, String> options;
    private final SharedPosts posts;
    private final Map<Lookups.Kind, Lookups> lookups = new ConcurrentHashMap<>();
    private volatile @Nullable Place place;
    private @Nullable CompletableFuture<Place> search;

    /**
     * Where a queue is. It is a consumer group of a topic, and its jobs are that topic's events.
     *
     * @param topic the topic's name or id, as the client's other calls take it
     * @param group the same for the group
     */
    record Place(String topic, String group, String topicPath, String groupPath) {}

    /** One attempt at a call. */
    interface Attempt<T> {
        T run(Place place, Duration timeout) throws IOException, InterruptedException;
    }

    /** @param options those that the application's code sets, which a new queue gets */
    RemoteQueue(ClientAccess client, String stream, String name, Map<String, String> options) {
        this.client = client;
        this.stream = stream;
        this.name = name;
        this.options = options;
        this.posts = new SharedPosts(client);
    }

    Map<String, String> options() {
        return options;
    }

    SharedPosts posts() {
        return posts;
    }

    Lookups lookups(Lookups.Kind kind) {
        return lookups.computeIfAbsent(kind, missing -> new Lookups(this, missing));
    }

    /** Finds or creates the queue, and keeps trying while the server is busy or away. */
    Place place() {
        Place known = place;
        return known != null ? known : call(client.retryTimeout(), (at, timeout) -> at);
    }

    /** Returns the known place, or else tries once to find or create the queue. Concurrent callers share that try. */
    Place place(Duration timeout) throws IOException, InterruptedException {
        Place known = place;
        return known != null ? known : await(search(), timeout);
    }

    private synchronized CompletableFuture<Place> search() {
        if (search != null && !search.isDone()) {
            return search;
        }
        client.requireOpen();
        client.requireServer();
        var result = new CompletableFuture<Place>();
        boolean started = client.tryInBackground(() -> {
            try {
                Place found = findOrCreate();
                place = found;
                result.complete(found);
            } catch (InterruptedException e) {
                result.completeExceptionally(new IOException("The client is closed.", e));
            } catch (IOException | RuntimeException | Error e) {
                result.completeExceptionally(e);
            }
        });
        if (!started) {
            throw new IllegalStateException("The client is closed, or cannot start a thread.");
        }
        search = result;
        return result;
    }

    /** Waits for the work of another thread, and throws its failure in this one. */
    static <T> T await(Future<T> future, Duration timeout) throws IOException, InterruptedException {
        try {
            return future.get(TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new InterruptedIOException("The server has not answered within " + timeout.toMillis() + " ms.");
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case IOException failure -> throw failure;
                case RuntimeException failure -> throw failure;
                case Error failure -> throw failure;
                case null, default -> throw new IllegalStateException(e);
            }
        }
    }

    /** If the failure says that somebody has deleted the queue, the next call is a first use again. */
    boolean forgetIfGone(IOException failure) {
        boolean isGone = failure instanceof ServerRefused refused
                && QUEUE_IS_GONE.matcher(refused.code()).matches();
        if (isGone) {
            forget();
        }
        return isGone;
    }

    void forget() {
        place = null;
    }

    /** How long a read keeps trying. A web request should fail soon, but a handler would lose a try. */
    Duration readTimeout() {
        Duration retries = client.retryTimeout();
        return CurrentJob.isRunning() ? retries : Collections.min(List.of(READ_TIMEOUT, retries));
    }

    JsonNode get(Function<Place, String> path) {
        return call(
                readTimeout(),
                (at, timeout) ->
                        client.send(Request.of("GET", path.apply(at), timeout)).json());
    }

    /** Makes a change that is safe to repeat. An inline client has no queue to change, and gets an empty reply. */
    JsonNode change(String method, Function<Place, String> path, @Nullable Object body) {
        if (client.isInline()) {
            return JsonMapper.shared().createObjectNode();
        }
        return call(client.retryTimeout(), (at, timeout) -> {
            Request request = Request.of(method, path.apply(at), timeout);
            return client.send(body == null ? request : request.withJson(body)).json();
        });
    }

    <T> T call(Duration time, Attempt<T> attempt) {
        return call(time, RemoteQueue::isTransient, attempt);
    }

    /** Repeats the attempt for this long while the server is busy or away, and once more if the queue was deleted. */
    <T> T call(Duration time, Predicate<IOException> mayPass, Attempt<T> attempt) {
        long beganNanos = System.nanoTime();
        Retry.Policy inTime = Retry.within(time, mayPass);
        Retry.Attempt<T> atPlace = isRetry -> {
            Duration left = Collections.max(List.of(
                    time.minusNanos(System.nanoTime() - beganNanos), isRetry ? Duration.ofSeconds(1) : FIRST_TRY_TIME));
            Duration timeout = Collections.min(List.of(left, client.requestTimeout()));
            return attempt.run(place(timeout), timeout);
        };
        try {
            try {
                return Retry.runWhile(inTime, atPlace);
            } catch (IOException e) {
                if (!forgetIfGone(e)) {
                    throw e;
                }
                return Retry.runWhile(inTime, atPlace);
            }
        } catch (IOException e) {
            throw KeptlogException.of(e);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    /** Proxies have statuses of their own for a server that they cannot reach, such as Cloudflare's 521. */
    static boolean isTransient(IOException failure) {
        return Retry.isTransient(failure)
                || (failure instanceof ServerRefused refused
                        && refused.code().isEmpty()
                        && refused.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR);
    }

    /**
     * Whether somebody who has time should keep trying. That includes the server's own errors, a certificate that is
     * being replaced, and anything from a proxy, which may answer 404 while it has no server.
     */
    static boolean isOutage(IOException failure) {
        return !(failure instanceof ServerRefused refused)
                || refused.isTransient()
                || refused.isProxyWithoutServer()
                || refused.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR;
    }

    static boolean isNotFound(IOException failure) {
        return failure instanceof ServerRefused refused
                && refused.status() == HttpURLConnection.HTTP_NOT_FOUND
                && !refused.isProxyWithoutServer();
    }

    static boolean isNotFound(KeptlogException failure) {
        return failure.status() == HttpURLConnection.HTTP_NOT_FOUND
                && !failure.code().equals(ServerRefused.PROXY_ERROR);
    }

    private Place findOrCreate() throws IOException, InterruptedException {
        JsonNode queue;
        try {
            queue = find();
        } catch (ServerRefused missing) {
            if (!isNotFound(missing)) {
                throw missing;
            }
            queue = create(missing.isCode("stream_id_not_found"));
        }
        if (!queue.has("topic_id")) {
            throw new IOException("The reply is not a queue. Is this the address of a Keptlog server?");
        }
        String topic = identifier(queue.path("topic_name"), queue.path("topic_id"));
        String group = identifier(queue.at("/group/name"), queue.at("/group/id"));
        String topicPath = Request.path("streams", stream, "topics", topic);
        return new Place(topic, group, topicPath, topicPath + Request.path("consumer-groups", group));
    }

    private JsonNode find() throws IOException, InterruptedException {
        String path = Request.path("streams", stream, "queues", name);
        return client.send(Request.of("GET", path, client.requestTimeout())).json();
    }

    private JsonNode create(boolean withStream) throws IOException, InterruptedException {
        Map<String, String> all = new HashMap<>(NEW_QUEUE);
        all.putAll(options);
        ServerRefused refusal = withStream ? post("/streams", Map.of("name", stream)) : null;
        if (refusal == null || refusal.isCode("stream_name_already_exists")) {
            refusal = post(
                    Request.path("streams", stream, "queues"),
                    Map.of("name", name, "options", all, "tags", NEW_QUEUE_TAGS));
        }
        try {
            return find();
        } catch (ServerRefused e) {
            // Another process may have been faster. If the queue is still missing, the refusal says why.
            throw refusal != null && isNotFound(e) ? explained(refusal) : e;
        }
    }

    private @Nullable ServerRefused post(String path, Object body) throws IOException, InterruptedException {
        try {
            var _ = client.send(Request.json("POST", path, body, client.requestTimeout()));
            return null;
        } catch (ServerRefused refused) {
            return refused;
        }
    }

    private ServerRefused explained(ServerRefused refusal) {
        if (refusal.code().isEmpty()) {
            return refusal;
        }
        String reason = "The stream \"" + stream + "\" has no queue \"" + name + "\", and creating it has failed. "
                + refusal.error().path("reason").asString("");
        return client.refusal(
                answerOf(refusal.status(), refusal.error().deepCopy().asObject().put("reason", reason)));
    }

    /** Makes a response of an error that has come inside another. */
    static Answer answerOf(int status, JsonNode error) {
        return new Answer(status, Map.of(), JsonMapper.shared().writeValueAsBytes(error));
    }

    /**
     * Prefers the name, which stays right when a queue is created again. A path would read a name of digits as an id,
     * and only a leading zero tells that id from another name.
     */
    private static String identifier(JsonNode name, JsonNode id) {
        return Names.isNumber(name.asString()) ? "0" + id.asString() : name.asString();
    }
}
