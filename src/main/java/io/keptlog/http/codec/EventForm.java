// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.message.EventAttributes;
import org.jspecify.annotations.Nullable;

/**
 * What a request says about the events in its body.
 *
 * @param shared what each event gets: the request's key, content type and headers
 * @param keyFrom where each event has its key
 * @param idFrom where each event has the id by which a repeat is recognised
 * @param messageId the id of a single event, as the client wrote it
 * @param atomic whether the request has an idempotency key, so that lines and arrays too are read as a whole before any is stored
 * @param isForInbox whether the sender is a webhook, which cannot mend its payload. An event is then stored although
 *     {@code keyFrom} finds no key in it, and a broken line of JSON is stored as text
 * @param tasksTakeObjects whether an event that names a task is refused unless it is a JSON object
 */
public record EventForm(
        Split split,
        EventAttributes shared,
        @Nullable KeyPointer keyFrom,
        @Nullable KeyPointer idFrom,
        @Nullable String messageId,
        boolean atomic,
        boolean isForInbox,
        boolean tasksTakeObjects) {
    public enum Split {
        NONE,
        LINES,
        /** Like lines, but a quoted cell may have line breaks. */
        CSV,
        ARRAY,
        /** The {@code events} of an object as a read returns it. */
        EVENTS,
        /** The {@link BinaryForm}. */
        RECORDS;

        public boolean isByLines() {
            return this == LINES || this == CSV;
        }

        /** The way that a content type asks for. */
        public static Split of(@Nullable String contentType) {
            String type = ContentTypes.essence(contentType);
            return switch (type) {
                case ContentTypes.CLOUDEVENTS_BATCH -> ARRAY;
                case "application/vnd.keptlog.events+json" -> EVENTS;
                case BinaryForm.TYPE -> RECORDS;
                default -> ContentTypes.isNdjson(type) ? LINES : NONE;
            };
        }
    }

    /** Whether the body may be endless. */
    public boolean isStreamed() {
        return (split.isByLines() || split == Split.ARRAY) && !atomic;
    }

    /** Whether each event must be read as JSON. */
    boolean hasPointer() {
        return keyFrom != null || idFrom != null;
    }
}
