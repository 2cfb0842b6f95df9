// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.produce.EventOptions.Split;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Message;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.text.ArrayElements;
import io.keptlog.domain.text.CsvRecords;
import io.keptlog.domain.text.Splitter;
import io.keptlog.domain.text.TextLines;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonPointer;

/**
 * Splits inputs into events with the server's splitters, and finds their keys and content types. It is not left to the server, because a request
 * that spans partitions cannot be repeated without duplicates. For one thread.
 */
final class EventSource {
    private static final int START_BYTES = 256;
    private static final String JSON = "application/json";

    private final Split split;
    private final @Nullable JsonPointer keyFrom;
    private final @Nullable String contentType;
    private final UnaryOperator<Message> shared;
    private long events;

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
        try (var lines = new TextLines(in, false, Limits.PAYLOAD_MAX_BYTES, BufferPool.UNPOOLED, bytes -> {})) {
            while (advance(lines, source)) {
                long number = lines.index() + 1;
                if (keyFrom == null || !TextLines.isBlank(lines.bytes(), lines.length())) {
                    add(Arrays.copyOf(lines.bytes(), lines.length()), () -> "Line " + number + " of " + source, sink);
                }
            }
        }
    }

    private void records(InputStream in, String source, Sink sink) throws IOException {
        try (var records =
                new CsvRecords(in, contentType, Limits.PAYLOAD_MAX_BYTES, BufferPool.UNPOOLED, bytes -> {})) {
            while (advance(records, source)) {
                long line = records.index() + 1;
                add(
                        Arrays.copyOf(records.bytes(), records.length()),
                        () -> "The record in line " + line + " of " + source,
                        sink);
            }
        }
    }

    private void elements(InputStream in, String source, Sink sink) throws IOException {
        try (var elements = new ArrayElements(in, Limits.PAYLOAD_MAX_BYTES, BufferPool.UNPOOLED, bytes -> {})) {
            long count = 0;
            while (advance(elements, source)) {
                long number = ++count;
                add(checked(elements, source), () -> "Element " + number + " of " + source, sink);
            }
        }
    }

    /** The element without what follows it. */
    private static byte[] checked(ArrayElements elements, String source) throws Impossible {
        int end = elements.length() - (elements.isDelimited() ? 1 : 0);
        while (end > 0 && " \t\r\n".indexOf(elements.bytes()[end - 1]) >= 0) {
            end--;
        }
        byte[] element = Arrays.copyOf(elements.bytes(), end);
        long line = elements.line();
        String problem = "It is cut off before the end of the array.";
        try {
            JsonKeys.requireValue(element);
            if (elements.isDelimited()) {
                return element;
            }
        } catch (JacksonException e) {
            line += e.getLocation() == null ? 0 : Math.max(0, e.getLocation().getLineNr() - 1);
            if (end > 0) {
                problem = JsonKeys.problem(e);
            } else if (elements.isDelimited()) {
                problem = "It has a comma too many.";
            }
        }
        throw new Impossible("--split array needs a JSON array, but " + source + " is not valid JSON in line " + line
                + ": " + problem);
    }

    /** Words a splitter's refusal for the command line. */
    private static boolean advance(Splitter pieces, String source) throws Impossible {
        try {
            return next(pieces::next, source);
        } catch (KeptlogException e) {
            boolean isLong = e.code() == ErrorCode.PAYLOAD_TOO_LARGE;
            String tooLong = " of " + source + " is larger than " + Output.size(Limits.PAYLOAD_MAX_BYTES) + ".";
            if (pieces instanceof CsvRecords records) {
                throw new Impossible(
                        isLong
                                ? "The record in line " + (records.index() + 1) + tooLong
                                        + " It may lack a closing quote."
                                : "--split csv needs CSV, but " + source + " is not. " + records.problem());
            } else if (isLong) {
                throw ProduceCommand.unreadable(source, new IOException(e.reason(), e));
            } else if (pieces instanceof ArrayElements elements && elements.isClosed()) {
                throw new Impossible("There is more JSON after the array in " + source + ".");
            }
            throw new Impossible("--split array needs a JSON array, but " + source
                    + " does not begin with one. Use --split lines for JSON lines, or --split none for one message.");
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

    private interface InputCall<T> {
        T run() throws IOException;
    }

    /** Keeps a failure of the input apart from a failure of the connection. */
    private static <T> T next(InputCall<T> read, String source) throws Impossible {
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
        }
        events++;
        sink.add(message, place);
    }

    private @Nullable String typeOf(byte[] payload) {
        if (contentType != null) {
            return contentType;
        }
        if (split == Split.csv) {
            return withCharset("text/csv", payload);
        }
        if (keyFrom != null || split == Split.array || JsonKeys.isDocument(payload)) {
            return JSON;
        }
        return split == Split.lines ? withCharset("text/plain", payload) : null;
    }

    /** Text in another encoding, such as Excel's Windows-1252, keeps its bytes and claims no charset. */
    private static String withCharset(String type, byte[] payload) {
        return isUtf8(payload) ? type + "; charset=utf-8" : type;
    }

    private static boolean isUtf8(byte[] payload) {
        return Arrays.equals(new String(payload, UTF_8).getBytes(UTF_8), payload);
    }

    private String key(byte[] payload, JsonPointer pointer, Supplier<String> place) throws Impossible {
        try {
            String key = JsonKeys.find(payload, pointer);
            if (key == null && split == Split.lines && payload[0] == '[' && !pointer.mayMatchElement()) {
                throw new Impossible(place.get() + " is an array, so it has no " + pointer
                        + ". To send its elements, use --split array.");
            }
            if (key == null) {
                throw new Impossible(place.get() + " has no key at " + pointer + ", so it would lose its order.");
            }
            if (key.codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE)) {
                throw new Impossible(place.get() + " has a surrogate without its other half at " + pointer
                        + ", which is no Unicode character.");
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
        if (!isUtf8(payload)) {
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
}
