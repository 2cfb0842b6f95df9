// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.io.JsonStringEncoder;

/** A message from {@link Producer#send} to its receipt. The sending thread encodes it, so that encoding overlaps with requests. */
final class Pending {
    /** About what the objects of a message take besides its bytes. */
    private static final int OVERHEAD_BYTES = 160;

    private static final byte[] EVENT_START = "{\"base64\":\"".getBytes(US_ASCII);
    private static final byte[] PLAIN_EVENT_END = "\"}".getBytes(US_ASCII);

    final CompletableFuture<Receipt> future = new CompletableFuture<>();
    final long deadlineNanos;
    final @Nullable String idempotencyKey;
    final boolean namesPartition;
    private final byte[] base64;
    private final byte[] end;

    Pending(Message message, long deadlineNanos) {
        this.deadlineNanos = deadlineNanos;
        this.idempotencyKey = message.idempotencyKey();
        this.namesPartition = message.partition().isPresent();
        this.base64 = Base64.getEncoder().encode(message.payload());
        boolean plain = message.keyBytes() == null
                && message.contentType() == null
                && message.id() == null
                && message.deliverAt() == null
                && message.headers().isEmpty();
        this.end = plain ? PLAIN_EVENT_END : attributes(message);
    }

    private static byte[] attributes(Message message) {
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

    /** Its part of a request's body, with a comma. */
    int bodyBytes() {
        return EVENT_START.length + base64.length + end.length + 1;
    }

    int bufferBytes() {
        return bodyBytes() + OVERHEAD_BYTES;
    }

    /** Adds the pieces of its JSON. */
    void addTo(List<byte[]> body) {
        body.add(EVENT_START);
        body.add(base64);
        body.add(end);
    }
}
