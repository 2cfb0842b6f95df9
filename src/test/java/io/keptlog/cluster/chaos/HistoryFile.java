// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.chaos.History.Payloads;
import io.keptlog.system.harness.Reply;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.zip.CRC32C;

/** Writes what clients asked, when, and what they were told, one operation a line, for a judge who knows nothing of this code: {@code checks/judge}. Thread-safe. */
final class HistoryFile implements AutoCloseable {
    private static final String OK = "ok";

    private final BufferedWriter lines;

    HistoryFile(Path file) throws IOException {
        lines = Files.newBufferedWriter(file);
    }

    /** Whether the request certainly had no effect. */
    static boolean refused(Reply reply) {
        return reply.status() >= 400 && reply.status() < 500 || reply.status() == 503;
    }

    private static String outcome(Reply answer) {
        return answer.status() / 100 == 2 ? OK : refused(answer) ? "refused" : "unknown";
    }

    Reply append(String client, int slot, List<String> names, Supplier<Reply> request) {
        long call = System.nanoTime();
        Reply answer = request.get();
        long end = System.nanoTime();
        long offset = -1;
        if (answer.status() / 100 == 2) {
            long base = answer.number("/confirmations/0/base_offset");
            // A duplicate may be confirmed without its offsets.
            offset = answer.number("/confirmations/0/end_offset") - base == names.size() ? base : -1;
        }
        List<String> payloads = names.stream().map(Payloads::of).toList();
        write(client, "append", slot, call, end, outcome(answer), payloads, offset);
        return answer;
    }

    Reply poll(String client, int slot, long from, Supplier<Reply> request) {
        long call = System.nanoTime();
        Reply answer = request.get();
        long end = System.nanoTime();
        if (answer.status() == 200) {
            List<Long> offsets = answer.offsets();
            write(
                    client,
                    "poll",
                    slot,
                    call,
                    end,
                    OK,
                    answer.payloads(),
                    offsets.isEmpty() ? from : offsets.getFirst());
        }
        return answer;
    }

    Reply store(String client, int slot, long offset, Supplier<Reply> request) {
        long call = System.nanoTime();
        Reply answer = request.get();
        write(client, "store", slot, call, System.nanoTime(), outcome(answer), List.of(), offset);
        return answer;
    }

    /** The answer has the stored offset and the newest one. */
    Reply stored(String client, int slot, Supplier<Reply> request) {
        long call = System.nanoTime();
        Reply answer = request.get();
        long end = System.nanoTime();
        if (answer.status() == 200) {
            write(client, "stored", slot, call, end, OK, List.of(), answer.number("/stored_offset"));
            long newest = answer.number("/current_offset");
            // 0 may also mean that there is no message.
            if (newest > 0) {
                write(client, "end", slot, call, end, OK, List.of(), newest + 1);
            }
        } else if (answer.status() == 404 && answer.text().contains("not_found")) {
            write(client, "stored", slot, call, end, OK, List.of(), -1);
        }
        return answer;
    }

    private void write(
            String client,
            String kind,
            int slot,
            long call,
            long end,
            String outcome,
            List<String> payloads,
            long offset) {
        var line = new StringBuilder(200);
        line.append(String.format(
                Locale.ROOT,
                "{\"client\":\"%s\",\"kind\":\"%s\",\"partition\":\"%s/%d\",\"call\":%d,\"return\":%d,\"outcome\":\"%s\","
                        + "\"offset\":%d,\"messages\":[",
                client,
                kind,
                ChaosPlan.topic(slot).replaceAll(".*/", ""),
                ChaosPlan.partition(slot),
                call,
                end,
                outcome,
                offset));
        String separator = "\"";
        for (String payload : payloads) {
            var checksum = new CRC32C();
            checksum.update(payload.getBytes(UTF_8));
            line.append(separator)
                    .append(Payloads.nameIn(payload))
                    .append(':')
                    .append(Long.toHexString(checksum.getValue()))
                    .append('"');
            separator = ",\"";
        }
        line.append("]}\n");
        synchronized (lines) {
            try {
                lines.append(line);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    @Override
    public void close() throws IOException {
        synchronized (lines) {
            lines.close();
        }
    }
}
