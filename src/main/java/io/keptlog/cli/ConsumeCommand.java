// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.cli.ReadOptions.PartitionReader;
import io.keptlog.cli.ServerClient.Backoff;
import io.keptlog.cli.ServerClient.ServerRefused;
import io.keptlog.cli.SharedOptions.ConsumerName;
import io.keptlog.cli.SharedOptions.ServerCommand;
import io.keptlog.cli.SharedOptions.TopicName;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** Stores the offset only after a batch was printed, so an interruption can repeat messages but never skip them. */
@Command(
        name = "consume",
        description =
                "Prints the messages after the stored offset of a consumer or group, and stores the new offset after"
                        + " each batch (at least once). Creates the group if it does not exist.",
        footer = ServerCommand.EXIT_CODES)
final class ConsumeCommand extends ServerCommand {
    private static final long WAIT_MILLIS = 20_000;
    private static final int BATCH_MAX = 10_000;

    @Mixin
    private final TopicName topic = new TopicName();

    @ArgGroup(multiplicity = "1")
    private ConsumerName consumer = new ConsumerName();

    @Option(
            names = "--follow",
            negatable = true,
            description = "Wait for new messages, or exit after the last existing one. Default: exit.")
    private boolean follow;

    @Option(
            names = "--batch",
            paramLabel = "N",
            defaultValue = "1000",
            description = "Store the offset after this many messages. Default: ${DEFAULT-VALUE}.")
    private int batch;

    @Option(
            names = "--no-store",
            description = "Do not store the offset, so that the next call prints the same messages.")
    private boolean noStore;

    @Mixin
    private final ReadOptions options = new ReadOptions();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        if (batch < 1 || batch > BATCH_MAX) {
            throw new Misuse("--batch must be between 1 and " + BATCH_MAX + ".");
        }
        StandardOutput.interruptWhenClosed();
        topic.warnOfProblems(client);
        List<PartitionReader> readers = new ArrayList<>();
        for (int one : topic.partitions(client, options.partition)) {
            readers.add(new PartitionReader(client, topic.path(), one, options.persisted, start(client, one)));
        }
        var backoff = new Backoff();
        long left = options.count();
        ServerRefused damage = null;
        while (left > 0) {
            boolean moved = false;
            for (PartitionReader reader : List.copyOf(readers)) {
                long before = reader.next();
                try {
                    int shown = round(client, reader, left, readers.size() == 1);
                    left -= shown;
                    // A reply with only a gap also moves the reader.
                    moved |= shown > 0 || reader.next() != before;
                } catch (ServerRefused e) {
                    if (follow || !e.isDamage()) {
                        throw e;
                    }
                    // Read the other partitions to their ends first.
                    damage = e;
                    readers.remove(reader);
                }
            }
            if (moved) {
                backoff.reset();
            } else if (!follow) {
                break;
            } else if (readers.size() != 1) {
                backoff.pause(0);
            }
        }
        if (damage != null) {
            throw damage;
        }
    }

    /** Reads and prints one batch of a partition, then stores the offset. Returns the number of messages. */
    private int round(ServerClient client, PartitionReader reader, long left, boolean alone)
            throws IOException, InterruptedException {
        if (left <= 0) {
            return 0;
        }
        JsonNode reply = reader.read((int) Math.min(batch, left), follow && alone ? WAIT_MILLIS : 0);
        int shown = options.print(reply, left);
        if (shown > 0 && !noStore) {
            store(client, reader);
        }
        return shown;
    }

    /** Where to begin in a partition, as in the query of a poll. */
    private String start(ServerClient client, int one) throws IOException, InterruptedException {
        try {
            long stored =
                    consumer.offset(client, topic, one).path("stored_offset").asLong();
            return "kind=offset&value=" + (stored + 1);
        } catch (ServerRefused e) {
            if (e.isCode("consumer_group_name_not_found")) {
                createGroup(client);
            } else if (!e.isNeverStored()) {
                throw e;
            }
            return "kind=first";
        }
    }

    private void createGroup(ServerClient client) throws IOException, InterruptedException {
        if (noStore) {
            return;
        }
        try {
            client.json("POST", topic.path() + "/consumer-groups", Map.of("name", consumer.id()));
            System.err.println("Created consumer group " + consumer.id() + ".");
        } catch (ServerRefused e) {
            if (!e.isCode("consumer_group_name_already_exists")) {
                throw e;
            }
        }
    }

    private void store(ServerClient client, PartitionReader reader) throws IOException, InterruptedException {
        try {
            consumer.store(client, topic, reader.partition(), reader.next() - 1, reader.context());
        } catch (ServerRefused e) {
            // After a purge this offset would skip new messages. The next read reports the purge.
            if (!e.isPurged()) {
                throw e;
            }
        }
    }
}
