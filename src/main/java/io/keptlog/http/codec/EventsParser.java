// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.TaskName;
import io.keptlog.service.send.DeliveryTime;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Parses the {@code events} of an object as a read returns it ({@link EventJson}). Other members of that object are skipped; unknown members of an
 * event are refused. For one body; not thread-safe.
 */
final class EventsParser {
    static final int LEVELS_AROUND_DATA = 3;
    private static final Member[] MEMBERS = Member.values();
    private static final byte[][] NAMES =
            Arrays.stream(MEMBERS).map(member -> member.name.getBytes(UTF_8)).toArray(byte[][]::new);

    private final JsonScanner json;
    private final Place place;
    private final MessageIds id;
    private final EventAttributes shared;
    private final Receiver receiver;
    private final Set<Member> seen = EnumSet.noneOf(Member.class);
    private final List<Header> headers = new ArrayList<>();
    private int headersBytes;
    private byte @Nullable [] key;
    private @Nullable String contentType;
    private @Nullable ByteBuffer payload;
    private @Nullable String task;
    private @Nullable String deliverAt;
    private @Nullable String deliverAfter;
    private @Nullable String expires;
    private @Nullable String unique;
    private @Nullable String replace;

    private @Nullable Plain previous;

    /** The members of an event without a key and headers, and the attributes that they make. */
    private record Plain(Members members, EventAttributes attributes) {}

    private record Members(
            @Nullable String contentType,
            @Nullable String task,
            @Nullable String expires,
            @Nullable String unique,
            @Nullable String replace) {}

    private enum Member {
        BASE64,
        DATA,
        TEXT,
        TASK,
        KEY,
        CONTENT_TYPE,
        OTHER_HEADERS,
        HEADERS,
        ID,
        PARTITION_ID,
        OFFSET,
        TIME,
        DELIVER_AT,
        DELIVER_AFTER,
        EXPIRES,
        UNIQUE,
        REPLACE,
        JOB_OPTIONS,
        DELIVERY_COUNT;

        private final String name = name().toLowerCase(Locale.ROOT);
    }

    interface Receiver {
        /** @param time the event's own time of delivery, which is not among its attributes yet */
        void event(EventAttributes attributes, @Nullable DeliveryTime time, byte[] payload, int from, int length);
    }

    /**
     * @param id is set to each event's id before the receiver gets the event
     * @param shared the request's key and job options replace those of each event; its headers are added where an event has none of their name
     */
    EventsParser(JsonScanner json, Place place, MessageIds id, EventAttributes shared, Receiver receiver) {
        this.json = json;
        this.place = place;
        this.id = id;
        this.shared = shared;
        this.receiver = receiver;
    }

    void parse() {
        json.requireKind('{', "an object with the member events");
        boolean found = false;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (name().equals("events")) {
                place.top("events");
                json.refuseTwice(found);
                found = true;
                json.requireKind('[', "an array");
                int index = 0;
                for (boolean next = json.beginArray(); next; next = json.nextElement()) {
                    place.message("events", index++);
                    event();
                    place.top("events");
                }
                place.top("");
            } else {
                json.skipValue();
            }
        }
        json.requireEnd();
        if (!found) {
            throw new KeptlogException(ErrorCode.INVALID_COMMAND, "The member events is missing.", "events");
        }
    }

    private String name() {
        return new String(
                json.text(),
                json.textBase(),
                Math.min(json.textEnd() - json.textBase(), Limits.NAME_SHOWN_CHARS),
                UTF_8);
    }

    private void event() {
        json.requireKind('{', "an object");
        seen.clear();
        headers.clear();
        headersBytes = 0;
        key = null;
        contentType = null;
        payload = null;
        task = null;
        deliverAt = null;
        deliverAfter = null;
        expires = null;
        unique = null;
        replace = null;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            Member member = member();
            place.member(member.name);
            json.refuseTwice(!seen.add(member));
            read(member);
            place.member("");
        }
        if (payload == null) {
            throw place.refuse(ErrorCode.INVALID_COMMAND, "An event needs one of data, text and base64.");
        }
        DeliveryTime time = ofMember(() -> DeliveryTime.of(deliverAt, deliverAfter));
        receiver.event(
                attributes(), time, payload.array(), payload.arrayOffset() + payload.position(), payload.remaining());
    }

    private Member member() {
        for (int i = 0; i < MEMBERS.length; i++) {
            if (json.textIs(NAMES[i])) {
                return MEMBERS[i];
            }
        }
        place.member(name());
        throw place.refuse(
                ErrorCode.INVALID_COMMAND,
                "Unknown member. An event has one of data, text and base64, and may have id, task, key, deliver_at, deliver_after,"
                        + " expires, unique, replace, content_type, headers and other_headers.");
    }

    private void read(Member member) {
        if (json.peek() == 'n' && member != Member.DATA) {
            json.readNull();
            return;
        }
        switch (member) {
            case PARTITION_ID, OFFSET, TIME, DELIVERY_COUNT, JOB_OPTIONS -> json.skipValue();
            case DATA -> {
                int start = json.position();
                json.skipValue();
                payload(ByteBuffer.wrap(json.body(), start, json.position() - start));
            }
            case TEXT -> payload(ByteBuffer.wrap(string()));
            case BASE64 -> payload(ByteBuffer.wrap(base64()));
            case ID -> id();
            case KEY -> key = value();
            case CONTENT_TYPE -> contentType = utf8();
            case TASK -> task = utf8();
            case DELIVER_AT -> deliverAt = utf8();
            case DELIVER_AFTER -> deliverAfter = utf8();
            case EXPIRES -> expires = utf8();
            case UNIQUE -> unique = utf8();
            case REPLACE -> replace = utf8();
            case HEADERS -> headers();
            case OTHER_HEADERS -> otherHeaders();
        }
    }

    private void payload(ByteBuffer bytes) {
        if (payload != null) {
            throw place.refuse(ErrorCode.INVALID_COMMAND, "An event can have only one of data, text and base64.");
        }
        payload = bytes;
    }

    private void id() {
        byte[] text = json.peek() == '"' ? string() : literal();
        if (!id.readText(text, 0, text.length)) {
            throw place.refuse(
                    ErrorCode.INVALID_COMMAND, "Must be a decimal number up to 2^128 - 1, 32 hex digits or a UUID.");
        }
    }

    private void headers() {
        json.requireKind('{', "an object");
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            header(text(), value());
        }
    }

    private void otherHeaders() {
        String form = "an array of objects with name and value";
        json.requireKind('[', form);
        for (boolean more = json.beginArray(); more; more = json.nextElement()) {
            json.requireKind('{', form);
            Map<String, byte[]> parts = new HashMap<>();
            for (boolean next = json.beginObject(); next && parts.size() <= 2; next = json.nextMember()) {
                json.refuseTwice(parts.put(name(), value()) != null);
            }
            byte[] name = parts.get("name");
            byte[] value = parts.get("value");
            if (name == null || value == null || parts.size() > 2) {
                throw place.refuse(ErrorCode.INVALID_COMMAND, "Must be " + form + ".");
            }
            header(name, value);
        }
    }

    private void header(byte[] name, byte[] value) {
        // Stops early; the exact limit is checked with the whole event.
        headersBytes += 1 + name.length + value.length;
        if (headersBytes > EventAttributes.MAX_BYTES) {
            throw place.refuse(
                    ErrorCode.TOO_BIG_USER_HEADERS, "Can have at most " + EventAttributes.MAX_BYTES + " bytes.");
        }
        headers.add(here(() -> new Header(name, value)));
    }

    /** Neighbours mostly call the same task. They then share their attributes, which are checked and encoded only once. */
    private EventAttributes attributes() {
        String type = contentType == null && seen.contains(Member.DATA) ? ContentTypes.JSON : contentType;
        if (key != null || !headers.isEmpty()) {
            return newAttributes(type);
        }
        var members = new Members(type, task, expires, unique, replace);
        if (previous == null || !previous.members.equals(members)) {
            previous = new Plain(members, newAttributes(type));
        }
        return previous.attributes;
    }

    private EventAttributes newAttributes(@Nullable String type) {
        byte[] own = shared.key() == null ? key : null;
        String ownTask = task;
        if (ownTask != null) {
            taskHeader(ofMember(() -> TaskName.header(TaskName.checked(ownTask, Member.TASK.name))));
        }
        JobOptions options = ofMember(() -> JobOptions.parse(expires, unique, replace));
        return here(() -> new EventAttributes(own, type, headers, EventAttributes.AT_ONCE, null, options).with(shared));
    }

    private void taskHeader(Header wanted) {
        for (Header header : headers) {
            if (TaskName.isHeader(header)) {
                if (Arrays.equals(header.value(), wanted.value())) {
                    return;
                }
                place.member(Member.TASK.name);
                throw place.refuse(
                        ErrorCode.BAD_REQUEST,
                        "'task' and the header " + TaskName.HEADER + " differ. Send only one of them.");
            }
        }
        headers.add(wanted);
    }

    /** Names the member of the present event that an error has as its field. */
    private <T extends @Nullable Object> T ofMember(Supplier<T> checked) {
        try {
            return checked.get();
        } catch (KeptlogException e) {
            place.member(Objects.requireNonNullElse(e.field(), ""));
            throw place.refuse(e.code(), e.reason());
        }
    }

    /** Names the present member in an error. */
    private <T> T here(Supplier<T> checked) {
        try {
            return checked.get();
        } catch (KeptlogException e) {
            throw place.refuse(e.code(), e.reason());
        }
    }

    /** A key, or the name or value of a header. A number or a boolean counts as its text. */
    private byte[] value() {
        byte first = json.peek();
        if (first == '"') {
            return string();
        }
        if (first == '{' && json.beginObject() && name().equals("base64")) {
            byte[] bytes = base64();
            if (!json.nextMember()) {
                return bytes;
            }
        } else if (first != '{' && first != '[' && first != 'n') {
            return literal();
        }
        throw place.refuse(ErrorCode.INVALID_COMMAND, "Must be a string, or an object whose only member is base64.");
    }

    private byte[] literal() {
        int start = json.position();
        json.skipValue();
        return Arrays.copyOfRange(json.body(), start, json.position());
    }

    private String utf8() {
        return new String(string(), UTF_8);
    }

    private byte[] string() {
        json.requireKind('"', "a string");
        json.readString();
        return text();
    }

    private byte[] text() {
        if (json.textIsAltered()) {
            throw place.refuse(
                    ErrorCode.INVALID_COMMAND,
                    "Has a surrogate without its other half, which is no Unicode character.");
        }
        return Arrays.copyOfRange(json.text(), json.textBase(), json.textEnd());
    }

    private byte[] base64() {
        json.requireKind('"', "a string");
        json.readString();
        byte[] bytes = Base64Text.decode(json.text(), json.textBase(), json.textEnd());
        if (bytes == null) {
            throw place.refuse(
                    ErrorCode.INVALID_FORMAT, Base64Text.problem(json.text(), json.textBase(), json.textEnd()));
        }
        return bytes;
    }
}
