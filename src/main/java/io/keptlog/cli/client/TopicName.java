// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** The parameters STREAM and TOPIC. */
public final class TopicName {
    public static final String NO_PARTITIONS =
            "Nothing can be written until you add a partition with 'keptlog topic add-partitions'.";

    @Parameters(index = "0", paramLabel = "STREAM", description = "Name or ID of the stream.")
    private String stream = "";

    @Parameters(index = "1", paramLabel = "TOPIC", description = "Name or ID of the topic.")
    private String topic = "";

    public String stream() {
        return stream;
    }

    public String streamPath() {
        return ServerClient.path("streams", stream);
    }

    public String topic() {
        return topic;
    }

    public String path() {
        return ServerClient.path("streams", stream, "topics", topic);
    }

    public void requireUnambiguous(ServerClient client) throws IOException {
        NumericNames.requireUnambiguous(client, "/streams", "name", stream);
        NumericNames.requireUnambiguous(client, streamPath() + "/topics", "name", topic);
    }

    public int partitionCount(ServerClient client) throws IOException {
        return client.get(path()).path("partitions_count").asInt();
    }

    /** The given partition, or all partitions of the topic when it is null. */
    public int[] partitions(ServerClient client, @Nullable Integer partition) throws IOException {
        if (partition != null) {
            return new int[] {partition};
        }
        try {
            return IntStream.range(0, partitionCount(client)).toArray();
        } catch (ServerRefused e) {
            if (e.status() == HttpURLConnection.HTTP_FORBIDDEN) {
                System.err.println("You may not list the partitions of " + this + ". Choose one with --partition.");
            }
            throw e;
        }
    }

    /** Like {@link #partitions}, and warns of damage. */
    public int[] partitionsToRead(ServerClient client, @Nullable Integer partition) throws IOException {
        int[] partitions = partitions(client, partition);
        if (partitions.length == 0) {
            throw new Impossible("Topic " + this + " has no partitions. " + NO_PARTITIONS);
        }
        warnOfProblems(client);
        return partitions;
    }

    /** Counts and the newest messages end where damage begins, so they look fine without this. */
    public void warnOfProblems(ServerClient client) throws IOException {
        try {
            for (JsonNode problem : client.get(path() + "/durability").path("problems")) {
                Output.notice("PROBLEM: " + problem.asString());
            }
        } catch (ServerRefused e) {
            // Polling needs fewer permissions. A missing topic or wrong credentials fail the next request too.
            if (e.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR) {
                Output.notice("Could not check " + this + " for damage: " + e.getMessage());
            }
        }
    }

    @Override
    public String toString() {
        return stream + "/" + topic;
    }
}
