// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.JobCalls;
import io.keptlog.domain.message.PastedId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * One search for an id in several streams. An id that the server has made contains the time of the send. So the search
 * first asks each stream to look only at the messages around that time, which is quick. It scans all streams only if
 * none has the message, because a scan of a large stream takes long.
 */
final class StreamSearch {
    private final ServerClient client;
    private final String id;
    private final Listener onFound;

    /**
     * The found jobs, by their stream, topic, group, partition and offset. The key removes duplicates, because a scan
     * also returns the jobs that the quick search has found.
     */
    private final Map<List<String>, JsonNode> jobs = new LinkedHashMap<>();

    private final List<String> unsearched = new ArrayList<>();

    interface Listener {
        void found(JsonNode job) throws IOException, InterruptedException;
    }

    /** @param onFound gets each job once, as soon as it is found */
    StreamSearch(ServerClient client, String id, Listener onFound) {
        this.client = client;
        this.id = id;
        this.onFound = onFound;
    }

    /**
     * Returns at least one job. Each has the name of its stream in the member {@code stream}.
     *
     * @param streams maps the name of each stream to its identifier in a path
     * @throws Impossible if no job has the id
     * @throws IOException if no job was found, but some partition could not be searched
     */
    List<JsonNode> find(Map<String, String> streams) throws IOException, InterruptedException {
        var unscanned = new LinkedHashMap<>(streams);
        for (Map.Entry<String, String> stream : streams.entrySet()) {
            if (!ask(stream, Map.of("scan", "false")).jobs().isEmpty()) {
                // The scan adds the message's dead letters, and reads only the topics that can have some.
                scan(stream);
                unscanned.remove(stream.getKey());
            }
        }
        if (jobs.isEmpty() || PastedId.of(id).hasMoreThanUuid()) {
            for (Map.Entry<String, String> stream : unscanned.entrySet()) {
                scan(stream);
            }
        }
        if (jobs.isEmpty()) {
            throw unsearched.isEmpty()
                    ? new Impossible("No group that you may poll has a job with this ID. Retention may have deleted"
                            + " its message. If Publish returned the ID, the filter policies of the subscriptions may"
                            + " have kept the message from every queue.")
                    : new IOException(
                            "The search is incomplete, so the job may still exist. " + String.join(" ", unsearched));
        }
        unsearched.forEach(reason -> Output.warn("there may be more jobs. " + reason));
        return List.copyOf(jobs.values());
    }

    private void scan(Map.Entry<String, String> stream) throws IOException, InterruptedException {
        unsearched.addAll(ask(stream, Map.of()).unsearched());
    }

    private JobCalls.Found ask(Map.Entry<String, String> stream, Map<String, String> parameters)
            throws IOException, InterruptedException {
        return JobCalls.find(ServerClient.path("streams", stream.getValue()), id, parameters, path -> {
            JsonNode page = client.get(path);
            for (JsonNode job : page.path("jobs")) {
                add(job.asObject().put("stream", stream.getKey()));
            }
            return page;
        });
    }

    private void add(JsonNode job) throws IOException, InterruptedException {
        List<String> place = Stream.of("stream", "topic", "group", "partition_id", "offset")
                .map(member -> job.path(member).asString(""))
                .toList();
        if (jobs.put(place, job) == null) {
            onFound.found(job);
        }
    }
}
