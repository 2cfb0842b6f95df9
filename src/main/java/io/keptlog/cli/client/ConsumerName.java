// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** A consumer or a consumer group, and its stored offsets. A command takes it as an argument group. */
public final class ConsumerName {
    @Option(names = "--consumer", paramLabel = "NAME", description = "Name or ID of the consumer.")
    private @Nullable String consumer;

    @Option(names = "--group", paramLabel = "GROUP", description = "Name or ID of a consumer group.")
    private @Nullable String group;

    public boolean isGroup() {
        return group != null;
    }

    public String id() {
        return group != null ? group : String.valueOf(consumer);
    }

    /** A consumer and a group can have the same name, but each has its own offsets. */
    public void warnIfAlsoAGroup(ServerClient client, TopicName topic) throws IOException {
        if (group == null && !findGroup(client, topic).isMissingNode()) {
            System.err.println(
                    "Note: there is also a group " + id() + ", with its own offsets. To choose it, use --group.");
        }
    }

    /** Refuses a queue, or a group that has claimed, before the command has printed anything. The server would refuse its offset later. */
    public void requireTakesOffsets(ServerClient client, TopicName topic) throws IOException {
        if (group != null && !findGroup(client, topic).path("takes_offsets").asBoolean(true)) {
            throw new Impossible(
                    "The group " + group + " hands out jobs, so changing its offset would end or repeat them."
                            + " Nothing was changed. Use 'keptlog tail' to look at the messages, 'keptlog group reset' to repeat"
                            + " jobs, or 'keptlog group skip' to end them.");
        }
    }

    /** Returns a missing node if there is no group of this name, or if the user may not see it. */
    private JsonNode findGroup(ServerClient client, TopicName topic) throws IOException {
        try {
            return client.get(topic.path() + ServerClient.path("consumer-groups", id()));
        } catch (ServerRefused e) {
            if (e.status() != HttpURLConnection.HTTP_NOT_FOUND && e.status() != HttpURLConnection.HTTP_FORBIDDEN) {
                throw e;
            }
            return MissingNode.getInstance();
        }
    }

    private String kind() {
        return group == null ? "consumer" : "consumer_group";
    }

    private String query(int partition) {
        return "?consumer_kind=" + kind() + "&partition_id=" + partition;
    }

    /**
     * Returns where to begin in a partition without a stored offset, as in the query of a poll. With {@code kind=next},
     * which groups cannot use, the server reports what retention has deleted in a partition that was added.
     */
    public String startWithoutOffset() {
        return group == null ? "kind=next&consumer_id=" + ServerClient.encoded(id()) : "kind=first";
    }

    public JsonNode offset(ServerClient client, TopicName topic, int partition)
            throws IOException, InterruptedException {
        String path =
                topic.path() + "/consumer-offsets" + query(partition) + "&consumer_id=" + ServerClient.encoded(id());
        // A partition that fails over may not answer, and a command that is done must not wait for it.
        return client.send("GET", path, Body.NONE, Map.of()).json();
    }

    /** @param context the incarnation of the partition to which the offset belongs; null for the present one */
    public void store(ServerClient client, TopicName topic, int partition, long offset, @Nullable JsonNode context)
            throws IOException, InterruptedException {
        Map<String, @Nullable Object> body = new LinkedHashMap<>();
        body.put("consumer_id", id());
        body.put("consumer_kind", kind());
        body.put("partition_id", partition);
        body.put("offset", offset);
        body.put("context", context);
        client.json("PUT", topic.path() + "/consumer-offsets", body);
    }

    public void deleteOffset(ServerClient client, TopicName topic, int partition)
            throws IOException, InterruptedException {
        client.delete(topic.path() + ServerClient.path("consumer-offsets", id()) + query(partition));
    }
}
