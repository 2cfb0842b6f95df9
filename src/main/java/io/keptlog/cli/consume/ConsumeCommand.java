// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import io.keptlog.cli.client.ConsumerName;
import io.keptlog.cli.client.MissingGroup;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.PartitionCursor;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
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
                        + " each batch (at least once). Creates the group if it does not exist, unless the topic was made for a queue. Does not share work, and refuses a queue or a group that has claimed: see 'keptlog work' and 'keptlog tail'.",
        footer = ServerCommand.EXIT_CODES)
public final class ConsumeCommand extends ServerCommand {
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

    private final Follower follower = new Follower();
    private final Semaphore connections = new Semaphore(Follower.CONNECTIONS_MAX, true);
    /** How many of the --count messages are still to be printed. */
    private final AtomicLong toPrint = new AtomicLong();

    /** How many still need their offset stored. The command ends when this reaches 0. */
    private final AtomicLong toStore = new AtomicLong();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        if (batch < 1 || batch > BATCH_MAX) {
            throw new Misuse("--batch must be between 1 and " + BATCH_MAX + ".");
        }
        if (!noStore) {
            boolean _ = request(isRetry -> {
                consumer.requireTakesOffsets(client, topic);
                return true;
            });
        }
        if (consumer.isGroup()) {
            System.err.println(
                    "Note: consume does not share work, so several of them can print the same messages. To share work, use 'keptlog work'.");
        }
        StandardOutput.interruptWhenClosed();
        toPrint.set(options.count());
        toStore.set(options.count());
        int[] partitions = request(isRetry -> topic.partitionsToRead(client, options.partition));
        if (!follow) {
            readToTheEnd(client, partitions);
            return;
        }
        List<Callable<Boolean>> tasks = new ArrayList<>();
        for (int one : partitions) {
            tasks.add(() -> follow(client, one, partitions.length <= Follower.CONNECTIONS_MAX));
        }
        Follower.runAll(tasks, false);
    }

    /** The partitions take turns. */
    private void readToTheEnd(ServerClient client, int[] partitions) throws IOException, InterruptedException {
        List<PartitionCursor> readers = new ArrayList<>();
        for (int one : partitions) {
            readers.add(reader(client, one));
        }
        ServerRefused damage = null;
        for (boolean moved = true; moved; ) {
            moved = false;
            for (PartitionCursor reader : List.copyOf(readers)) {
                try {
                    moved |= round(client, reader, false);
                } catch (ServerRefused e) {
                    if (!e.isDamage()) {
                        throw e;
                    }
                    // Read the other partitions to their ends first.
                    damage = e;
                    readers.remove(reader);
                }
            }
        }
        if (damage != null) {
            throw damage;
        }
    }

    /** Returns true when the other partitions have nothing left to store either. */
    private boolean follow(ServerClient client, int partition, boolean longPolls)
            throws IOException, InterruptedException {
        PartitionCursor reader = reader(client, partition);
        // Reading the stored offset needs the same permission as a poll.
        follower.hasRead();
        var backoff = new Backoff();
        while (toPrint.get() > 0) {
            if (round(client, reader, longPolls)) {
                backoff.reset();
            } else if (!longPolls) {
                backoff.pause();
            }
        }
        return toStore.get() <= 0;
    }

    /** Reads and prints one batch of a partition, then stores the offset. Returns whether there was a message or a gap. */
    private boolean round(ServerClient client, PartitionCursor reader, boolean wait)
            throws IOException, InterruptedException {
        int count = (int) Math.min(batch, toPrint.get());
        if (count <= 0) {
            return false;
        }
        long before = reader.next();
        JsonNode reply = request(isRetry -> reader.read(count, wait && !isRetry ? Follower.WAIT_MILLIS : 0));
        follower.hasRead();
        int shown;
        synchronized (options) {
            shown = options.print(reply, toPrint.get());
            toPrint.addAndGet(-shown);
        }
        if (shown > 0 && !noStore) {
            long offset =
                    reply.path("messages").get(shown - 1).at("/header/offset").asLong();
            boolean _ = request(isRetry -> store(client, reader, offset));
        }
        toStore.addAndGet(-shown);
        return shown > 0 || reader.next() != before;
    }

    private <T> T request(Retry.Attempt<T> request) throws IOException, InterruptedException {
        if (!follow) {
            return request.run(false);
        }
        return follower.retried(isRetry -> {
            connections.acquire();
            try {
                return request.run(isRetry);
            } finally {
                connections.release();
            }
        });
    }

    private PartitionCursor reader(ServerClient client, int partition) throws IOException, InterruptedException {
        String start = request(isRetry -> start(client, partition));
        return options.cursor(client, topic, partition, start);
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
            return consumer.startWithoutOffset();
        }
    }

    private void createGroup(ServerClient client) throws IOException, InterruptedException {
        if (!noStore) {
            MissingGroup.create(client, topic, consumer.id());
        }
    }

    /** Returns false if a purge or a recovery has removed the message. Its offset would skip new messages, and the next read reports that. */
    private boolean store(ServerClient client, PartitionCursor reader, long offset)
            throws IOException, InterruptedException {
        try {
            // Printing can take so long that the server crashes meanwhile, and gives the offset to another message.
            if (reader.wasCut()) {
                return false;
            }
            consumer.store(client, topic, reader.partition(), offset, reader.context());
            return true;
        } catch (ServerRefused e) {
            if (e.isPurged() || (e.isCode("invalid_offset") && reader.wasCut())) {
                return false;
            }
            throw e;
        }
    }
}
