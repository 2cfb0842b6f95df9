// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Strings;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.DeliveryTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/**
 * A message that a queue can take.
 *
 * @param delaySeconds the message's own; null if it has none
 * @param event the stored form of the metadata
 */
public record SqsMessage(
        byte[] body,
        MessageMetadata metadata,
        EventAttributes event,
        @Nullable Integer delaySeconds) {
    private static final int ATTRIBUTES_MAX = 10;
    private static final Pattern ID = Pattern.compile("\\p{Graph}{1,128}");

    /**
     * Checks a message, and adds what follows from the queue's attributes. The queue's limit on its size is checked by {@link #requireFits}.
     *
     * @throws SqsException INVALID_MESSAGE_CONTENTS, INVALID_PARAMETER_VALUE, MISSING_PARAMETER
     */
    public static SqsMessage of(Queue queue, String body, MessageMetadata sent, @Nullable Integer delaySeconds) {
        if (!isXmlText(body)) {
            throw new SqsException(
                    SqsError.INVALID_MESSAGE_CONTENTS,
                    "The body has a character that XML does not allow, such as a control character. Encode it, for example in base64.");
        }
        if (sent.attributes().size() > ATTRIBUTES_MAX) {
            throw SqsException.invalid("A message can have at most " + ATTRIBUTES_MAX + " attributes.");
        }
        requireId("MessageGroupId", sent.groupId());
        requireId("MessageDeduplicationId", sent.deduplicationId());
        byte[] bytes = body.getBytes(UTF_8);
        if (!queue.entry().fifo()) {
            if (sent.deduplicationId() != null) {
                throw SqsException.invalid("MessageDeduplicationId is only for FIFO queues.");
            }
            return new SqsMessage(bytes, sent, sent.toEvent(), delaySeconds);
        }
        if (delaySeconds != null && delaySeconds != 0) {
            throw SqsException.invalid(
                    "A message for a FIFO queue cannot have DelaySeconds; set the queue's attribute instead.");
        }
        requireFifoIds(queue, sent.groupId(), sent.deduplicationId());
        var metadata = sent.deduplicationId() != null
                ? sent
                : new MessageMetadata(
                        sent.attributes(), sent.groupId(), DigestUtils.sha256Hex(bytes), sent.traceHeader());
        return new SqsMessage(bytes, metadata, metadata.toEvent(), null);
    }

    /**
     * The stored form of the metadata, with the time of delivery. The queue's delay is stored too, so that readers see it, unless it would bind other groups.
     */
    public EventAttributes eventAt(Instant now, Queue queue) {
        int ofQueue = Integer.parseInt(QueueAttribute.DELAY_SECONDS.stored(queue));
        int seconds = Objects.requireNonNullElse(delaySeconds, ofQueue);
        if (seconds == 0) {
            return ofQueue == 0 ? event : event.withDeliverAt(now.toEpochMilli());
        }
        return delaySeconds == null && queue.topic().groups().size() > 1
                ? event
                : event.withDeliverAt(new DeliveryTime.After(Duration.ofSeconds(seconds)).millis(now));
    }

    /** @throws SqsException MISSING_PARAMETER, INVALID_PARAMETER_VALUE */
    public static void requireFifoIds(Queue queue, @Nullable String groupId, @Nullable String deduplicationId) {
        if (groupId == null) {
            throw SqsException.missing("MessageGroupId");
        }
        if (deduplicationId == null
                && !Boolean.parseBoolean(QueueAttribute.CONTENT_BASED_DEDUPLICATION.stored(queue))) {
            throw SqsException.invalid(
                    "The message needs a MessageDeduplicationId, because the queue does not have ContentBasedDeduplication.");
        }
    }

    public static void requireId(String parameter, @Nullable String id) {
        if (id != null && !ID.matcher(id).matches()) {
            throw SqsException.invalid(parameter + " must have 1 to 128 ASCII letters, digits and punctuation marks.");
        }
    }

    /** @throws SqsException INVALID_PARAMETER_VALUE */
    public void requireFits(Queue queue) {
        String maxBytes = QueueAttribute.MAXIMUM_MESSAGE_SIZE.stored(queue);
        if (sizeBytes() > Integer.parseInt(maxBytes)) {
            throw SqsException.invalid("The message has " + sizeBytes()
                    + " bytes with its attributes, and the queue allows " + maxBytes + ".");
        }
    }

    /** As SQS counts it: the body, and the name, type and value of each attribute. */
    public long sizeBytes() {
        return body.length + metadata.attributesBytes();
    }

    /** Twenty digits as at AWS, so that it also sorts as text. */
    public static String sequenceNumber(long number) {
        return "1" + Strings.padStart(Long.toString(number), 19, '0');
    }

    public static boolean isXmlText(String text) {
        for (int i = 0; i < text.length(); ) {
            int c = text.codePointAt(i);
            boolean allowed = c < ' '
                    ? c == '\t' || c == '\n' || c == '\r'
                    : c < 0xD800 || (c >= 0xE000 && c != 0xFFFE && c != 0xFFFF);
            if (!allowed) {
                return false;
            }
            i += Character.charCount(c);
        }
        return true;
    }
}
