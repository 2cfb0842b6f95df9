// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import io.keptlog.cli.client.ConsumerName;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

@Command(
        name = "offset",
        description =
                "Shows, sets and deletes the stored offsets of a consumer or group. Those of a queue, or of a group that has claimed, can only be shown.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(show | set | delete)",
        subcommands = {OffsetCommand.Show.class, OffsetCommand.Store.class, OffsetCommand.Delete.class})
public final class OffsetCommand {
    private static final Table OFFSETS = new Table("PARTITION", "STORED OFFSET", "NEWEST OFFSET");

    private abstract static class Subcommand extends ServerCommand {
        @Mixin
        final TopicName topic = new TopicName();

        @ArgGroup(multiplicity = "1")
        ConsumerName consumer = new ConsumerName();

        @Option(names = "--partition", paramLabel = "N", description = "Only this partition instead of all.")
        @Nullable
        Integer partition;

        @Mixin
        final OutputOption output = new OutputOption();

        /** Leaves out the partitions in which the consumer has not stored an offset. */
        ArrayNode storedOffsets(ServerClient client) throws IOException, InterruptedException {
            consumer.warnIfAlsoAGroup(client, topic);
            ArrayNode found = Output.JSON.createArrayNode();
            for (int one : topic.partitions(client, partition)) {
                try {
                    found.add(consumer.offset(client, topic, one));
                } catch (ServerRefused e) {
                    if (!e.isNeverStored()) {
                        throw e;
                    }
                }
            }
            return found;
        }

        void print(ArrayNode offsets) {
            output.print(
                    offsets,
                    OFFSETS,
                    one -> List.of(
                            one.path("partition_id").asString(),
                            one.path("stored_offset").asString(),
                            one.path("current_offset").asString()));
        }
    }

    @Command(
            name = "show",
            aliases = "describe",
            description = "Shows the offset of the last message read, for each partition that has one.")
    static final class Show extends Subcommand {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            print(storedOffsets(client));
        }
    }

    @Command(
            name = "set",
            description =
                    "Rewinds a consumer or skips messages. Stop the consumer first, or it will overwrite the offset."
                            + " To start again at the oldest message, use 'offset delete'.",
            footer = "Example: keptlog offset set shop orders 41 --consumer billing --partition 0")
    static final class Store extends Subcommand {
        @Parameters(
                index = "2",
                paramLabel = "OFFSET",
                description =
                        "The consumer continues after this offset, which needs --partition if there are several. 'last' skips all existing messages.")
        private String offset = "";

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            boolean last = offset.equals("last");
            if (!last && !offset.matches("[0-9]{1,18}")) {
                throw new Misuse(
                        "OFFSET must be a number or 'last'. To start again at the oldest message, use 'offset delete'.");
            }
            topic.requireUnambiguous(client);
            consumer.requireTakesOffsets(client, topic);
            int[] partitions = topic.partitions(client, partition);
            if (!last && partitions.length > 1) {
                throw new Misuse("Topic " + topic + " has " + partitions.length
                        + " partitions, each with its own offsets. Choose one with --partition.");
            }
            for (int one : partitions) {
                if (last) {
                    skipAll(client, one);
                } else {
                    consumer.store(client, topic, one, Long.parseLong(offset), null);
                }
            }
            print(storedOffsets(client));
        }

        private void skipAll(ServerClient client, int one) throws IOException, InterruptedException {
            var reader = client.cursor(topic, one, false, "kind=last");
            if (!reader.read(1, 0).path("messages").isEmpty()) {
                consumer.store(client, topic, one, reader.next() - 1, reader.context());
            }
        }
    }

    @Command(
            name = "delete",
            description = "Deletes the stored offsets, so that the consumer starts again at the oldest message.")
    static final class Delete extends Subcommand {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            consumer.requireTakesOffsets(client, topic);
            ArrayNode offsets = storedOffsets(client);
            if (offsets.isEmpty()) {
                throw new Impossible(consumer.id() + " has no stored offset in " + topic
                        + (partition == null ? "" : " partition " + partition) + ".");
            }
            for (JsonNode one : offsets) {
                int id = one.path("partition_id").asInt();
                consumer.deleteOffset(client, topic, id);
                output.note("Deleted offset " + one.path("stored_offset") + " of " + consumer.id() + " in partition "
                        + id + ".");
            }
            if (output.isJson()) {
                output.print(Map.of("deleted", offsets), "");
            }
        }
    }
}
