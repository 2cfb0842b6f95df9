// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.PartitionCursor;
import io.keptlog.domain.Quantities;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

@Command(
        name = "tail",
        description = "Prints the newest messages of a topic and then new ones until you stop it. Stores no offset.",
        footer = ServerCommand.EXIT_CODES)
public final class TailCommand extends ServerCommand {
    private static final int BATCH = 1_000;

    @Mixin
    private final TopicName topic = new TopicName();

    @Option(
            names = {"-n", "--last"},
            paramLabel = "COUNT",
            defaultValue = "10",
            description =
                    "How many of the newest messages of each partition to print first. Default: ${DEFAULT-VALUE}.")
    private int last;

    @Option(
            names = "--from",
            paramLabel = "WHERE",
            description =
                    "Where to begin instead: first, an offset, a time such as 2026-11-30T16:00:00Z or 2026-11-30 (UTC unless it has an offset), or an age such as 15m, 1.5h or P7D.")
    private @Nullable String from;

    @Option(
            names = "--follow",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Wait for new messages, or exit after the last existing one. Default: wait.")
    private boolean follow;

    @Mixin
    private final ReadOptions options = new ReadOptions();

    private final Follower follower = new Follower();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        if (last < 0 || last > BATCH) {
            throw new Misuse("--last must be between 0 and " + BATCH + ".");
        }
        StandardOutput.interruptWhenClosed();
        int[] partitions = follower.retried(isRetry -> topic.partitionsToRead(client, options.partition));
        if (partitions.length > Follower.CONNECTIONS_MAX) {
            throw new Misuse("Topic " + topic + " has " + partitions.length + " partitions, more than the "
                    + Follower.CONNECTIONS_MAX + " that can be read at once. Choose one with --partition.");
        }
        var left = new AtomicLong(options.count());
        List<Callable<Boolean>> tasks = new ArrayList<>();
        for (int one : partitions) {
            var reader = options.cursor(client, topic, one, start());
            tasks.add(() -> follow(client, reader, left));
        }
        Follower.runAll(tasks, !follow);
    }

    /** Where to begin, as in the query of a poll. */
    private String start() throws Misuse {
        if (from == null) {
            return "kind=last";
        }
        if (from.equals("first")) {
            return "kind=first";
        }
        if (from.matches("\\d{1,18}")) {
            return "kind=offset&value=" + from;
        }
        try {
            return "kind=timestamp&value="
                    + ChronoUnit.MICROS.between(Instant.EPOCH, time(from.replaceFirst(" ago$", "")));
        } catch (DateTimeParseException e) {
            throw new Misuse(
                    "--from must be first, an offset, a time such as 2026-11-30T16:00:00Z, or an age such as 15m."
                            + Quantities.durationHint(from));
        }
    }

    private static Instant time(String text) {
        if (text.matches("[0-9-]{10}")) {
            return LocalDate.parse(text).atStartOfDay().toInstant(ZoneOffset.UTC);
        }
        if (text.matches("[0-9-]{10}[ T][0-9:.]+")) {
            return LocalDateTime.parse(text.replace(' ', 'T')).toInstant(ZoneOffset.UTC);
        }
        Optional<Duration> age = Quantities.duration(text);
        if (age.isEmpty()) {
            return Instant.parse(text);
        }
        Instant begin = Instant.now().minus(age.get());
        return begin.isBefore(Instant.EPOCH) ? Instant.EPOCH : begin;
    }

    /** Prints one partition. Returns true when --count is reached, false at the end of the partition. */
    private boolean follow(ServerClient client, PartitionCursor reader, AtomicLong left)
            throws IOException, InterruptedException {
        // A reply is limited in size, so the first may end before the newest message.
        long newest = Long.MAX_VALUE;
        for (boolean first = true; ; first = false) {
            boolean ofNewest = first && from == null;
            JsonNode reply = read(reader, ofNewest ? Math.max(1, last) : BATCH, follow && !first);
            boolean empty =
                    reply.path("messages").isEmpty() && !reply.path("gap").isObject();
            if (show(reply, left, ofNewest)) {
                return true;
            }
            if (ofNewest) {
                newest = reply.path("current_offset").asLong();
            } else if (first && empty && !"first".equals(from)) {
                sayWhereItEnds(client, reader.partition());
            }
            if (!follow && empty) {
                return false;
            }
            if (!follow && reader.next() > newest) {
                // A damaged partition seems to end where its damage begins. Only reading further tells.
                read(reader, 1, false);
                return false;
            }
        }
    }

    private JsonNode read(PartitionCursor reader, int count, boolean wait) throws IOException, InterruptedException {
        JsonNode reply = follower.retried(isRetry -> reader.read(count, wait && !isRetry ? Follower.WAIT_MILLIS : 0));
        if (follow) {
            follower.hasRead();
        }
        return reply;
    }

    private void sayWhereItEnds(ServerClient client, int partition) throws IOException, InterruptedException {
        var newest = client.cursor(topic, partition, options.persisted, "kind=last");
        boolean empty = read(newest, 1, false).path("messages").isEmpty();
        System.err.println("Partition " + partition + " has nothing from " + from + " on: it "
                + (empty ? "is empty." : "ends at offset " + (newest.next() - 1) + ".")
                + (follow ? " Waiting for new messages to get there." : ""));
    }

    /** Returns true when --count is reached. The threads of the partitions share the output. */
    private boolean show(JsonNode reply, AtomicLong left, boolean ofNewest) {
        synchronized (options) {
            boolean none = ofNewest && last == 0;
            left.addAndGet(-options.print(none ? Answer.NOTHING : reply, left.get()));
            return left.get() <= 0;
        }
    }
}
