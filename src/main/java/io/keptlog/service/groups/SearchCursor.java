// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.ByteBuffer;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * Where a {@link JobIdSearch} goes on with its next page.
 *
 * @param beganMicros when the search began. Its periods count back from this time
 * @param sinceMicros the search leaves out the messages that were appended before this time
 * @param reportedIncarnation the partition of the message that the first page has found by its hint
 * @param reportedOffset the offset of that message, or -1 if there is no such message
 * @param hasSkipped whether an earlier page could not read a partition
 */
public record SearchCursor(
        long beganMicros,
        long sinceMicros,
        long reportedIncarnation,
        long reportedOffset,
        int period,
        int topicId,
        int partitionId,
        long offset,
        boolean hasSkipped) {
    private static final int BYTES = 5 * Long.BYTES + 3 * Integer.BYTES + 1;

    static SearchCursor first(long nowMicros) {
        return forCopies(nowMicros, 0, 0, -1);
    }

    /** Begins the search for the copies of a message that is already found. */
    static SearchCursor forCopies(long nowMicros, long sinceMicros, long incarnation, long offset) {
        return new SearchCursor(nowMicros, Math.max(0, sinceMicros), incarnation, offset, 0, 0, 0, 0, false);
    }

    boolean hasReported(long incarnation, long messageOffset) {
        return incarnation == reportedIncarnation && messageOffset == reportedOffset;
    }

    /** Returns where the search of this period begins in a partition, or null if it has passed that partition. */
    @Nullable
    SearchCursor in(int topic, int partition) {
        int order = topic != topicId ? Integer.compare(topic, topicId) : Integer.compare(partition, partitionId);
        return order < 0 ? null : order == 0 ? this : to(period, topic, partition, 0);
    }

    SearchCursor at(long nextOffset) {
        return to(period, topicId, partitionId, nextOffset);
    }

    SearchCursor nextPartition() {
        return to(period, topicId, partitionId + 1, 0);
    }

    SearchCursor nextPeriod() {
        return to(period + 1, 0, 0, 0);
    }

    private SearchCursor to(int newPeriod, int topic, int partition, long nextOffset) {
        return new SearchCursor(
                beganMicros,
                sinceMicros,
                reportedIncarnation,
                reportedOffset,
                newPeriod,
                topic,
                partition,
                nextOffset,
                hasSkipped);
    }

    SearchCursor skipping() {
        return new SearchCursor(
                beganMicros,
                sinceMicros,
                reportedIncarnation,
                reportedOffset,
                period,
                topicId,
                partitionId,
                offset,
                true);
    }

    public String text() {
        return Base64.getUrlEncoder()
                .withoutPadding()
                .encodeToString(ByteBuffer.allocate(BYTES)
                        .putLong(beganMicros)
                        .putLong(sinceMicros)
                        .putLong(reportedIncarnation)
                        .putLong(reportedOffset)
                        .putInt(period)
                        .putInt(topicId)
                        .putInt(partitionId)
                        .putLong(offset)
                        .put((byte) (hasSkipped ? 1 : 0))
                        .array());
    }

    /** @throws KeptlogException INVALID_FORMAT */
    public static SearchCursor parse(String text) {
        if (text.matches("[\\w-]{" + Math.ceilDiv(4 * BYTES, 3) + "}")) {
            ByteBuffer in = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
            var cursor = new SearchCursor(
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    in.getInt(),
                    in.getInt(),
                    in.getInt(),
                    in.getLong(),
                    in.get() != 0);
            if (cursor.beganMicros >= 0 && cursor.sinceMicros >= 0 && cursor.period >= 0 && cursor.offset >= 0) {
                return cursor;
            }
        }
        throw new KeptlogException(
                ErrorCode.INVALID_FORMAT,
                "'cursor' must be that of the previous page of this search, as it is.",
                "cursor");
    }
}
