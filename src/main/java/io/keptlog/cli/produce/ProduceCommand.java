// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.client.Acks;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.client.UserHeaders;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Progress;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.Durability;
import io.keptlog.client.Message;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.text.Utf8Converter;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "produce",
        description =
                "Sends each line of standard input or of files as one message. Unpacks gzip and converts UTF-16 to UTF-8. Retries unacknowledged"
                        + " requests without creating duplicates, then prints a summary, also after Ctrl-C.",
        footer = ServerCommand.EXIT_CODES)
public final class ProduceCommand extends ServerCommand {
    private static final String PRINTABLE = "[\\x21-\\x7e]([\\x20-\\x7e]*[\\x21-\\x7e])?";
    /** Base64 adds a third, which stays below the server's default limit of 2 MB for a request. */
    private static final int JSON_BATCH_BYTES = 1 << 20;

    @Mixin
    private final TopicName topic = new TopicName();

    @Parameters(index = "2..*", paramLabel = "FILE", description = "Files to send. Default: standard input.")
    private List<Path> files = List.of();

    @Option(
            names = "--partition",
            paramLabel = "N",
            description = "Partition for all messages. Default: one chosen at random.")
    private @Nullable Integer partition;

    @Option(
            names = "--key",
            paramLabel = "KEY",
            description = "Key of every message. It is stored, and the same key always leads to the same partition.")
    private @Nullable String key;

    @Option(
            names = {"-H", "--header"},
            paramLabel = "NAME=VALUE",
            converter = UserHeaders.Parser.class,
            description =
                    "A header for every message; can be repeated, also with the same name. Messages with headers must not be empty.")
    private List<UserHeaders.Header> userHeaders = new ArrayList<>();

    @Mixin
    private final EventOptions events = new EventOptions();

    @Option(names = "--whole", description = "Send each file, or all of standard input, as one message, byte for byte.")
    private boolean whole;

    @Option(
            names = "--raw",
            description =
                    "Split the bytes at each line feed, whatever they are: do not unpack, convert or refuse any input.")
    private boolean raw;

    @Option(
            names = "--ack",
            paramLabel = "MODE",
            completionCandidates = Acks.class,
            defaultValue = "replicated",
            description = "replicated: wait until the messages are as durable as the topic requires. none: do not wait."
                    + " Default: ${DEFAULT-VALUE}.")
    private String ack = "replicated";

    @Option(names = "--persisted", description = "Wait for fsync even if the topic does not require it.")
    private boolean persisted;

    @Option(names = "--archived", description = "Wait until the messages are in the server's archive too.")
    private boolean archived;

    @Option(
            names = "--retry-for",
            paramLabel = "TIME",
            converter = Time.class,
            defaultValue = "30s",
            description = "How long to retry a request while the server is busy or not reachable. Default:"
                    + " ${DEFAULT-VALUE}.")
    private Duration retryFor = Duration.ZERO;

    @Mixin
    private final OutputOption output = new OutputOption();

    private long baseOffset = -1;
    private JsonNode last = Answer.NOTHING;
    private long confirmed;
    private boolean summarized;
    private volatile boolean sending;

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        if (files.equals(List.of(Path.of("-")))) {
            files = List.of();
        }
        ack = ack.toLowerCase(Locale.ROOT);
        if (!ack.equals("replicated") && !ack.equals("none")) {
            throw nothingSent("--ack must be replicated or none. To wait for fsync, use --persisted");
        }
        if (archived && ack.equals("none")) {
            throw nothingSent("use either --archived or --ack none, not both");
        }
        if (persisted && ack.equals("none")) {
            throw nothingSent("use either --persisted or --ack none, not both");
        }
        if (partition != null && key != null) {
            throw nothingSent("use either --partition or --key, not both");
        }
        if (events.areGiven()) {
            checkForEvents();
        } else if (key != null && !key.matches(PRINTABLE)) {
            throw nothingSent(
                    "--key must be printable ASCII without spaces at its ends. With --split, it can be any text");
        }
        for (Path file : files) {
            if (!Files.isRegularFile(file) || !Files.isReadable(file)) {
                throw nothingSent("can't read the file " + file
                        + ". To send text, pipe it in: echo hello | keptlog produce STREAM TOPIC");
            }
        }
        checkFiles(client);
        if (events.areGiven()) {
            sendEvents(client);
            return;
        }
        var producer = new Producer(
                client,
                // The input was checked at its start. A later request may begin with anything.
                topic.path() + "/messages?ack=" + ServerClient.encoded(ack)
                        + (whole || !userHeaders.isEmpty() ? "" : "&split=lines"),
                headers(client),
                retryFor.toNanos());
        StopSignal stop = StopSignal.running(() -> {
            if (Terminal.isAt(Terminal.ERROR)) {
                // Ends the line of the progress bar.
                System.err.println();
            }
            printSummary();
        });
        try (stop) {
            sendWithProgress(producer);
            printSummary();
        }
    }

    /** Reads all files to their ends, as sending would, so that a fault in one of them stores nothing. */
    private void checkFiles(ServerClient client) throws IOException, InterruptedException {
        var check = new FileCheck();
        try {
            for (Path file : files) {
                checkFile(file, check);
            }
            if (check.needsRules()) {
                check.require(Retry.run(Producer.retries(retryFor), isRetry -> SendRules.ask(client, topic)));
            }
        } catch (Impossible | UncheckedIOException e) {
            printFailure(0);
            throw e;
        }
    }

    private void checkFile(Path file, FileCheck check) throws IOException {
        String name = file.toString();
        try (InputStream in = input(name, () -> Files.newInputStream(file));
                InputStream text = whole ? in : lines(in, name, note -> {})) {
            if (text instanceof CsvWatch watch) {
                watch.holdBack();
            }
            if (events.areGiven()) {
                eventSource(null)
                        .read(text, name, (job, place) -> check.add(job.payload(), events.task != null, place));
            } else if (whole) {
                check.addWhole(Files.size(file), name, !userHeaders.isEmpty());
            } else {
                check.addLines(text, name, raw, !userHeaders.isEmpty());
            }
        } catch (UncheckedIOException e) {
            if (e.getCause() instanceof Misuse misuse) {
                throw misuse;
            }
            throw e;
        } catch (IllegalArgumentException e) {
            throw new Misuse(Output.reason(e));
        } catch (Misuse | Impossible e) {
            throw e;
        } catch (IOException e) {
            throw unreadable(name, e);
        }
    }

    private void checkForEvents() throws Misuse {
        if (whole && events.split != null && events.split != EventOptions.Split.none) {
            throw nothingSent("use either --whole or --split, not both");
        }
        whole |= events.split == EventOptions.Split.none;
        if (key != null && events.keyFrom != null) {
            throw nothingSent("use either --key or --key-from, not both");
        }
        if (events.split == EventOptions.Split.csv && events.keyFrom != null) {
            throw nothingSent("--key-from needs JSON, so it cannot be combined with --split csv");
        }
        requireText(key, "--key");
        requireText(events.task, "--task");
        requireText(events.lastTask, "--last-task");
        requireText(events.unique, "--unique");
        requireText(events.replace, "--replace");
        if (events.unique != null && events.replace != null) {
            throw nothingSent("use either --unique or --replace, not both");
        }
        if (events.hasName() && events.hasLast()) {
            throw nothingSent("a batch with a last job cannot have --unique or --replace");
        }
        if (events.deliverAt != null && events.deliverAfter != null) {
            throw nothingSent("use either --deliver-at or --deliver-after, not both");
        }
        if (raw || ack.equals("none")) {
            throw nothingSent(
                    "--key-from, --split, --content-type and the options of jobs, such as --task, cannot be combined with --raw or --ack none");
        }
    }

    private static void requireText(@Nullable String value, String option) throws Misuse {
        if (value != null && value.contains("\uFFFD")) {
            throw nothingSent(option + " is not text in this locale. Set LC_ALL=C.UTF-8");
        }
    }

    private EventOptions.Split split() {
        return whole ? EventOptions.Split.none : Objects.requireNonNullElse(events.split, EventOptions.Split.lines);
    }

    private EventSource eventSource(@Nullable Integer target) throws Misuse {
        return new EventSource(split(), events, message -> {
            Message all = (target == null ? message : message.withPartition(target)).withKey(key);
            for (UserHeaders.Header header : userHeaders) {
                all = all.withHeader(header.name(), header.value());
            }
            return events.asJob(all);
        });
    }

    private void sendEvents(ServerClient client) throws IOException, InterruptedException {
        boolean keyed = key != null || events.keyFrom != null || events.hasName();
        Integer target = partition != null || keyed ? partition : anyPartition(client);
        EventSource source = eventSource(target);
        Durability durability =
                archived ? Durability.ARCHIVED : persisted ? Durability.PERSISTED : Durability.REPLICATED;
        new EventUpload(topic, output, events).run(client, durability, retryFor, sink -> {
            try (var bar = new Progress("produce")) {
                sendAll(
                        bar,
                        (in, name) -> source.read(
                                whole ? bar.counting(in) : lines(bar.counting(in), name, System.err::println),
                                name,
                                sink));
            }
        });
    }

    private void sendWithProgress(Producer producer) throws IOException, InterruptedException {
        try (var bar = new Progress("produce")) {
            sendAll(bar, (in, name) -> sendInput(producer, in, name, bar));
        } catch (IOException | UncheckedIOException e) {
            printFailure(producer.sent());
            throw e;
        }
    }

    private void printFailure(long stored) {
        if (output.isJson()) {
            System.out.println(Output.json(Map.of("messages", stored)));
        } else {
            System.err.println("Not all messages were sent. Stored: " + stored + ".");
        }
    }

    /** Prints it once, although Ctrl-C in a pipeline also ends the input. */
    private synchronized void printSummary() {
        if (!summarized) {
            summarized = true;
            if (sending) {
                System.err.println("Stopped during a request. Its messages may be stored, but are not counted.");
            }
            System.out.println(output.isJson() ? asJson(confirmed) : summary(confirmed));
        }
    }

    private static Misuse nothingSent(String why) {
        return new Misuse("Nothing was sent: " + why);
    }

    private Map<String, String> headers(ServerClient client) throws IOException, InterruptedException {
        Map<String, String> headers = new HashMap<>();
        String plain = whole ? "application/octet-stream" : "application/x-ndjson";
        headers.put("Content-Type", userHeaders.isEmpty() ? plain : "application/json");
        if (persisted || archived) {
            headers.put("Keptlog-Durability", archived ? "archived" : "persisted");
        }
        if (key != null) {
            headers.put("Keptlog-Key", key);
        } else if (partition != null) {
            headers.put("Keptlog-Partition", partition.toString());
        } else {
            Integer any = anyPartition(client);
            // A server that does not tell the number of partitions does not store keys either.
            headers.putAll(
                    any != null
                            ? Map.of("Keptlog-Partition", any.toString())
                            : Map.of("Keptlog-Key", UUID.randomUUID().toString()));
        }
        return headers;
    }

    /** Null if the server does not tell this user how many partitions there are. */
    private @Nullable Integer anyPartition(ServerClient client) throws IOException, InterruptedException {
        int count = Retry.run(Producer.retries(retryFor), isRetry -> partitionCount(client));
        if (count == 0) {
            throw new Impossible("Topic " + topic + " has no partitions. " + TopicName.NO_PARTITIONS);
        }
        return count < 0 ? null : Integer.valueOf(ThreadLocalRandom.current().nextInt(count));
    }

    /** A user who may only send cannot read the topic, but learns the number from the reply to no events. Negative if that fails too. */
    private int partitionCount(ServerClient client) throws IOException, InterruptedException {
        try {
            return topic.partitionCount(client);
        } catch (ServerRefused e) {
            if (e.status() != HttpURLConnection.HTTP_FORBIDDEN) {
                throw e;
            }
        }
        return SendRules.ask(client, topic).partitionCount();
    }

    /** −1 when the size is not known, as for a pipe. */
    private long totalBytes() throws IOException {
        long total = 0;
        for (Path file : files) {
            total += Files.size(file);
        }
        return files.isEmpty() ? -1 : total;
    }

    private interface Sender {
        void send(InputStream in, String name) throws IOException, InterruptedException;
    }

    private void sendAll(Progress bar, Sender sender) throws IOException, InterruptedException {
        if (!files.isEmpty() || !Terminal.isAt(Terminal.INPUT)) {
            bar.begins(totalBytes());
        }
        if (files.isEmpty()) {
            sender.send(System.in, "the input");
        }
        for (Path file : files) {
            try (InputStream in = input(file.toString(), () -> Files.newInputStream(file))) {
                sender.send(in, file.toString());
            }
        }
    }

    private void sendInput(Producer producer, InputStream in, String source, Progress bar)
            throws IOException, InterruptedException {
        if (!whole) {
            sendLines(producer, lines(bar.counting(in), source, System.err::println), source);
            return;
        }
        byte[] all = input(source, () -> in.readNBytes(Limits.PAYLOAD_MAX_BYTES + 1));
        if (all.length > Limits.PAYLOAD_MAX_BYTES) {
            throw new Impossible("A message can have at most " + Output.size(Limits.PAYLOAD_MAX_BYTES) + ", but "
                    + source + " is larger.");
        }
        send(producer, userHeaders.isEmpty() ? all : withHeaders(producer, List.of(all)), 1);
        bar.advanced(all.length);
    }

    /** @throws Misuse the input is not text */
    private InputStream lines(InputStream in, String source, Consumer<String> notes) throws Misuse {
        try {
            boolean linesByDefault = events.split == null && events.keyFrom == null;
            return raw ? in : TextInput.open(in, source, events.areGiven() ? split() : null, linesByDefault, notes);
        } catch (Misuse e) {
            throw e;
        } catch (IOException e) {
            throw unreadable(source, e);
        }
    }

    private void sendLines(Producer producer, InputStream in, String source) throws IOException, InterruptedException {
        long before = producer.sent();
        var chunks = new LineChunks(in, Limits.PAYLOAD_MAX_BYTES, raw);
        Supplier<String> line = () -> (producer.sent() - before + 1) + " of " + source;
        Supplier<LineChunks.Chunk> next = () -> input("line " + line.get(), chunks::next);
        try {
            for (var chunk = next.get(); chunk.lines() > 0; chunk = next.get()) {
                if (userHeaders.isEmpty()) {
                    send(producer, chunk.bytes(), chunk.lines());
                } else if (!sendWithHeaders(producer, chunk.bytes())) {
                    throw new Impossible("Line " + line.get() + " is empty, which a message with headers must not be.");
                }
            }
        } catch (ServerRefused e) {
            String problem = e.problemOfALine();
            if (problem == null) {
                throw e;
            }
            throw new UncheckedIOException("Line " + line.get() + " was refused. " + problem, e);
        }
    }

    /** Headers make each line longer, so one chunk can need many requests. Stops at an empty line and returns false. */
    private boolean sendWithHeaders(Producer producer, byte[] lines) throws IOException, InterruptedException {
        int overhead = withHeaders(producer, List.of(new byte[0])).length;
        List<byte[]> batch = new ArrayList<>();
        int batchBegin = 0;
        int begin = 0;
        while (begin < lines.length && lines[begin] != '\n') {
            int end = LineChunks.endOfLine(lines, begin);
            if (!batch.isEmpty() && end - batchBegin + (batch.size() + 1) * overhead > JSON_BATCH_BYTES) {
                send(producer, withHeaders(producer, batch), batch.size());
                batch.clear();
                batchBegin = begin;
            }
            batch.add(Arrays.copyOfRange(lines, begin, end));
            begin = end + 1;
        }
        if (!batch.isEmpty()) {
            send(producer, withHeaders(producer, batch), batch.size());
        }
        return begin >= lines.length;
    }

    /** Only a JSON body can have headers. */
    private byte[] withHeaders(Producer producer, List<byte[]> payloads) {
        JsonNode headers = UserHeaders.of(userHeaders);
        return Output.JSON.writeValueAsBytes(Map.of(
                "partitioning",
                producer.partitioning(),
                "messages",
                payloads.stream()
                        .map(one -> Map.of("payload", one, "user_headers", headers))
                        .toList()));
    }

    private interface InputCall<T> {
        T run() throws IOException;
    }

    /** Runs a read of the input, so that its failure is not taken for a failure of the connection. */
    private static <T> T input(String what, InputCall<T> read) {
        try {
            return read.run();
        } catch (IOException e) {
            throw unreadable(what, e);
        }
    }

    static UncheckedIOException unreadable(String what, IOException e) {
        if (e instanceof Misuse) {
            return new UncheckedIOException(e.getMessage(), e);
        }
        String why = e instanceof EOFException || e instanceof ZipException
                ? "its gzip data is cut off or damaged. Use --whole to send it as it is."
                : e.getMessage();
        if (e instanceof Utf8Converter.Malformed text) {
            why = "it begins as " + text.charset() + ", but is cut off or continues in another encoding."
                    + " Use --whole or --raw to send its bytes as they are.";
        }
        return new UncheckedIOException("Can't read " + what + ": " + why, e);
    }

    private void send(Producer producer, byte[] body, long messages) throws IOException, InterruptedException {
        sending = true;
        JsonNode confirmation = producer.send(body, messages);
        synchronized (this) {
            sending = false;
            confirmed = producer.sent();
            last = confirmation;
            if (baseOffset < 0) {
                baseOffset = last.path("base_offset").asLong(-1);
            }
        }
    }

    private String summary(long messages) {
        if (last.isEmpty()) {
            return Output.count(messages, "message") + " sent to " + topic
                    + (messages == 0 ? "" : ", not acknowledged");
        }
        return Output.count(messages, "message") + " stored in " + topic + " partition "
                + last.path("partition_id").asString()
                + ", " + Offsets.text(baseOffset, last.path("end_offset").asLong()) + ": "
                + last.path("durability").asString() + ", in "
                + last.path("stored_in").asString().replace('_', ' ') + ", copies: "
                + last.path("copies").asString();
    }

    private String asJson(long messages) {
        Map<String, Object> told = new LinkedHashMap<>();
        told.put("messages", messages);
        if (!last.isEmpty()) {
            told.put("base_offset", baseOffset);
            for (String member : List.of("end_offset", "partition_id", "durability", "stored_in", "copies", "epoch")) {
                told.put(member, last.path(member));
            }
        }
        return Output.JSON.writeValueAsString(told);
    }
}
