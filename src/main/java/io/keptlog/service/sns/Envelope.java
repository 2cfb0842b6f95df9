// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Suppliers;
import com.google.common.primitives.Bytes;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Base64;
import java.util.Locale;
import java.util.function.Supplier;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * The JSON document that wraps an SNS message when it is delivered to a queue, unless the subscription uses raw
 * delivery. Thread-safe.
 */
final class Envelope {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern(
                    "uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
            .withZone(ZoneOffset.UTC);
    private static final String END = "\"}";

    /**
     * The part of the JSON that all copies share, which is built once. Only the subscription's id differs between the
     * copies, and it comes last.
     */
    private final Supplier<byte[]> beginning;

    Envelope(Publication publication, SnsMessage message, Publication.Published published, Instant now) {
        beginning = Suppliers.memoize(() -> beginning(publication, message, published, now));
    }

    byte[] to(Subscription subscription) {
        return Bytes.concat(beginning.get(), (subscription.id() + END).getBytes(UTF_8));
    }

    private static byte[] beginning(
            Publication publication, SnsMessage message, Publication.Published published, Instant now) {
        ObjectNode json = JsonMapper.shared()
                .createObjectNode()
                .put("Type", "Notification")
                .put("MessageId", published.id().toString());
        if (published.sequenceNumber() != null) {
            json.put("SequenceNumber", published.sequenceNumber());
        }
        json.put("TopicArn", publication.topicArn());
        if (message.subject() != null) {
            json.put("Subject", message.subject());
        }
        json.put("Message", message.body()).put("Timestamp", TIME.format(now));
        if (published.sequenceNumber() == null) {
            // Strict parsers need these members, which AWS leaves out only for a FIFO topic. Nothing is signed, and the
            // SDK for .NET refuses a URL that is neither empty nor of AWS.
            json.put("SignatureVersion", "1").put("Signature", "").put("SigningCertURL", "");
        }
        message.metadata()
                .attributes()
                .forEach((name, attribute) -> json.withObjectProperty("MessageAttributes")
                        .putObject(name)
                        .put("Type", attribute.type())
                        .put(
                                "Value",
                                attribute.isBinary()
                                        ? Base64.getEncoder().encodeToString(attribute.value())
                                        : new String(attribute.value(), UTF_8)));
        json.put(
                "UnsubscribeURL",
                publication.serverUrl() + "/?Action=Unsubscribe&SubscriptionArn=" + publication.topicArn() + ":");
        // Escape U+FFFE and U+FFFF. JSON allows them, but the XML in which a worker may receive the envelope does not.
        String text = JsonMapper.shared()
                .writeValueAsString(json)
                .replace("\uFFFE", "\\uFFFE")
                .replace("\uFFFF", "\\uFFFF");
        return text.substring(0, text.length() - END.length()).getBytes(UTF_8);
    }
}
