// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.HeaderKind;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Parses Iggy's SendMessages from a whole JSON body straight into a batch, without creating an object for each message. Members can come in
 * any order. Unknown members are refused at the top level and left to {@link ExtraMembers} inside partitioning and messages. Duplicate members are refused. For
 * one body; not thread-safe.
 */
final class SendMessagesParser {
    private static final byte[] PARTITIONING = "partitioning".getBytes(US_ASCII);
    private static final byte[] MESSAGES = "messages".getBytes(US_ASCII);
    private static final byte[] CONTEXT = "context".getBytes(US_ASCII);
    private static final byte[] ID = "id".getBytes(US_ASCII);
    private static final byte[] PAYLOAD = "payload".getBytes(US_ASCII);
    private static final byte[] USER_HEADERS = "user_headers".getBytes(US_ASCII);
    private static final byte[] HEADER = "header".getBytes(US_ASCII);
    private static final byte[] SIZE = "size".getBytes(US_ASCII);
    private static final byte[] KIND = "kind".getBytes(US_ASCII);
    private static final byte[] KEY = "key".getBytes(US_ASCII);
    private static final byte[] VALUE = "value".getBytes(US_ASCII);
    private static final byte[] BALANCED = "balanced".getBytes(US_ASCII);
    private static final byte[] PARTITION_ID = "partition_id".getBytes(US_ASCII);
    private static final byte[] MESSAGES_KEY = "messages_key".getBytes(US_ASCII);
    private static final HeaderKind[] HEADER_KINDS = HeaderKind.values();
    private static final byte[][] HEADER_KIND_NAMES = Arrays.stream(HEADER_KINDS)
            .map(kind -> kind.wireName().getBytes(US_ASCII))
            .toArray(byte[][]::new);

    private static final String ENVELOPE =
            " This path takes JSON only in the envelope {\"partitioning\": {\"kind\": \"balanced\"}, \"messages\":"
                    + " [{\"payload\": \"BASE64\"}]}. To store any JSON as it is, POST it to the topic's path /events instead of /messages.";

    private static final int SEEN_ID = 1;
    private static final int SEEN_PAYLOAD = 2;
    private static final int SEEN_USER_HEADERS = 4;
    private static final int SEEN_HEADER = 8;
    private static final int NAME_SHOWN_BYTES = 64;

    private final Place place = new Place();
    private final JsonScanner json;
    private final BatchBuilder batch;
    private final RandomIds randomIds;
    private final int length;
    private final long originMicros;
    private final MessageIds id = new MessageIds();
    private final MessageIds sdkId = new MessageIds();
    private boolean hasExtras;
    private int seen;
    private int payloadPosition;
    private boolean payloadInBody;
    private int payloadBase;
    private int payloadEnd;
    private int headersBytes;

    /**
     * @param body has {@link JsonScanner#SLACK_BYTES} more after {@code length}
     * @param originMicros origin timestamp of all messages, in microseconds since the epoch
     */
    SendMessagesParser(byte[] body, int length, BatchBuilder batch, RandomIds randomIds, long originMicros) {
        this.json = new JsonScanner(body, length, place);
        this.length = length;
        this.batch = batch;
        this.randomIds = randomIds;
        this.originMicros = originMicros;
    }

    /**
     * Parses the whole body. Afterwards the batch is ready to be built.
     *
     * @throws KeptlogException as {@code ProduceCodec.readJson}; the batch is then unusable
     */
    Partitioning parse() {
        try {
            return envelope();
        } catch (KeptlogException e) {
            throw isOtherJson() && !e.reason().endsWith(ENVELOPE)
                    ? new KeptlogException(e.code(), e.reason() + ENVELOPE, e.field())
                    : e;
        }
    }

    /** Whether the body is a JSON value that is not meant as an envelope, such as an application's event. */
    private boolean isOtherJson() {
        var again = new JsonScanner(json.body(), length, new Place());
        try {
            if (again.peek() != '{') {
                again.skipValue();
                return true;
            }
            for (boolean more = again.beginObject(); more; more = again.nextMember()) {
                if (again.textIs(PARTITIONING)) {
                    return false;
                }
                again.skipValue();
            }
            return true;
        } catch (KeptlogException notJson) {
            return false;
        }
    }

    /** Whether {@link #parse} has skipped a member that Iggy's clients do not send. */
    boolean hasExtras() {
        return hasExtras;
    }

    private void skipExtra() {
        hasExtras |= !json.textIs(SIZE);
        json.skipValue();
    }

    private Partitioning envelope() {
        Partitioning partitioning = null;
        boolean messages = false;
        int messagesPosition = 0;
        boolean withContext = false;
        PartitionContext context = null;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(PARTITIONING)) {
                place.top("partitioning");
                json.refuseTwice(partitioning != null);
                partitioning = partitioning();
                if (partitioning instanceof Partitioning.MessagesKey routing) {
                    storeKey(routing.key(), messages ? messagesPosition : -1);
                }
            } else if (json.textIs(MESSAGES)) {
                place.top("messages");
                json.refuseTwice(messages);
                messages = true;
                messagesPosition = json.position();
                messages();
            } else if (json.textIs(CONTEXT)) {
                place.top("context");
                json.refuseTwice(withContext);
                withContext = true;
                context = ContextParser.read(json, place);
            } else {
                throw unknownMember();
            }
            place.top("");
        }
        json.requireEnd();
        if (partitioning == null) {
            throw missing("partitioning");
        }
        if (!messages) {
            throw missing("messages");
        }
        return context == null ? partitioning : meant(partitioning, context);
    }

    /** @param messagesPosition where the messages begin if they came before their key, otherwise −1. Then they are parsed again */
    private void storeKey(byte[] key, int messagesPosition) {
        batch.attributes(EventAttributes.NONE.withKey(key));
        if (messagesPosition >= 0) {
            int after = json.position();
            batch.reset();
            json.seek(messagesPosition);
            messages();
            json.seek(after);
        }
    }

    /** A context names an incarnation of one partition, so the client must also choose that partition. */
    private static Partitioning meant(Partitioning partitioning, PartitionContext context) {
        if (partitioning instanceof Partitioning.PartitionId chosen) {
            return new Partitioning.PartitionId(chosen.id(), context);
        }
        throw new KeptlogException(
                ErrorCode.INVALID_COMMAND, "'context' can only be combined with partitioning partition_id.", "context");
    }

    private KeptlogException unknownMember() {
        int shown = Math.min(json.textEnd() - json.textBase(), NAME_SHOWN_BYTES);
        String name = new String(json.text(), json.textBase(), shown, UTF_8);
        return new KeptlogException(ErrorCode.INVALID_COMMAND, "Unknown member: " + name + "." + ENVELOPE, name);
    }

    private static KeptlogException missing(String name) {
        return new KeptlogException(ErrorCode.INVALID_COMMAND, "The member " + name + " is missing.", name);
    }

    // --- messages ---

    private void messages() {
        json.requireKind('[', "an array");
        int index = 0;
        for (boolean more = json.beginArray(); more; more = json.nextElement()) {
            if (index == Limits.MESSAGES_PER_BATCH_MAX) {
                throw place.refuse(
                        ErrorCode.TOO_MANY_MESSAGES, "At most " + Limits.MESSAGES_PER_BATCH_MAX + " messages.");
            }
            place.message("messages", index++);
            message();
            place.top("messages");
        }
        if (index == 0) {
            throw place.refuse(ErrorCode.INVALID_MESSAGES_COUNT, "Must contain at least one message.");
        }
    }

    private void message() {
        json.requireKind('{', "an object");
        seen = 0;
        id.set(0, 0);
        sdkId.set(0, 0);
        boolean ownId = false;
        batch.begin();
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(PAYLOAD)) {
                begin(SEEN_PAYLOAD, "payload");
                findPayload();
            } else if (json.textIs(ID)) {
                begin(SEEN_ID, "id");
                ownId = readId(id, false);
            } else if (json.textIs(USER_HEADERS)) {
                begin(SEEN_USER_HEADERS, "user_headers");
                userHeaders();
            } else if (json.textIs(HEADER)) {
                begin(SEEN_HEADER, "header");
                readSdkHeader();
            } else {
                skipExtra();
            }
            place.member("");
        }
        endMessage(ownId ? id : sdkId);
    }

    private void begin(int bit, String member) {
        place.member(member);
        json.refuseTwice((seen & bit) != 0);
        seen |= bit;
    }

    /** User headers are stored before the payload, so the payload is decoded when the message ends. */
    private void findPayload() {
        json.requireKind('"', "a base64 string");
        payloadPosition = json.position();
        json.readString();
        payloadInBody = json.textIsInBody();
        payloadBase = json.textBase();
        payloadEnd = json.textEnd();
    }

    private void endMessage(MessageIds chosen) {
        place.member("payload");
        if ((seen & SEEN_PAYLOAD) == 0) {
            throw place.refuse(ErrorCode.INVALID_COMMAND, "This member is missing.");
        }
        if (payloadInBody) {
            decodePayload(json.body(), payloadBase, payloadEnd);
        } else {
            int after = json.position();
            json.seek(payloadPosition);
            json.readString();
            decodePayload(json.text(), json.textBase(), json.textEnd());
            json.seek(after);
        }
        if (chosen.isZero()) {
            randomIds.next(chosen);
        }
        batch.end(chosen.high(), chosen.low(), originMicros);
    }

    private void decodePayload(byte[] text, int base, int end) {
        if (base == end) {
            throw place.refuse(ErrorCode.EMPTY_MESSAGE_PAYLOAD, "The payload must not be empty.");
        }
        if (Base64Text.decodedLength(text, base, end) > Limits.PAYLOAD_MAX_BYTES) {
            throw place.refuse(
                    ErrorCode.TOO_BIG_MESSAGE_PAYLOAD,
                    "A payload can have at most " + Limits.PAYLOAD_MAX_BYTES + " bytes.");
        }
        if (!Base64Text.decodePayload(text, base, end, batch)) {
            throw place.refuse(ErrorCode.INVALID_FORMAT, Base64Text.problem(text, base, end));
        }
    }

    // --- ids ---

    /** Iggy's Java SDK sends the id inside {@code header}, as a number up to 2^128 − 1. */
    private void readSdkHeader() {
        if (json.peek() != '{') {
            json.skipValue();
            return;
        }
        boolean found = false;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(ID)) {
                place.member("header.id");
                json.refuseTwice(found);
                found = true;
                readId(sdkId, true);
            } else {
                json.skipValue();
            }
            place.member("header");
        }
    }

    /**
     * @return whether there is an id; null counts as absent
     */
    private boolean readId(MessageIds into, boolean wideNumber) {
        byte first = json.peek();
        boolean valid;
        if (first == 'n') {
            json.readNull();
            return false;
        }
        if (first == '"') {
            json.readString();
            valid = into.readText(json.text(), json.textBase(), json.textEnd());
        } else if (first == '-' || (first >= '0' && first <= '9')) {
            json.readNumber();
            valid = json.numberIsInteger()
                    && into.readDecimal(json.text(), json.textBase(), json.textEnd())
                    && (wideNumber || into.high() == 0);
        } else {
            json.skipValue();
            valid = false;
        }
        if (!valid) {
            throw place.refuse(
                    ErrorCode.INVALID_COMMAND,
                    "Must be a number up to 18446744073709551615, or a string with a decimal number up to 2^128 - 1,"
                            + " 32 hex digits or a UUID.");
        }
        return true;
    }

    // --- partitioning ---

    private Partitioning partitioning() {
        json.requireKind('{', "an object");
        byte[] kind = null;
        byte[] value = null;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(KIND)) {
                place.top("partitioning.kind");
                json.refuseTwice(kind != null);
                json.requireKind('"', "a string");
                json.readString();
                kind = Arrays.copyOfRange(json.text(), json.textBase(), json.textEnd());
            } else if (json.textIs(VALUE)) {
                place.top("partitioning.value");
                json.refuseTwice(value != null);
                value = partitioningValue();
            } else {
                skipExtra();
            }
            place.top("partitioning");
        }
        return partitioning(kind, value == null ? new byte[0] : value);
    }

    private byte[] partitioningValue() {
        if (json.peek() == 'n') {
            json.readNull();
            return new byte[0];
        }
        json.requireKind('"', "a base64 string");
        json.readString();
        if (decodedLength() > Limits.MESSAGE_KEY_MAX_BYTES) {
            throw place.refuse(
                    ErrorCode.INVALID_KEY_VALUE_LENGTH, "Can have at most " + Limits.MESSAGE_KEY_MAX_BYTES + " bytes.");
        }
        return decoded(ErrorCode.INVALID_FORMAT);
    }

    private Partitioning partitioning(byte @Nullable [] kind, byte[] value) {
        place.top("partitioning.value");
        if (Arrays.equals(kind, BALANCED)) {
            requireLength(value.length == 0, "Must be empty for balanced.");
            return Partitioning.BALANCED;
        }
        if (Arrays.equals(kind, PARTITION_ID)) {
            requireLength(value.length == Integer.BYTES, "Must be 4 bytes, little-endian, for partition_id.");
            return new Partitioning.PartitionId(Integer.toUnsignedLong(
                    ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getInt()));
        }
        if (Arrays.equals(kind, MESSAGES_KEY)) {
            requireLength(
                    value.length > 0, "Must be 1 to " + Limits.MESSAGE_KEY_MAX_BYTES + " bytes for messages_key.");
            return new Partitioning.MessagesKey(value);
        }
        place.top("partitioning.kind");
        throw place.refuse(ErrorCode.INVALID_COMMAND, "Must be balanced, partition_id or messages_key.");
    }

    private void requireLength(boolean right, String rule) {
        if (!right) {
            throw place.refuse(ErrorCode.INVALID_KEY_VALUE_LENGTH, rule);
        }
    }

    // --- user headers ---

    /** Null, a list of {key, value} in which each part has a kind and base64 bytes, or one base64 string, which is stored as it is. */
    private void userHeaders() {
        switch (json.peek()) {
            case 'n' -> json.readNull();
            case '[' -> {
                headersBytes = 0;
                int index = 0;
                for (boolean more = json.beginArray(); more; more = json.nextElement()) {
                    place.header(index++);
                    userHeader();
                    place.member("user_headers");
                }
            }
            case '"' -> {
                json.readString();
                requireRoomForHeaders(decodedLength());
                byte[] raw = decoded(ErrorCode.INVALID_FORMAT);
                if (raw.length > 0) {
                    batch.rawHeaders(raw, 0, raw.length);
                }
            }
            default -> {
                json.skipValue();
                throw place.refuse(ErrorCode.INVALID_COMMAND, "Must be null, an array or a base64 string.");
            }
        }
    }

    private void requireRoomForHeaders(int lengthBytes) {
        if (lengthBytes > Limits.USER_HEADERS_MAX_BYTES) {
            throw place.refuse(
                    ErrorCode.TOO_BIG_USER_HEADERS,
                    "The user headers of a message can have at most " + Limits.USER_HEADERS_MAX_BYTES + " bytes.");
        }
    }

    private void userHeader() {
        json.requireKind('{', "an object");
        HeaderPart key = null;
        HeaderPart value = null;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(KEY)) {
                place.part("key");
                json.refuseTwice(key != null);
                key = headerPart("key", ErrorCode.INVALID_HEADER_KEY);
            } else if (json.textIs(VALUE)) {
                place.part("value");
                json.refuseTwice(value != null);
                value = headerPart("value", ErrorCode.INVALID_HEADER_VALUE);
            } else {
                skipExtra();
            }
            place.part("");
        }
        store(required(key, "key", ErrorCode.INVALID_HEADER_KEY));
        store(required(value, "value", ErrorCode.INVALID_HEADER_VALUE));
    }

    private void store(HeaderPart part) {
        headersBytes += HeaderKind.PREFIX_BYTES + part.bytes.length;
        requireRoomForHeaders(headersBytes);
        batch.headerPart(part.kind, part.bytes, 0, part.bytes.length);
    }

    private record HeaderPart(HeaderKind kind, byte[] bytes) {}

    private HeaderPart headerPart(String name, ErrorCode refusal) {
        json.requireKind('{', "an object");
        HeaderKind kind = null;
        byte[] bytes = null;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            if (json.textIs(KIND)) {
                place.part(name + ".kind");
                json.refuseTwice(kind != null);
                kind = headerKind(refusal);
            } else if (json.textIs(VALUE)) {
                place.part(name + ".value");
                json.refuseTwice(bytes != null);
                bytes = headerBytes(refusal);
            } else {
                skipExtra();
            }
            place.part(name);
        }
        HeaderKind ofKind = required(kind, name + ".kind", refusal);
        byte[] value = required(bytes, name + ".value", refusal);
        if (!ofKind.takes(value.length)) {
            place.part(name + ".value");
            throw place.refuse(
                    refusal, "A " + ofKind.wireName() + " has " + ofKind.lengthRule() + ", not " + value.length + ".");
        }
        return new HeaderPart(ofKind, value);
    }

    private <T> T required(@Nullable T found, String part, ErrorCode refusal) {
        if (found == null) {
            place.part(part);
            throw place.refuse(refusal, "This member is missing.");
        }
        return found;
    }

    private HeaderKind headerKind(ErrorCode refusal) {
        if (json.peek() == '"') {
            json.readString();
            for (int i = 0; i < HEADER_KINDS.length; i++) {
                if (json.textIs(HEADER_KIND_NAMES[i])) {
                    return HEADER_KINDS[i];
                }
            }
        } else {
            json.skipValue();
        }
        throw place.refuse(
                refusal,
                "Must be raw, string, bool, int8, int16, int32, int64, int128, uint8, uint16, uint32, uint64, uint128,"
                        + " float32 or float64.");
    }

    private byte[] headerBytes(ErrorCode refusal) {
        if (json.peek() != '"') {
            json.skipValue();
            throw place.refuse(refusal, "Must be a base64 string.");
        }
        json.readString();
        int length = decodedLength();
        if (length > Limits.USER_HEADER_PART_MAX_BYTES) {
            throw place.refuse(
                    refusal, "Can have at most " + Limits.USER_HEADER_PART_MAX_BYTES + " bytes, not " + length + ".");
        }
        return decoded(refusal);
    }

    // --- the string that was read last, as base64 ---

    private int decodedLength() {
        return Base64Text.decodedLength(json.text(), json.textBase(), json.textEnd());
    }

    private byte[] decoded(ErrorCode refusal) {
        byte[] bytes = Base64Text.decode(json.text(), json.textBase(), json.textEnd());
        if (bytes == null) {
            throw place.refuse(refusal, Base64Text.problem(json.text(), json.textBase(), json.textEnd()));
        }
        return bytes;
    }
}
