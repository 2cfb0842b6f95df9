// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says where a {@link JobIdSearch} continues its scan on the next page.
 *
 * @param beganMicros when the search began. Its periods count back from this time
 * @param sinceMicros the search leaves out the messages that were appended before this time
 * @param original the message that the first page has found by the time in its id, or {@link Position#NONE}
 * @param period which period is being scanned, counted from 0 for the newest
 * @param next the partition in which the scan continues, and the offset below which it has not been read yet
 * @param hasUnsearched whether an earlier page could not read a partition
 */
public record SearchCursor(
        long beganMicros,
        long sinceMicros,
        Position original,
        Scope scope,
        int period,
        Position next,
        boolean hasUnsearched) {
    private static final int BYTES = 4 * Long.BYTES + 4 * Integer.BYTES + 4;

    /** The value of a cursor's last byte. */
    private static final byte VERSION = 1;

    /** An offset that stands for the end of a partition, where its scan begins. */
    private static final long NEWEST = Long.MAX_VALUE;

    public record Position(int topicId, int partitionId, long offset) {
        static final Position FIRST = new Position(0, 0, NEWEST);
        static final Position NONE = new Position(-1, -1, -1);

        private static Position read(ByteBuffer in) {
            return new Position(in.getInt(), in.getInt(), in.getLong());
        }

        private void write(ByteBuffer out) {
            out.putInt(topicId).putInt(partitionId).putLong(offset);
        }
    }

    /**
     * Which topics the scan is reading. A search that has found no original reads all topics as {@code OTHER_TOPICS}.
     */
    public enum Scope {
        DEAD_LETTER_TOPICS,
        DEAD_LETTER_TOPICS_AND_THEN_THE_OTHERS,
        OTHER_TOPICS
    }

    static SearchCursor first(long nowMicros) {
        return new SearchCursor(nowMicros, 0, Position.NONE, Scope.OTHER_TOPICS, 0, Position.FIRST, false);
    }

    /** Begins the search for the copies of a message that is already found. */
    static SearchCursor forCopies(
            long nowMicros, long sinceMicros, int topicId, int partitionId, long offset, boolean everywhere) {
        var cursor = new SearchCursor(
                nowMicros,
                Math.max(0, sinceMicros),
                new Position(topicId, partitionId, offset),
                Scope.DEAD_LETTER_TOPICS,
                0,
                Position.FIRST,
                false);
        return everywhere ? cursor.withOtherTopics() : cursor;
    }

    int originalTopicId() {
        return original.topicId;
    }

    boolean isOriginal(int topicId, int partitionId, long offset) {
        return original.equals(new Position(topicId, partitionId, offset));
    }

    boolean isAmongDeadLetterTopics() {
        return scope != Scope.OTHER_TOPICS;
    }

    /** Returns whether the scan is now reading topics of this kind. */
    boolean covers(boolean isDeadLetterTopic) {
        return isDeadLetterTopic == isAmongDeadLetterTopics();
    }

    /** Returns a cursor whose scan goes on with all other topics when the dead letter topics are done. */
    SearchCursor withOtherTopics() {
        return isAmongDeadLetterTopics() ? with(Scope.DEAD_LETTER_TOPICS_AND_THEN_THE_OTHERS, period, next) : this;
    }

    boolean needsOtherTopics() {
        return scope == Scope.DEAD_LETTER_TOPICS_AND_THEN_THE_OTHERS;
    }

    SearchCursor toOtherTopics() {
        return with(Scope.OTHER_TOPICS, 0, Position.FIRST);
    }

    /**
     * Returns the cursor for scanning a partition in the current period, or null if that partition is already done for
     * this period.
     */
    @Nullable
    SearchCursor inPartition(int topicId, int partitionId) {
        int order = topicId != next.topicId
                ? Integer.compare(topicId, next.topicId)
                : Integer.compare(partitionId, next.partitionId);
        return order < 0 ? null : order == 0 ? this : with(scope, period, new Position(topicId, partitionId, NEWEST));
    }

    long offset() {
        return next.offset;
    }

    SearchCursor withOffset(long offset) {
        return with(scope, period, new Position(next.topicId, next.partitionId, offset));
    }

    SearchCursor nextPartition() {
        return with(scope, period, new Position(next.topicId, next.partitionId + 1, NEWEST));
    }

    SearchCursor nextPeriod() {
        return with(scope, period + 1, Position.FIRST);
    }

    private SearchCursor with(Scope newScope, int newPeriod, Position position) {
        return new SearchCursor(beganMicros, sinceMicros, original, newScope, newPeriod, position, hasUnsearched);
    }

    SearchCursor withUnsearched() {
        return new SearchCursor(beganMicros, sinceMicros, original, scope, period, next, true);
    }

    public String text() {
        ByteBuffer out = ByteBuffer.allocate(BYTES).putLong(beganMicros).putLong(sinceMicros);
        original.write(out);
        next.write(out);
        out.put((byte) List.of(Scope.values()).indexOf(scope))
                .put((byte) period)
                .put((byte) (hasUnsearched ? 1 : 0))
                .put(VERSION);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(out.array());
    }

    /** @throws KeptlogException INVALID_FORMAT */
    public static SearchCursor parse(String text) {
        if (text.matches("[\\w-]{" + Math.ceilDiv(4 * BYTES, 3) + "}")) {
            ByteBuffer in = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
            long beganMicros = in.getLong();
            long sinceMicros = in.getLong();
            Position original = Position.read(in);
            Position next = Position.read(in);
            int scope = Byte.toUnsignedInt(in.get());
            if (beganMicros >= 0 && sinceMicros >= 0 && next.offset >= 0 && scope < Scope.values().length) {
                return new SearchCursor(
                        beganMicros,
                        sinceMicros,
                        original,
                        Scope.values()[scope],
                        Byte.toUnsignedInt(in.get()),
                        next,
                        in.get() != 0);
            }
        }
        throw new KeptlogException(
                ErrorCode.INVALID_FORMAT,
                "'cursor' must be that of the previous page of this search, as it is.",
                "cursor");
    }
}
