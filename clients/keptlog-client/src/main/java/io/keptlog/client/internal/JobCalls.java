// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/** The requests with which the library and the command line find, list, retry and skip jobs. */
public final class JobCalls {
    private JobCalls() {}

    public interface Post {
        JsonNode send(Map<String, Object> body) throws IOException, InterruptedException;
    }

    public interface Get {
        JsonNode send(String path) throws IOException;
    }

    /** @param unsearched a sentence for each partition that could not be searched; empty if the search was complete */
    public record Found(List<JsonNode> jobs, Set<String> unsearched) {}

    /** Searches a stream for an id, through all pages. */
    public static Found find(String streamPath, String id, Map<String, String> parameters, Get get) throws IOException {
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

    /** How many jobs a retry or skip would change. */
    public static long count(Map<String, Object> choice, Post post) throws IOException, InterruptedException {
        Map<String, Object> body = new HashMap<>(choice);
        body.put("dry_run", true);
        return post.send(body).path("count").asLong(0);
    }

    /**
     * Retries or skips all chosen jobs, and returns their number. It ends after as many as there were at the start, because jobs that fail again
     * meanwhile would keep it going for ever.
     *
     * @param progress gets the count of each request
     */
    public static long changeAll(Map<String, Object> choice, Post post, LongConsumer progress)
            throws IOException, InterruptedException {
        long changed = 0;
        long atStart = choice.containsKey("jobs") ? Long.MAX_VALUE : count(choice, post);
        for (boolean more = true; more && changed < atStart; ) {
            JsonNode reply = post.send(choice);
            long count = reply.path("count").asLong(0);
            changed += count;
            progress.accept(count);
            more = reply.path("more").asBoolean(false);
        }
        return changed;
    }
}
