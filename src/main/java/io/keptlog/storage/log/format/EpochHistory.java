// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import java.util.ArrayList;
import java.util.List;

/**
 * The offsets at which the epochs of a log began. A reader that continues after a restart learns from it up to which offset the log still has
 * the messages that the reader has seen. Epochs and base offsets strictly increase.
 */
public record EpochHistory(List<Entry> entries) {
    /** Epochs that a partition remembers, one per server start that wrote to it: 1.6 MB. The oldest are forgotten first. */
    static final int EPOCHS_PER_PARTITION_MAX = 100_000;

    /** An epoch and the first offset written under it. */
    public record Entry(long epoch, long baseOffset) {}

    public static final EpochHistory EMPTY = new EpochHistory(List.of());

    public EpochHistory {
        entries = List.copyOf(entries);
        if (!increases(entries) || entries.size() > EPOCHS_PER_PARTITION_MAX) {
            throw new IllegalArgumentException("epochs and base offsets must increase, with at most "
                    + EPOCHS_PER_PARTITION_MAX + " entries: " + entries);
        }
    }

    static boolean increases(List<Entry> entries) {
        for (int i = 1; i < entries.size(); i++) {
            if (entries.get(i).epoch() <= entries.get(i - 1).epoch()
                    || entries.get(i).baseOffset() <= entries.get(i - 1).baseOffset()) {
                return false;
            }
        }
        return true;
    }

    /** The newest epoch, or 0 when nothing was ever written. */
    public long newest() {
        return entries.isEmpty() ? 0 : entries.getLast().epoch();
    }

    /**
     * Returns the end of the offsets written up to this epoch: the base offset of the next epoch, or the end of the log. A reader that knows
     * this epoch and is beyond that offset has seen messages that a recovery removed.
     */
    public long endOf(long epoch, long logEnd) {
        for (Entry entry : entries) {
            if (entry.epoch() > epoch) {
                return entry.baseOffset();
            }
        }
        return logEnd;
    }

    /** Adds the epoch of a frame, unless it is known. */
    public EpochHistory with(long epoch, long baseOffset) {
        if (!entries.isEmpty() && newest() >= epoch) {
            return this;
        }
        int drop = Math.max(0, entries.size() + 1 - EPOCHS_PER_PARTITION_MAX);
        var more = new ArrayList<>(entries.subList(drop, entries.size()));
        more.add(new Entry(epoch, baseOffset));
        return new EpochHistory(more);
    }

    /** Drops the epochs that began at or after {@code endOffset}. */
    public EpochHistory cutAt(long endOffset) {
        return new EpochHistory(
                entries.stream().filter(e -> e.baseOffset() < endOffset).toList());
    }

    /** Drops the epochs whose messages all lie before {@code firstOffset}. */
    public EpochHistory from(long firstOffset) {
        int keep = 0;
        for (int i = 1; i < entries.size() && entries.get(i).baseOffset() <= firstOffset; i++) {
            keep = i;
        }
        return new EpochHistory(entries.subList(keep, entries.size()));
    }
}
