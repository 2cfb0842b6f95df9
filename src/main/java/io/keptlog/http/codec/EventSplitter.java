// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.TaskName;
import io.keptlog.domain.text.TextLines;
import io.keptlog.domain.text.TextStart;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.service.send.DeliveryTime;
import io.keptlog.service.send.EventSink;
import io.keptlog.service.send.TaskPayloads;
import java.util.Arrays;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes events of one body or its lines: finds each one's bytes, content type, key and id. All arrays have the slack that a {@link JsonScanner} needs.
 * Not thread-safe.
 */
final class EventSplitter {
    /** The start of an object or an array, but not of a line of a log such as {@code [INFO] Started}. */
    private static final Pattern BEGINS_JSON = Pattern.compile("\\s*+(?:\\{|\\[\\s*+(?:[\\[{\"]|$))");

    private final EventForm form;
    private final EventSink sink;
    private final RandomIds randomIds;
    private final int payloadMaxBytes;
    private final MessageIds id;
    private final Place place = new Place();
    private final String type;
    private @Nullable LineTypes lineTypes;
    private @Nullable EventAttributes ofElements;
    /** What the pointers found in the last value that was read. */
    private byte @Nullable [] key;

    private byte @Nullable [] ownId;
    /** Why the last value that was read is not JSON; null if it is, or if it is only too deep. */
    private @Nullable String syntaxError;

    private long events;
    private long withoutKey;
    private long notJson;
    private long firstNotJson;
    private long firstSplitCell;

    /** The attributes of lines that are JSON, and of those that are not. */
    private record LineTypes(EventAttributes json, EventAttributes other) {}

    EventSplitter(EventForm form, EventSink sink, RandomIds randomIds, int payloadMaxBytes) {
        this.form = form;
        this.sink = sink;
        this.randomIds = randomIds;
        this.payloadMaxBytes = payloadMaxBytes;
        this.id = ProduceCodec.messageId(form.messageId());
        this.type = ContentTypes.essence(form.shared().contentType());
    }

    EventCodec.Doubts doubts() {
        return new EventCodec.Doubts(withoutKey, notJson, firstNotJson, firstSplitCell);
    }

    void noteSplitCell(long line) {
        firstSplitCell = line;
    }

    boolean promisesJson() {
        return ContentTypes.isNdjson(type) || ContentTypes.isJson(type);
    }

    void single(byte[] body, int length) {
        if (form.hasPointer()) {
            var _ = isJson(body, length);
        }
        add(keyed(form.shared()), body, 0, length);
    }

    /** Lines of plain text are never JSON. If the sender named no type, objects and arrays are, but not a line such as {@code 42}. */
    void line(TextLines lines) {
        byte[] line = lines.bytes();
        int length = lines.length();
        if (lineTypes == null) {
            lineTypes = lineTypes();
        }
        boolean csv = form.split() == Split.CSV;
        boolean shouldBeJson = !csv && promisesJson();
        if (shouldBeJson && TextLines.isBlank(line, length)) {
            return;
        }
        boolean mayBeJson =
                shouldBeJson || (!csv && ContentTypes.saysNothing(type) && (line[0] == '{' || line[0] == '['));
        EventAttributes attributes;
        try {
            boolean json = (mayBeJson || form.hasPointer()) && isJson(line, length);
            if (!json && !csv && lines.hasOnlyCrEnds()) {
                throw new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "The lines of the body end in CR alone. End them with LF or CRLF, or send split=csv for CSV.");
            }
            boolean isBroken = shouldBeJson && syntaxError != null;
            if (isBroken && (form.isForInbox() ? beginsIndentedBody(line, length) : beginsJson(line, length))) {
                throw new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "The line begins a JSON value, but is not one. " + syntaxError + " Send split=array for a JSON"
                                + " array, split=none for one document, or the type text/plain for lines of text.");
            }
            attributes = json && mayBeJson ? lineTypes.json : lineTypes.other;
            // A broken line has no id. An inbox stores it anyway, because a refusal would lose the other lines.
            attributes = isBroken && form.isForInbox() ? withKey(attributes) : keyed(attributes);
            if (shouldBeJson && !json && notJson++ == 0) {
                firstNotJson = lines.index();
            }
        } catch (KeptlogException e) {
            throw at("lines[" + lines.index() + "]", e);
        }
        add(attributes, line, 0, length);
    }

    private static boolean beginsJson(byte[] line, int length) {
        return BEGINS_JSON.matcher(new String(line, 0, length, ISO_8859_1)).lookingAt();
    }

    private boolean beginsIndentedBody(byte[] line, int length) {
        if (events > 0) {
            return false;
        }
        byte[] withEnd = Arrays.copyOf(line, length + 1);
        withEnd[length] = '\n';
        return TextLines.beginsWithIndentedJson(withEnd);
    }

    private LineTypes lineTypes() {
        String sent =
                ContentTypes.inUtf8(Objects.requireNonNullElse(form.shared().contentType(), ""));
        boolean keepsType = !promisesJson() && !ContentTypes.saysNothing(type);
        String otherwise = form.split() == Split.CSV ? ContentTypes.CSV : ContentTypes.TEXT;
        return new LineTypes(
                form.shared().withContentType(ContentTypes.isJson(type) ? sent : ContentTypes.JSON),
                form.shared().withContentType(keepsType ? sent : otherwise));
    }

    /** Also finds the key. JSON that is too deep for that is refused, because its event would silently go to another partition. */
    private boolean isJson(byte[] bytes, int length) {
        JsonScanner json = scanner(bytes, length, 0);
        syntaxError = null;
        try {
            value(json);
            json.requireEnd();
            return true;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.INVALID_FORMAT || (json.isTooDeep() && form.hasPointer())) {
                throw e;
            }
            key = null;
            ownId = null;
            syntaxError = json.isTooDeep() ? null : e.reason();
            return false;
        }
    }

    /** @param levelsAround of each event in this body */
    private JsonScanner scanner(byte[] bytes, int length, int levelsAround) {
        var json = new JsonScanner(
                bytes, length, place, new JsonScanner.Rules(EventCodec.DEPTH_MAX + levelsAround, length, true));
        json.seek(TextStart.markLength(bytes, length));
        return json;
    }

    private void value(JsonScanner json) {
        int start = json.position();
        KeyPointer keyFrom = form.keyFrom();
        KeyPointer idFrom = form.idFrom();
        if (keyFrom != null) {
            key = keyFrom.find(json);
        }
        if (idFrom != null) {
            json.seek(start);
            ownId = idFrom.find(json);
        }
        if (!form.hasPointer()) {
            json.skipValue();
        }
    }

    /** An object with {@code events}. */
    void envelope(byte[] body, int length) {
        new EventsParser(
                        scanner(body, length, EventsParser.LEVELS_AROUND_DATA),
                        place,
                        id,
                        form.shared(),
                        this::addWithTime)
                .parse();
    }

    private void addWithTime(
            EventAttributes attributes, @Nullable DeliveryTime time, byte[] payload, int from, int length) {
        if (time instanceof DeliveryTime.After delay) {
            sink.nextIsDelayed(delay);
        }
        addParsed(
                time instanceof DeliveryTime.At at ? attributes.withDeliverAt(at.millis()) : attributes,
                payload,
                from,
                length);
    }

    /** A body in the {@link BinaryForm}. */
    void records(byte[] body, int length) {
        long count = RecordsParser.requireIntactSend(body, length);
        records(body, RecordsParser.HEAD_BYTES, length - Integer.BYTES, count);
    }

    /** The records between two positions of a body whose checksum is verified. */
    void records(byte[] body, int from, int to, long count) {
        new RecordsParser(body, to, id, this::addRecord).parse(from, count);
    }

    private void addRecord(EventAttributes sent, byte[] payload, int from, int length, Runnable requireChecksum) {
        EventAttributes attributes;
        try {
            attributes = sent.with(form.shared());
        } catch (KeptlogException e) {
            throw at("events[" + events + "]", new KeptlogException(e.code(), e.reason()));
        }
        boolean unchanged = attributes.equals(sent) && form.keyFrom() == null && !id.isZero();
        if (!(unchanged && sink.nextIsRecord())) {
            requireChecksum.run();
        }
        addParsed(attributes, payload, from, length);
    }

    /** @param piece an element of an array, and the comma or bracket after it */
    void element(byte[] piece, int length, long positionInBody) {
        if (ofElements == null) {
            ofElements = form.shared()
                    .withContentType(
                            type.equals(ContentTypes.CLOUDEVENTS_BATCH)
                                    ? "application/cloudevents+json"
                                    : ContentTypes.JSON);
        }
        JsonScanner json = scanner(piece, length, 0);
        json.seek(0);
        json.startsAt(positionInBody);
        EventAttributes attributes;
        int end;
        try {
            value(json);
            end = json.position();
            byte delimiter = json.peek();
            if (delimiter != ',' && delimiter != ']') {
                throw json.notJson("expected ',' or ']'");
            }
            attributes = keyed(ofElements);
        } catch (KeptlogException e) {
            throw at("events[" + events + "]", json.isTooDeep() ? tooDeep() : e);
        }
        add(attributes, piece, 0, end);
    }

    private void addParsed(EventAttributes attributes, byte[] payload, int from, int length) {
        if (form.hasPointer()) {
            var _ = isJson(alone(payload, from, length), length);
        }
        EventAttributes keyed;
        try {
            keyed = keyed(attributes);
        } catch (KeptlogException e) {
            throw at("events[" + events + "]", e);
        }
        add(keyed, payload, from, length);
    }

    private static byte[] alone(byte[] payload, int from, int length) {
        byte[] alone = new byte[length + JsonScanner.SLACK_BYTES];
        System.arraycopy(payload, from, alone, 0, length);
        return alone;
    }

    private void requireTaskArguments(byte[] payload, int from, int length) {
        JsonScanner json = scanner(alone(payload, from, length), length, 0);
        try {
            if (json.peek() == '{') {
                json.skipValue();
                json.requireEnd();
                return;
            }
        } catch (KeptlogException e) {
            if (json.isTooDeep()) {
                // The workers' parsers may read more levels than this one.
                return;
            }
            throw at("events[" + events + "]", TaskPayloads.refusal(" " + e.reason(), null));
        }
        throw at("events[" + events + "]", TaskPayloads.refusal("", null));
    }

    private EventAttributes keyed(EventAttributes attributes) {
        if (form.idFrom() != null && (ownId == null || ownId.length == 0)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The event has no id where 'id_from' points, or is not JSON, so a retry could not be recognised.",
                    "id_from");
        }
        return withKey(attributes);
    }

    private EventAttributes withKey(EventAttributes attributes) {
        if (form.keyFrom() == null) {
            return attributes;
        }
        if (key == null && !form.isForInbox()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The event has no key where 'key_from' points, or is not JSON, so it would lose its order.",
                    "key_from");
        }
        withoutKey += key == null ? 1 : 0;
        return attributes.withKey(key);
    }

    private void add(EventAttributes attributes, byte[] payload, int from, int length) {
        if (length > payloadMaxBytes) {
            String reason = "The event is too large: keptlog.max-request-body allows " + payloadMaxBytes + " bytes.";
            throw at("events[" + events + "]", new KeptlogException(ErrorCode.PAYLOAD_TOO_LARGE, reason));
        }
        if (form.tasksTakeObjects() && attributes.headers().stream().anyMatch(TaskName::isHeader)) {
            requireTaskArguments(payload, from, length);
        }
        if (id.isZero()) {
            randomIds.next(id);
            sink.nextIdIsRandom();
        }
        if (ownId != null) {
            sink.nextOnce(ownId);
        }
        sink.add(attributes, payload, from, length, id.high(), id.low());
        id.set(0, 0);
        events++;
    }

    private static KeptlogException tooDeep() {
        return new KeptlogException(
                ErrorCode.INVALID_FORMAT, "The JSON is nested deeper than " + EventCodec.DEPTH_MAX + " levels.");
    }

    private static KeptlogException at(String place, KeptlogException e) {
        return new KeptlogException(e.code(), place + ": " + e.reason(), Objects.requireNonNullElse(e.field(), place));
    }
}
