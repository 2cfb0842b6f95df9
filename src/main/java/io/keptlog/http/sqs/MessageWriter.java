// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.CharMatcher;
import com.google.common.collect.ImmutableMap;
import com.google.common.collect.Maps;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.http.aws.AwsCall;
import io.keptlog.http.aws.XmlWriter;
import io.keptlog.http.groups.ShortReply;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.QueueService.Delivery;
import io.keptlog.service.groups.QueueService.Received;
import io.keptlog.service.sqs.MessageAttribute;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.SqsMessage;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Base64;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.exc.JacksonIOException;

/** Writes the reply to one ReceiveMessage, one message at a time. */
final class MessageWriter {
    private static final String ALL = "All";
    private static final String ENCODING = "keptlog-encoding";
    /** As headers, joined, and as characters of two bytes. */
    private static final int ATTRIBUTE_COPIES = 4;

    private final SqsCall call;
    private final Queue queue;
    private final QueueAdmin admin;
    private final InstantSource clock;
    private final Set<String> systemNames = new HashSet<>();
    private final List<String> attributePatterns;
    private final CharMatcher forbidden;
    private long reservedBytes;

    /** @throws SqsException the request's lists of names are not valid */
    MessageWriter(SqsCall call, Queue queue, QueueAdmin admin, InstantSource clock) {
        this.call = call;
        this.queue = queue;
        this.admin = admin;
        this.clock = clock;
        forbidden = call.aws().form() ? XmlWriter.FORBIDDEN : CharMatcher.none();
        systemNames.addAll(call.parameters().texts("AttributeNames"));
        systemNames.addAll(call.parameters().texts("MessageSystemAttributeNames"));
        attributePatterns = call.parameters().texts("MessageAttributeNames");
    }

    /** Flushes the reply, so that the caller learns of a broken connection. */
    void write(Received received) throws IOException {
        if (call.aws().form()) {
            writeXml(received);
        } else {
            writeJson(received);
        }
        call.response().getOutputStream().flush();
    }

    private void writeXml(Received received) throws IOException {
        XmlWriter xml = XmlWriter.beginResult(
                call.response(), SqsReplies.NAMESPACE, call.action().wireName());
        received.forEach((delivery, message, event) ->
                xml.element("Message", FormNames.inXml(call.action(), members(delivery, message, event))));
        xml.endResult();
    }

    private void writeJson(Received received) throws IOException {
        call.response().setContentType(AwsCall.JSON_TYPE);
        var body = new ShortReply(call.response());
        try {
            // It is closed only after a success, because closing would complete the JSON.
            JsonGenerator json = SqsReplies.JSON.createGenerator(body);
            json.writeStartObject();
            received.forEach((delivery, message, event) -> {
                if (json.streamWriteContext().inObject()) {
                    json.writeArrayPropertyStart("Messages");
                }
                writeValue(json, members(delivery, message, event));
            });
            json.close();
        } catch (JacksonIOException e) {
            throw e.getCause();
        }
        body.finish();
    }

    private static void writeValue(JsonGenerator json, Object value) {
        if (value instanceof Map<?, ?> members) {
            json.writeStartObject();
            members.forEach((name, member) -> writeValue(json.writeName(name.toString()), member));
            json.writeEndObject();
        } else if (value instanceof ReceivedBody body) {
            body.writeTo(json);
        } else {
            json.writeString(value.toString());
        }
    }

    private Map<String, Object> members(Delivery delivery, RecordReader message, EventAttributes event)
            throws IOException {
        reserveFor(message);
        String id = new UUID(message.idHigh(), message.idLow()).toString();
        ReceivedBody body = ReceivedBody.of(
                message.records()
                        .asSlice(message.payloadPosition(), message.payloadLength())
                        .asByteBuffer(),
                forbidden);
        var members = new LinkedHashMap<String, Object>();
        members.put("MessageId", id);
        members.put("ReceiptHandle", delivery.handle());
        members.put("Body", body);
        members.put("MD5OfBody", body.md5Hex());

        MessageMetadata metadata = MessageMetadata.ofEvent(message.userHeadersAsText(), event);
        SortedMap<String, MessageAttribute> attributes = wantedAttributes(metadata);
        if (body.base64()) {
            // Also if nobody has asked for it, because the body cannot be understood without it.
            attributes.put(ENCODING, MessageAttribute.ofText("base64"));
        }
        if (!attributes.isEmpty()) {
            members.put("MD5OfMessageAttributes", MessageAttribute.md5Hex(attributes));
            members.put("MessageAttributes", Maps.transformValues(attributes, MessageWriter::typeAndValue));
        }
        Map<String, String> system =
                systemNames.isEmpty() ? Map.of() : systemAttributes(id, delivery, message, event, metadata);
        if (!system.isEmpty()) {
            members.put("Attributes", system);
        }
        return members;
    }

    /**
     * Charges the largest attributes so far to the {@link ReplyMemory}. Unlike bodies, they are on the heap while a slow
     * client reads them.
     */
    private void reserveFor(RecordReader message) {
        long bytes = (long) ATTRIBUTE_COPIES * message.attributesLength();
        if (bytes > reservedBytes) {
            ReplyMemory.current().hold(bytes);
            reservedBytes = bytes;
        }
    }

    /** A pattern is a name, or the beginning of names with {@code .*} after it. */
    private static boolean matches(String pattern, String name) {
        return pattern.equals(ALL)
                || pattern.equals("*")
                || pattern.equals(name)
                || (pattern.endsWith(".*") && name.regionMatches(0, pattern, 0, pattern.length() - 2));
    }

    /** An event from another API can have any characters in its headers. */
    private SortedMap<String, MessageAttribute> wantedAttributes(MessageMetadata metadata) {
        var wanted = new TreeMap<String, MessageAttribute>();
        metadata.attributes().forEach((name, attribute) -> {
            if (attributePatterns.stream().anyMatch(pattern -> matches(pattern, name))) {
                boolean fits = attribute.isBinary() || forbidden.matchesNoneOf(new String(attribute.value(), UTF_8));
                wanted.put(
                        forbidden.replaceFrom(name, XmlWriter.REPLACEMENT),
                        fits ? attribute : new MessageAttribute(MessageAttribute.BINARY, attribute.value()));
            }
        });
        return wanted;
    }

    private static Map<String, String> typeAndValue(MessageAttribute attribute) {
        return attribute.isBinary()
                ? ImmutableMap.of(
                        "DataType",
                        attribute.type(),
                        "BinaryValue",
                        Base64.getEncoder().encodeToString(attribute.value()))
                : ImmutableMap.of("DataType", attribute.type(), "StringValue", new String(attribute.value(), UTF_8));
    }

    private Map<String, String> systemAttributes(
            String id, Delivery delivery, RecordReader message, EventAttributes event, MessageMetadata metadata) {
        var wanted = new LinkedHashMap<String, String>();
        BiConsumer<String, @Nullable String> add = (name, value) -> {
            if (value != null && (systemNames.contains(ALL) || systemNames.contains(name))) {
                wanted.put(name, value);
            }
        };
        add.accept("SenderId", call.account().id());
        add.accept(
                "SentTimestamp",
                Long.toString(Math.max(
                        delivery.returnedMillis(), TimeUnit.MICROSECONDS.toMillis(message.timestampMicros()))));
        add.accept("ApproximateReceiveCount", Integer.toString(delivery.receiveCount()));
        add.accept("ApproximateFirstReceiveTimestamp", Long.toString(clock.millis()));
        add.accept(SendActions.TRACE_HEADER, metadata.traceHeader());
        add.accept("DeadLetterQueueSourceArn", admin.deadLetterSourceArn(call.account(), queue, delivery, event));
        if (queue.entry().fifo()) {
            add.accept("MessageGroupId", Objects.requireNonNullElse(metadata.groupId(), id));
            add.accept("MessageDeduplicationId", Objects.requireNonNullElse(metadata.deduplicationId(), id));
            add.accept("SequenceNumber", SqsMessage.sequenceNumber(delivery.offset()));
        } else {
            add.accept("MessageGroupId", metadata.groupId());
        }
        return wanted;
    }
}
