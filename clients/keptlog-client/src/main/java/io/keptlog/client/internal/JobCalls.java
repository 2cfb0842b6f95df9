// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/** The requests with which the library and the command line list, retry and skip the jobs of a group. */
public final class JobCalls {
    private JobCalls() {}

    public interface Post {
        JsonNode send(Map<String, Object> body) throws IOException, InterruptedException;
    }

    /** The path of a page of jobs. */
    public static String page(String groupPath, Map<String, ?> parameters) {
        return parameters.entrySet().stream()
                .map(one -> one.getKey() + "=" + Request.encoded(String.valueOf(one.getValue())))
                .collect(Collectors.joining("&", groupPath + "/jobs?", ""));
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
