// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.produce.EventOptions.Split;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Message;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonPointer;

/**
 * Splits inputs into events and finds their keys and content types. The server could do that too, but a request that spans partitions cannot be
 * repeated without duplicates. For one thread.
 */
final class EventSource {
    private static final int START_BYTES = 256;
    private static final String JSON = "application/json";
    private static final String TEXT = "text/plain; charset=utf-8";
    private static final String CSV = "text/csv; charset=utf-8";

    private final Split split;
    private final @Nullable JsonPointer keyFrom;
    private final @Nullable String contentType;
    private final UnaryOperator<Message> shared;
    private long events;
    private long withoutKey;

    interface Sink {
        /** @param place for an error, such as "Line 3 of orders.jsonl" */
        void add(Message message, Supplier<String> place) throws IOException;
    }

    /** @param shared adds what all messages have */
    EventSource(Split split, EventOptions options, UnaryOperator<Message> shared) throws Misuse {
        this.split = split;
        this.keyFrom = options.keyFrom == null ? null : JsonKeys.pointer(options.keyFrom);
        this.contentType = options.contentType;
        this.shared = shared;
    }

    void read(InputStream in, String source, Sink sink) throws IOException {
        switch (split) {
            case lines -> lines(in, source, sink);
            case csv -> records(in, source, sink);
            case array -> elements(in, source, sink);
            case none -> whole(in, source, sink);
        }
    }

    private void lines(InputStream in, String source, Sink sink) throws IOException {
        var chunks = new LineChunks(in, Limits.PAYLOAD_MAX_BYTES);
        long lines = 0;
        for (var chunk = next(chunks::next, source); chunk.lines() > 0; chunk = next(chunks::next, source)) {
            byte[] bytes = chunk.bytes();
            int begin = 0;
            while (begin < bytes.length) {
                int end = begin;
                while (end < bytes.length && bytes[end] != '\n') {
                    end++;
                }
                long number = ++lines;
                byte[] line = Arrays.copyOfRange(bytes, begin, end > begin && bytes[end - 1] == '\r' ? end - 1 : end);
                if (keyFrom == null ? line.length > 0 : !isBlank(line)) {
                    add(line, () -> "Line " + number + " of " + source, sink);
                }
                begin = end + 1;
            }
        }
    }

    private void records(InputStream in, String source, Sink sink) throws IOException {
        var records = new CsvRecords(in, source);
        for (byte[] record = next(records::next, source); record.length > 0; record = next(records::next, source)) {
            long line = records.line();
            add(record, () -> "The record in line " + line + " of " + source, sink);
        }
    }

    private static boolean isBlank(byte[] line) {
        for (byte one : line) {
            if (one != ' ' && one != '\t' && one != '\r') {
                return false;
            }
        }
        return true;
    }

    private void elements(InputStream in, String source, Sink sink) throws IOException {
        var elements = new ArrayElements(in, source);
        long count = 0;
        for (byte[] element = next(elements::next, source);
                element.length > 0;
                element = next(elements::next, source)) {
            long number = ++count;
            add(element, () -> "Element " + number + " of " + source, sink);
        }
    }

    private void whole(InputStream in, String source, Sink sink) throws IOException {
        byte[] all = next(() -> in.readNBytes(Limits.PAYLOAD_MAX_BYTES + 1), source);
        if (all.length > Limits.PAYLOAD_MAX_BYTES) {
            throw new Impossible("A message can have at most " + Output.size(Limits.PAYLOAD_MAX_BYTES) + ", but "
                    + source + " is larger.");
        }
        add(all, () -> "The content of " + source, sink);
    }

    private interface Read<T> {
        T run() throws IOException;
    }

    /** Keeps a failure of the input apart from a failure of the connection. */
    private static <T> T next(Read<T> read, String source) throws Impossible {
        try {
            return read.run();
        } catch (Impossible e) {
            throw e;
        } catch (IOException e) {
            throw ProduceCommand.unreadable(source, e);
        }
    }

    private void add(byte[] payload, Supplier<String> place, Sink sink) throws IOException {
        Message message = shared.apply(Message.of(payload)).withContentType(typeOf(payload));
        if (keyFrom != null) {
            message = message.withKey(key(payload, keyFrom, place));
            withoutKey += message.keyBytes() == null ? 1 : 0;
        }
        events++;
        sink.add(message, place);
    }

    private @Nullable String typeOf(byte[] payload) {
        if (contentType != null) {
            return contentType;
        }
        if (split == Split.csv) {
            return CSV;
        }
        if (keyFrom != null || split == Split.array || JsonKeys.isDocument(payload)) {
            return JSON;
        }
        return split == Split.lines ? TEXT : null;
    }

    private @Nullable String key(byte[] payload, JsonPointer pointer, Supplier<String> place) throws Impossible {
        try {
            String key = JsonKeys.find(payload, pointer);
            if (key == null && split == Split.lines && payload[0] == '[' && !pointer.mayMatchElement()) {
                throw new Impossible(place.get() + " is an array, so it has no " + pointer
                        + ". To send its elements, use --split array.");
            }
            return key;
        } catch (JsonKeys.NotAKey e) {
            throw new Impossible(place.get() + " has an object or an array at " + pointer
                    + ". --key-from must lead to a string or a number.");
        } catch (JacksonException e) {
            throw new Impossible(place.get() + " is not JSON, which --key-from needs: " + cause(payload, e));
        }
    }

    /** Advises another --split only if the first line begins a value that later lines may complete. */
    private String cause(byte[] payload, JacksonException failure) {
        String problem = JsonKeys.problem(failure);
        String start = new String(payload, 0, Math.min(payload.length, START_BYTES), ISO_8859_1).strip();
        if (!Arrays.equals(new String(payload, UTF_8).getBytes(UTF_8), payload)) {
            return "It is not in UTF-8. Convert it first, for example with 'iconv -f WINDOWS-1252 -t UTF-8'.";
        }
        if (!problem.startsWith("Unexpected end-of-input")) {
            return start.startsWith("{") ? problem : "It does not begin with {. " + problem;
        }
        if (split != Split.lines || events > 0) {
            return "It is cut off before the end of its value.";
        }
        return "It ends before its value does. "
                + (start.startsWith("[")
                        ? "To send the elements of an array that spans lines, use --split array."
                        : "To send one document that spans lines, use --split none; 'jq -c .' puts each of several on a line.");
    }

    void warnOfMissingKeys() {
        if (withoutKey > 0) {
            Output.warn("--key-from found no key in " + withoutKey + " of " + Output.count(events, "message") + ".");
        }
    }
}
