// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.Routing;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The headers by which a dead letter tells where it comes from, and why. */
public final class DeadLetterHeaders {
    private static final String TOPIC = "keptlog-origin-topic";

    private static final String GROUP = "keptlog-origin-group";
    private static final String PARTITION = "keptlog-origin-partition";
    private static final String OFFSET = "keptlog-origin-offset";
    private static final String REASON = "keptlog-reason";

    public static final List<String> NAMES = List.of(TOPIC, GROUP, PARTITION, OFFSET, "keptlog-delivery-count", REASON);

    /** More than all of them take together. */
    private static final int ROOM_BYTES = 4 << 10;

    private DeadLetterHeaders() {}

    public record Group(int id, String name) {}

    /**
     * Whether a message at the offset of a job's copy is that copy. After a repair, another message may have its offset.
     *
     * @param group null if a copy that any group has made will do
     */
    public static boolean isCopyOf(
            EventAttributes attributes, PartitionSpec source, @Nullable Group group, long offset) {
        if (attributes.routing() != null) {
            return attributes.routing() instanceof Routing.Origin origin
                    && origin.incarnation() == source.incarnation()
                    && origin.offset() == offset
                    && (group == null || origin.groupId() == group.id());
        }
        // The copies of releases before 0.5.0 have only headers. The topic's name proves nothing, because it can
        // change.
        Origin claimed = origin(attributes);
        return (claimed != null
                        && claimed.partitionId == source.ref().partitionId()
                        && claimed.offset == offset
                        && (group == null || claimed.group.equals(group.name())))
                || mayNotFit(attributes);
    }

    /** Whether a message has so many headers of its own that it may have been copied without these. */
    private static boolean mayNotFit(EventAttributes attributes) {
        return attributes.storedLength() > EventAttributes.MAX_BYTES - ROOM_BYTES;
    }

    /**
     * The attributes of the copy. The headers of an earlier move are replaced.
     *
     * @throws io.keptlog.domain.KeptlogException TOO_BIG_USER_HEADERS
     */
    public static EventAttributes added(
            EventAttributes original, String topic, String group, int partitionId, DeadLetter letter) {
        List<String> values = List.of(
                topic,
                group,
                Integer.toString(partitionId),
                Long.toString(letter.offset()),
                Integer.toString(letter.deliveries()),
                letter.reason());
        var headers = new ArrayList<>(removed(original).headers());
        for (int i = 0; i < NAMES.size(); i++) {
            headers.add(header(NAMES.get(i), values.get(i)));
        }
        return new EventAttributes(original.key(), original.contentType(), headers);
    }

    /** The attributes of a copy without these headers and its routing. */
    public static EventAttributes removed(EventAttributes copy) {
        return new EventAttributes(
                copy.key(),
                copy.contentType(),
                copy.headers().stream()
                        .filter(header -> !NAMES.contains(new String(header.name(), UTF_8)))
                        .toList());
    }

    /** Whether these are the attributes of a dead letter from a topic of this name. */
    public static boolean comeFrom(EventAttributes attributes, String topic) {
        if (attributes.headers().isEmpty()) {
            return false;
        }
        Header origin = header(TOPIC, topic);
        return attributes.headers().stream()
                .anyMatch(
                        one -> Arrays.equals(one.name(), origin.name()) && Arrays.equals(one.value(), origin.value()));
    }

    /** Where a dead letter says that it comes from. Any sender can write these headers; see {@link
     * io.keptlog.domain.message.Routing.Origin}. The numbers are -1 if they are not valid. */
    public record Origin(String topic, String group, long partitionId, long offset) {}

    /** Null if these are not the attributes of a dead letter. */
    public static @Nullable Origin origin(EventAttributes attributes) {
        String topic = value(attributes, TOPIC);
        String group = topic == null ? null : value(attributes, GROUP);
        return topic == null || group == null
                ? null
                : new Origin(topic, group, number(attributes, PARTITION), number(attributes, OFFSET));
    }

    /** Returns whether a message's headers say that it became a dead letter because a worker's lease ran out. */
    public static boolean nameExpiredLease(EventAttributes attributes) {
        return ExpiredLease.REASON.equals(value(attributes, REASON));
    }

    private static long number(EventAttributes attributes, String name) {
        return Quantities.number(Objects.requireNonNullElse(value(attributes, name), ""))
                .orElse(-1L);
    }

    private static @Nullable String value(EventAttributes attributes, String name) {
        return attributes.headers().stream()
                .filter(header -> name.equals(new String(header.name(), UTF_8)))
                .map(header -> new String(header.value(), UTF_8))
                .findFirst()
                .orElse(null);
    }

    private static Header header(String name, String value) {
        return new Header(name.getBytes(UTF_8), value.getBytes(UTF_8));
    }
}
