// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.Header;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/** The HTTP headers of one delivery. An event's own headers get a prefix, so that its sender cannot set those that HTTP or the signature use. */
final class WebhookHeaders {
    /** Many servers refuse a request with more than 8 KiB of headers. */
    private static final int OF_EVENT_MAX_BYTES = 6 << 10;

    private static final int LINE_OVERHEAD_BYTES = 4;
    private static final Pattern PLAIN = Pattern.compile("(?! )[\\x20-\\x7e]*(?<! )");
    private static final Pattern NOT_IN_A_NAME = Pattern.compile("[^a-z0-9_.-]");
    private static final Pattern WITHOUT_PREFIX = Pattern.compile("traceparent|tracestate|ce-.+");
    /** What CloudEvents' HTTP binding escapes. The server stores a header as it was sent, so escapes that are there already stay. */
    private static final Pattern TO_ESCAPE = Pattern.compile("[^\\x21-\\x7e]|\"|%(?!\\p{XDigit}{2})");

    private final Map<String, String> headers = new LinkedHashMap<>();
    private int room = OF_EVENT_MAX_BYTES;
    private int leftOut;

    private WebhookHeaders() {}

    static Map<String, String> of(Event event, WebhookSigner signer) {
        var all = new WebhookHeaders();
        all.putOwn(event, signer);
        all.putThoseOf(event);
        return all.headers;
    }

    private void putOwn(Event event, WebhookSigner signer) {
        // Receivers drop an id that they have seen, and a sender may give two messages the same one.
        String id = "msg_" + event.id() + "_" + event.partition() + "_" + event.offset();
        long now = Instant.now().getEpochSecond();
        headers.put("webhook-id", id);
        headers.put("webhook-timestamp", Long.toString(now));
        headers.put("webhook-signature", signer.sign(id, now, event.payload()));
        headers.put("User-Agent", "keptlog-work");
        headers.put("Keptlog-Partition", Integer.toString(event.partition()));
        headers.put("Keptlog-Offset", Long.toString(event.offset()));
        headers.put("Keptlog-Delivery-Count", Integer.toString(event.deliveryCount()));
    }

    private void putThoseOf(Event event) {
        String type = event.contentType();
        if (type != null && PLAIN.matcher(type).matches()) {
            put("Content-Type", type.getBytes(ISO_8859_1));
        }
        byte[] key = event.keyBytes();
        if (key != null) {
            put("Keptlog-Key", key);
        }
        for (Header header : event.headers()) {
            String name = NOT_IN_A_NAME
                    .matcher(header.name().toLowerCase(Locale.ROOT))
                    .replaceAll("_");
            put(
                    WITHOUT_PREFIX.matcher(name).matches() ? name : "Keptlog-Header-" + name,
                    name.startsWith("ce-") ? percentEncoded(header.value()) : header.value());
        }
        if (leftOut > 0) {
            Output.warn(WorkState.name(event) + " is posted without " + leftOut
                    + " of its headers, because they and its key may have " + Output.size(OF_EVENT_MAX_BYTES)
                    + " together.");
        }
    }

    private static byte[] percentEncoded(byte[] value) {
        return TO_ESCAPE
                .matcher(new String(value, ISO_8859_1))
                .replaceAll(one -> "%"
                        + HexFormat.of().withUpperCase().toHexDigits((byte)
                                one.group().charAt(0)))
                .getBytes(ISO_8859_1);
    }

    private void put(String name, byte[] value) {
        String text = new String(value, ISO_8859_1);
        boolean plain = PLAIN.matcher(text).matches();
        String sentName = plain ? name : name + "-Base64";
        String sent = plain ? text : Base64.getEncoder().encodeToString(value);
        int bytes = sentName.length() + sent.length() + LINE_OVERHEAD_BYTES;
        if (bytes > room) {
            leftOut++;
        } else {
            room -= bytes;
            headers.put(sentName, sent);
        }
    }
}
