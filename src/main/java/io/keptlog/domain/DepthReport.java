// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How many copies of a partition's entries exist, according to the bookies.
 *
 * @param entries number of entries that were checked
 * @param ranges oldest first
 * @param next where to continue; null when all entries that are old enough were checked
 */
public record DepthReport(
        long entries, List<DepthRange> ranges, @Nullable EntryPlace next) {
    /** Ranges with missing copies that are remembered for each partition; further ones are only counted. */
    public static final int DEPTH_KEPT_RANGES_MAX = 100;

    public List<DepthRange> notFull() {
        return ranges.stream().filter(r -> r.depth() != DepthRange.Depth.FULL).toList();
    }

    /**
     * The result of a repair.
     *
     * @param written number of copies that were written again
     * @param replicated number of ledger fragments that were copied to another bookie because theirs is lost
     * @param failures descriptions of what could not be repaired
     * @param after the copies of the same entries after the repair
     */
    public record RepairReport(long written, int replicated, List<String> failures, DepthReport after) {}

    /**
     * Messages by the number of copies that were found. An entry without any good copy counts as at least one message.
     *
     * @param messages all that were checked
     * @param belowWriteQuorum those with fewer than Qw copies; this includes the three that follow
     * @param atAckQuorum those with exactly Qa copies
     * @param belowAckQuorum those with fewer than Qa proven copies, because bookies do not answer
     * @param lost those without a good copy although all bookies answered
     */
    public record DepthCounts(long messages, long belowWriteQuorum, long atAckQuorum, long belowAckQuorum, long lost) {
        public static final DepthCounts NONE = new DepthCounts(0, 0, 0, 0, 0);

        public static DepthCounts of(DepthRange range) {
            DepthRange.Depth depth = range.depth();
            long messages = Math.max(range.messages(), range.lastEntry() - range.firstEntry() + 1);
            return switch (depth) {
                case FULL -> full(range.messages());
                case BELOW_WRITE_QUORUM -> new DepthCounts(messages, messages, 0, 0, 0);
                case AT_ACK_QUORUM -> new DepthCounts(messages, messages, messages, 0, 0);
                case BELOW_ACK_QUORUM -> new DepthCounts(messages, messages, 0, messages, 0);
                case LOST -> new DepthCounts(messages, messages, 0, 0, messages);
            };
        }

        public static DepthCounts full(long messages) {
            return new DepthCounts(messages, 0, 0, 0, 0);
        }

        public DepthCounts plus(DepthCounts other) {
            return new DepthCounts(
                    messages + other.messages,
                    belowWriteQuorum + other.belowWriteQuorum,
                    atAckQuorum + other.atAckQuorum,
                    belowAckQuorum + other.belowAckQuorum,
                    lost + other.lost);
        }
    }

    /**
     * What the owner of a partition remembers from its background audit.
     *
     * @param guaranteed whether missing copies are restored in the background
     * @param counts of all messages that were checked
     * @param ranges those with fewer than Qw copies at the last check, see {@link DepthRange#worst}
     * @param failures why the last attempt to restore them failed
     * @param written number of copies that were written again since the partition was opened here
     * @param lookedAt end of the last check; null before the first
     */
    public record KeptDepth(
            boolean guaranteed,
            DepthCounts counts,
            List<DepthRange> ranges,
            List<String> failures,
            long written,
            @Nullable Instant lookedAt) {
        public static final KeptDepth NOTHING = new KeptDepth(false, DepthCounts.NONE, List.of(), List.of(), 0, null);

        public KeptDepth {
            ranges = DepthRange.worst(ranges);
            failures = List.copyOf(failures);
        }
    }

    /** The copy of an entry on one bookie of its write set. */
    public enum CopyState {
        /** The bookie has the entry, and its digest is valid. */
        PRESENT,
        /** The bookie answers that it does not have the entry. */
        ABSENT,
        /** The bookie does not answer, so nothing is known about the copy. */
        UNREACHABLE,
        /** The bookie has the entry, but its digest is invalid, or the bookie cannot read it. */
        CORRUPT
    }

    /** An entry of a ledger; ordered as in the partition. */
    public record EntryPlace(long ledgerId, long entryId) implements Comparable<EntryPlace> {
        public static final EntryPlace FIRST = new EntryPlace(0, 0);

        public EntryPlace {
            if (ledgerId < 0 || entryId < 0) {
                throw new IllegalArgumentException(
                        "ids must not be negative: ledgerId=" + ledgerId + ", entryId=" + entryId);
            }
        }

        @Override
        public int compareTo(EntryPlace other) {
            int byLedger = Long.compare(ledgerId, other.ledgerId);
            return byLedger != 0 ? byLedger : Long.compare(entryId, other.entryId);
        }
    }

    /**
     * The copies of a stream's messages, limited to the partitions that this broker owns, at the last audit.
     *
     * @param unaudited messages that were not checked yet
     */
    public record StreamDepth(int streamId, DepthCounts counts, long unaudited) {
        public StreamDepth plus(StreamDepth other) {
            return new StreamDepth(streamId, counts.plus(other.counts), unaudited + other.unaudited);
        }
    }

    /**
     * Consecutive entries whose copies are in the same state.
     *
     * @param toOffset exclusive; equal to {@code fromOffset} if no copy tells how many messages there are
     * @param lastEntry inclusive
     * @param policy of their ledger
     * @param open whether their ledger still accepts entries
     * @param present number of good copies of each entry
     * @param lacking bookies of the write sets that do not have a good copy of every entry, with the worst state found
     */
    public record DepthRange(
            long fromOffset,
            long toOffset,
            long ledgerId,
            long firstEntry,
            long lastEntry,
            QuorumPolicy policy,
            boolean open,
            int present,
            int absent,
            int unreachable,
            int corrupt,
            Map<String, CopyState> lacking) {
        /** The number of good copies compared with the policy. */
        public enum Depth {
            /** At least Qw. */
            FULL,
            /** More than Qa, fewer than Qw. */
            BELOW_WRITE_QUORUM,
            /** Qa, which is fewer than Qw. */
            AT_ACK_QUORUM,
            /** Fewer than Qa are proven; some bookies did not answer, or copies are missing. */
            BELOW_ACK_QUORUM,
            /** None, although all bookies answered. */
            LOST
        }

        /** The {@link #DEPTH_KEPT_RANGES_MAX} ranges with the fewest copies, oldest first. */
        public static List<DepthRange> worst(List<DepthRange> ranges) {
            return ranges.stream()
                    .sorted(Comparator.comparingInt(DepthRange::present).thenComparingInt(DepthRange::unreachable))
                    .limit(DEPTH_KEPT_RANGES_MAX)
                    .sorted(Comparator.comparingLong(DepthRange::ledgerId).thenComparingLong(DepthRange::firstEntry))
                    .toList();
        }

        public Depth depth() {
            if (present >= policy.writeQuorum()) {
                return Depth.FULL;
            }
            if (present == 0 && unreachable == 0) {
                return Depth.LOST;
            }
            return present > policy.ackQuorum()
                    ? Depth.BELOW_WRITE_QUORUM
                    : present == policy.ackQuorum() ? Depth.AT_ACK_QUORUM : Depth.BELOW_ACK_QUORUM;
        }

        public long messages() {
            return toOffset - fromOffset;
        }

        public DepthRange beginningAt(long offset) {
            return new DepthRange(
                    Math.min(offset, toOffset),
                    toOffset,
                    ledgerId,
                    firstEntry,
                    lastEntry,
                    policy,
                    open,
                    present,
                    absent,
                    unreachable,
                    corrupt,
                    lacking);
        }
    }
}
