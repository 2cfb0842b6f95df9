// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The requests with which the library and the command line find, list, await, cancel, retry and skip jobs. */
public final class JobCalls {
    /** The longest wait of one request, which is below the idle timeouts of common proxies. */
    private static final Duration WAIT_MAX = Duration.ofSeconds(25);

    /** The states of jobs that have not ended and are no dead letters. */
    private static final Set<String> WILL_RUN = Set.of("ready", "scheduled", "held", "retrying", "running");

    private static final int LOOKED_UP_MAX = 5_000;

    private JobCalls() {}

    public interface Post {
        JsonNode send(Map<String, Object> body) throws IOException, InterruptedException;
    }

    public interface Get {
        JsonNode send(String path) throws IOException, InterruptedException;
    }

    /** Makes one attempt at a request without a body. */
    public interface Send {
        /** @param wait how long the server may wait before it replies */
        Answer send(String method, String path, Duration wait) throws IOException, InterruptedException;
    }

    /**
     * The place of one job.
     *
     * @param id that of the job's message, so that the server refuses another message at this offset; null if it is unknown
     */
    public record Place(
            String groupPath,
            int partition,
            long offset,
            @Nullable String id) {
        private String path(String call, String... parameters) {
            var query = new StringJoiner("&", "?", "").setEmptyValue("");
            Stream.of(parameters).filter(one -> !one.isEmpty()).forEach(query::add);
            if (id != null) {
                query.add("id=" + Request.encoded(id));
            }
            return groupPath + "/jobs/" + partition + "/" + offset + call + query;
        }
    }

    /**
     * Returns a job when it has ended or has become a dead letter, or as it is when the time is up.
     *
     * @param parameter a further query parameter with its value, or empty
     * @param retries supplies a new policy for each request
     */
    public static JsonNode await(
            Place job, String parameter, Duration timeout, Supplier<Retry.Policy> retries, Send send)
            throws IOException, InterruptedException {
        long beganNanos = System.nanoTime();
        Supplier<Duration> left = () -> timeout.minusNanos(System.nanoTime() - beganNanos);
        while (true) {
            JsonNode reply = Retry.run(retries.get(), isRetry -> {
                Duration wait = Collections.max(List.of(Duration.ZERO, Collections.min(List.of(left.get(), WAIT_MAX))));
                return get(job, parameter, wait, send);
            });
            if (!WILL_RUN.contains(reply.path("state").asString()) || left.get().compareTo(Duration.ofMillis(1)) < 0) {
                return reply;
            }
        }
    }

    private static JsonNode get(Place job, String parameter, Duration wait, Send send)
            throws IOException, InterruptedException {
        return JsonText.readJob(send.send("GET", job.path("", parameter, "wait=" + wait.toMillis() + "ms"), wait));
    }

    /** Cancels a job, with the open jobs of its batch if it is a last job, and returns it. It is safe to repeat this call. */
    public static JsonNode cancel(Place job, Send send) throws IOException, InterruptedException {
        return JsonText.readJob(send.send("POST", job.path("/cancel", "batch=true"), Duration.ZERO));
    }

    /**
     * Looks up any number of jobs with a few requests, and returns the answer for each in the same order. An answer is a job, or has an {@code error}.
     *
     * @param jobs each has an id, a position or both
     * @param members the other members of each request
     */
    public static List<JsonNode> lookUp(List<? extends Map<String, ?>> jobs, Map<String, Object> members, Post post)
            throws IOException, InterruptedException {
        var answers = new TreeMap<Integer, JsonNode>();
        while (answers.size() < jobs.size()) {
            List<Integer> asked = IntStream.range(0, jobs.size())
                    .filter(index -> !answers.containsKey(index))
                    .limit(LOOKED_UP_MAX)
                    .boxed()
                    .toList();
            Map<String, Object> body = new HashMap<>(members);
            body.put("jobs", asked.stream().map(jobs::get).toList());
            JsonNode found = post.send(body).path("jobs");
            if (found.isEmpty()) {
                throw new IOException("The server has answered for none of the jobs.");
            }
            found.forEach(answer -> answers.put(asked.get(answer.path("index").asInt()), answer));
        }
        return List.copyOf(answers.values());
    }

    /** @param unsearched a sentence for each partition that could not be searched; empty if the search was complete */
    public record Found(List<JsonNode> jobs, Set<String> unsearched) {}

    /** Searches a stream for an id, through all pages. */
    public static Found find(String streamPath, String id, Map<String, String> parameters, Get get)
            throws IOException, InterruptedException {
        var found = new Found(new ArrayList<>(), new LinkedHashSet<>());
        var query = new HashMap<>(parameters);
        query.put("id", id);
        for (boolean more = true; more; ) {
            JsonNode page = get.send(page(streamPath, query));
            page.path("jobs").forEach(found.jobs::add);
            for (JsonNode one : page.path("unsearched")) {
                found.unsearched.add("Partition " + one.path("partition_id") + " of the topic " + one.path("topic")
                        + " could not be searched. " + one.path("reason").asString());
            }
            more = page.hasNonNull("cursor");
            query.put("cursor", page.path("cursor").asString(""));
        }
        return found;
    }

    /** The path of a page of the jobs of a group or a stream. */
    public static String page(String parentPath, Map<String, ?> parameters) {
        return parameters.entrySet().stream()
                .map(one -> one.getKey() + "=" + Request.encoded(String.valueOf(one.getValue())))
                .collect(Collectors.joining("&", parentPath + "/jobs?", ""));
    }

    /** Returns the server's count of the jobs that a retry or skip would change. */
    public static JsonNode dryRun(Map<String, Object> choice, Post post) throws IOException, InterruptedException {
        Map<String, Object> body = new HashMap<>(choice);
        body.put("dry_run", true);
        return post.send(body);
    }

    /**
     * Retries or skips all chosen jobs, and returns their number. Each request continues where the previous one has stopped, so jobs that fail again
     * meanwhile do not keep it going.
     *
     * @param progress gets the count of each request
     */
    public static long changeAll(Map<String, Object> choice, Post post, LongConsumer progress)
            throws IOException, InterruptedException {
        long changed = 0;
        Map<String, Object> body = new HashMap<>(choice);
        for (boolean more = true; more; ) {
            JsonNode reply = post.send(body);
            // An age, or "now", would mean a later time in each request.
            body.computeIfPresent("before", (name, asked) -> reply.path(name).asString(asked.toString()));
            long count = reply.path("count").asLong(0);
            changed += count;
            progress.accept(count);
            more = reply.path("more").asBoolean(false);
            if (reply.hasNonNull("bound")) {
                body.put("bound", reply.path("bound").asString());
            }
        }
        return changed;
    }
}
