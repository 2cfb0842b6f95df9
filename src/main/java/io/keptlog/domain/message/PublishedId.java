// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.KeptlogException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.UUID;

/**
 * The header in which each copy of an SNS message keeps the id that Publish has returned. SQS shows no header with this
 * prefix as a message attribute. The name is stored, so it must never change.
 */
public final class PublishedId {
    private static final byte[] NAME = "keptlog-sqs-published-id".getBytes(UTF_8);
    private static final int UUID_CHARS = 36;
    private static final int STORED_BYTES = 2 * RecordLayout.ATTRIBUTE_PREFIX_BYTES + NAME.length + UUID_CHARS;

    private PublishedId() {}

    /** Returns the attributes with the header. If the message's own attributes leave no room, it goes without one. */
    public static EventAttributes added(EventAttributes event, UUID id) {
        var headers = new ArrayList<>(event.headers());
        headers.add(new EventAttributes.Header(NAME, id.toString().getBytes(UTF_8)));
        try {
            return new EventAttributes(
                    event.key(),
                    event.contentType(),
                    headers,
                    event.deliverAtMillis(),
                    event.routing(),
                    event.jobOptions());
        } catch (KeptlogException noRoom) {
            return event;
        }
    }

    public static boolean isIn(RecordReader message, UUID id) {
        return message.attributesLength() >= STORED_BYTES
                && message.attributes().headers().stream()
                        .anyMatch(header -> Arrays.equals(header.name(), NAME)
                                && id.toString().equals(new String(header.value(), UTF_8)));
    }
}
