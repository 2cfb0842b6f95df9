// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.Body;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import tools.jackson.core.io.JsonStringEncoder;

/** Messages as JSON. The server recognises the repeat of an idempotency key by these exact bytes, so they must never change. */
final class JsonEvents {
    static final String TYPE = "application/vnd.keptlog.events+json";

    private JsonEvents() {}

    /** @throws IOException a record no longer matches its checksum */
    static Body body(List<PendingMessage> batch) throws IOException {
        var out = new ByteArrayOutputStream();
        out.writeBytes("{\"events\":[".getBytes(US_ASCII));
        for (int i = 0; i < batch.size(); i++) {
            if (i > 0) {
                out.write(',');
            }
            PendingMessage one = batch.get(i);
            out.writeBytes(one.isRecord ? of(decoded(one.bytes)) : one.bytes);
        }
        out.writeBytes("]}".getBytes(US_ASCII));
        return Body.of(out.toByteArray());
    }

    private static Message decoded(byte[] record) throws IOException {
        Event event = new RecordDecoder(record).next(new RecordDecoder.Run(0, Instant.EPOCH, 0), 0);
        return event.toMessage().withDeliverAt(event.deliverAt());
    }

    static byte[] of(Message message) {
        var json = new StringBuilder();
        binary(json, message.payload());
        // The payload's object is the event.
        json.setLength(json.length() - 1);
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
