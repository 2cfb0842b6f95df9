// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.client.UserHeaders;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.client.internal.PartitionCursor;
import io.keptlog.domain.Offsets;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** The options of commands that read messages: which ones, and how to print them. Callers must not print from two threads at once. */
final class ReadOptions {
    enum Format {
        text,
        raw,
        full,
        json,
        events
    }

    private final OutputStream out = new BufferedOutputStream(System.out);

    @Option(names = "--partition", paramLabel = "N", description = "Read only this partition. Default: all partitions.")
    @Nullable
    Integer partition;

    @Option(names = "--count", paramLabel = "COUNT", description = "Exit after this many messages.")
    private @Nullable Long count;

    @Option(names = "--persisted", description = "Read only messages that would survive a power failure.")
    boolean persisted;

    @Option(
            names = {"-o", "--output", "--format"},
            paramLabel = "FORMAT",
            defaultValue = "text",
            description =
                    "text (the payload and a line feed), raw (only the payload), full (partition/offset, time, headers, payload), json (payload in base64) or events (JSON with key, content type and a readable payload)."
                            + " Default: ${DEFAULT-VALUE}.")
    private Format format = Format.text;

    /** Opens a partition so that its replies have what the format needs. */
    PartitionCursor cursor(ServerClient client, TopicName topic, int partition, String start) {
        PartitionCursor cursor = client.cursor(topic, partition, persisted, start);
        return format == Format.events ? cursor.withEvents() : cursor;
    }

    long count() {
        return count == null ? Long.MAX_VALUE : count;
    }

    /**
     * Prints and flushes at most this many messages of a poll's reply.
     *
     * @return the number of printed messages
     * @throws UncheckedIOException some messages were not printed
     */
    int print(JsonNode reply, long atMost) {
        int partitionId = reply.path("partition_id").asInt();
        JsonNode gap = reply.path("gap");
        if (gap.isObject()) {
            System.err.println("Partition " + partitionId + " is missing "
                    + Offsets.text(
                            gap.path("from_offset").asLong(),
                            gap.path("to_offset").asLong()) + " ("
                    + gap.path("reason").asString() + ")");
        }
        int printed = 0;
        try {
            for (JsonNode message : reply.path("messages")) {
                if (printed == atMost) {
                    break;
                }
                write(partitionId, message);
                printed++;
            }
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return printed;
    }

    private void write(int partitionId, JsonNode message) throws IOException {
        JsonNode header = message.path("header");
        switch (format) {
            case text, raw -> out.write(printable(payload(message)));
            case full -> {
                String headers = UserHeaders.text(message.path("user_headers"));
                String prefix = partitionId + "/" + header.path("offset").asString() + "  "
                        + time(header.path("timestamp").asLong()) + "  "
                        + (headers.isEmpty() ? "" : "[" + headers + "]  ");
                out.write(printable(prefix.getBytes(StandardCharsets.UTF_8)));
                out.write(printable(payload(message)));
            }
            case events -> out.write(printable(EventLine.of(message.path("event"), payload(message))));
            case json -> {
                Map<String, Object> line = new LinkedHashMap<>();
                line.put("partition_id", partitionId);
                line.put("offset", header.path("offset"));
                line.put("timestamp", header.path("timestamp"));
                line.put("origin_timestamp", header.path("origin_timestamp"));
                line.put("id", header.path("id"));
                line.put("user_headers", message.path("user_headers"));
                line.put("payload", message.path("payload"));
                out.write(Output.json(line).getBytes(StandardCharsets.UTF_8));
            }
        }
        if (format != Format.raw) {
            out.write('\n');
        }
    }

    private static byte[] printable(byte[] bytes) {
        return StandardOutput.isTerminal() ? Terminal.escaped(bytes) : bytes;
    }

    private static byte[] payload(JsonNode message) {
        return Base64.getDecoder().decode(message.path("payload").asString());
    }

    private static String time(long micros) {
        return Instant.EPOCH.plus(micros, ChronoUnit.MICROS).toString();
    }
}
