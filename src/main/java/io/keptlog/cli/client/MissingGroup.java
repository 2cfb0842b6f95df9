// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.Map;

/** Creates the group that a command is told to use, but does not find. */
public final class MissingGroup {
    private MissingGroup() {}

    /** The server refuses this on a topic that was made for a queue. Another process may create the group at the same time. */
    public static void create(ServerClient client, TopicName topic, String group)
            throws IOException, InterruptedException {
        try {
            client.json(
                    "POST",
                    topic.path() + "/consumer-groups",
                    Map.of("name", group, "protects_jobs", true, "implicit", true));
            System.err.println("Created consumer group " + group + ", which starts at the oldest message.");
        } catch (ServerRefused e) {
            if (!e.isCode("consumer_group_name_already_exists")) {
                throw e;
            }
        }
    }
}
