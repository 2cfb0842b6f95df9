// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.Body;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import tools.jackson.core.io.JsonStringEncoder;

/** Messages as JSON. The server recognises the repeat of an idempotency key by these exact bytes, so they must never change. */
final class JsonEvents {
    static final String TYPE = "application/vnd.keptlog.events+json";

    private static final byte[] BODY_START = "{\"events\":[".getBytes(US_ASCII);
    private static final byte[] BODY_END = "]}".getBytes(US_ASCII);
    private static final byte[] EVENT_START = "{\"base64\":\"".getBytes(US_ASCII);

    private JsonEvents() {}

    /** @throws IOException a record no longer matches its checksum */
    static Body body(List<PendingMessage> batch) throws IOException {
        List<byte[]> events = new ArrayList<>(batch.size());
        for (PendingMessage pending : batch) {
            events.add(of(pending));
        }
        return joined(events);
    }

    static Body bodyOf(List<Message> messages) {
        return joined(messages.stream().map(JsonEvents::of).toList());
    }

    private static Body joined(List<byte[]> events) {
        var out = new ByteArrayOutputStream();
        out.writeBytes(BODY_START);
        for (int i = 0; i < events.size(); i++) {
            if (i > 0) {
                out.write(',');
            }
            out.writeBytes(events.get(i));
        }
        out.writeBytes(BODY_END);
        return Body.of(out.toByteArray());
    }

    /** The checksums that the server would compute of a JSON body with only this message. With them, a repeat is recognised in either form. */
    static long fingerprint(byte[] payload, byte[] tail) {
        var high = new CRC32C();
        var low = new CRC32();
        for (byte[] piece : List.of(BODY_START, EVENT_START, Base64.getEncoder().encode(payload), tail, BODY_END)) {
            high.update(piece);
            low.update(piece);
        }
        return high.getValue() << Integer.SIZE | low.getValue();
    }

    private static byte[] of(PendingMessage pending) throws IOException {
        if (!pending.isRecord) {
            return pending.bytes;
        }
        Event event = new RecordDecoder(pending.bytes).next(new RecordDecoder.Run(0, Instant.EPOCH, 0), 0);
        return pending.jsonTail != null
                ? event(event.payload(), pending.jsonTail)
                : of(event.toMessage().withDeliverAt(event.deliverAt()));
    }

    static byte[] of(Message message) {
        return event(message.payload(), tail(message));
    }

    private static byte[] event(byte[] payload, byte[] tail) {
        byte[] base64 = Base64.getEncoder().encode(payload);
        return ByteBuffer.allocate(EVENT_START.length + base64.length + tail.length)
                .put(EVENT_START)
                .put(base64)
                .put(tail)
                .array();
    }

    /** The rest of an event after the base64 of its payload. */
    static byte[] tail(Message message) {
        var json = new StringBuilder("\"");
        byte[] key = message.keyBytes();
        if (key != null) {
            binary(json.append(",\"key\":"), key);
        }
        if (message.contentType() != null) {
            text(json.append(",\"content_type\":"), message.contentType());
        }
        if (message.id() != null) {
            text(json.append(",\"id\":"), message.id());
        }
        if (message.deliverAt() != null) {
            text(json.append(",\"deliver_at\":"), message.deliverAt().toString());
        }
        JobOptions job = message.jobOptions();
        if (job.expires() != null) {
            text(json.append(",\"expires\":"), job.expires().plusNanos(999_999).toMillis() + "ms");
        }
        if (job.name() != null) {
            text(json.append(job.replaces() ? ",\"replace\":" : ",\"unique\":"), job.name());
        }
        // Unlike "headers", this form can repeat a name.
        String before = ",\"other_headers\":[";
        for (Header header : message.headers()) {
            text(json.append(before).append("{\"name\":"), header.name());
            binary(json.append(",\"value\":"), header.value());
            json.append('}');
            before = ",";
        }
        return json.append(message.headers().isEmpty() ? "}" : "]}").toString().getBytes(UTF_8);
    }

    private static void text(StringBuilder json, String text) {
        JsonStringEncoder.getInstance().quoteAsString(text, json.append('"'));
        json.append('"');
    }

    private static void binary(StringBuilder json, byte[] bytes) {
        json.append("{\"base64\":\"")
                .append(Base64.getEncoder().encodeToString(bytes))
                .append("\"}");
    }
}
