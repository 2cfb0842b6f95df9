// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import io.keptlog.domain.DepthReport.KeptDepth;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A cluster as one broker sees it: the brokers, the bookies, and where messages are stored. */
public final class ClusterView {
    private ClusterView() {}

    /** Whether two live bookies have each message of a partition, and its consumer offsets, claims and producers. */
    public enum SecondCopy {
        PRESENT,
        MISSING,
        UNCHECKED
    }

    /**
     * The partitions of one broker, counted by {@link SecondCopy}. Brokers exchange this as JSON, so its names must not change.
     *
     * @param bookies the live ones, for which the counts hold
     * @param unfit the findings of its {@link Fitness}, and why it cannot open some partitions
     */
    public record BrokerCopies(
            String broker,
            Set<String> bookies,
            int present,
            int missing,
            List<String> unfit,
            @Nullable CopyFindings findings) {
        public BrokerCopies(String broker, Set<String> bookies, int present, int missing, List<String> unfit) {
            this(broker, bookies, present, missing, unfit, null);
        }

        public BrokerCopies(String broker, Set<String> bookies, int present, int missing) {
            this(broker, bookies, present, missing, List.of());
        }
    }

    /**
     * What a broker knows of its partitions' copies besides their number. Brokers exchange this as JSON too.
     *
     * @param bad some of the partitions with a copy that is known to be bad
     * @param oldestCheckMillis how long ago the copy was read that has waited longest; null if some were never read
     * @param roomBytes writable bookie → what repairs may still put on it; the maximum if that is not known
     * @param healing null unless the broker is restoring copies
     */
    public record CopyFindings(
            List<PartitionRef> bad,
            @Nullable Long oldestCheckMillis,
            List<Stored> stored,
            Map<String, Long> roomBytes,
            @Nullable Healing healing) {
        /** Each of these bookies has so many bytes of the ledgers that they share. */
        public record Stored(Set<String> bookies, long bytes) {}
    }

    /** An estimate of what repairs in progress still have to copy. */
    public record Healing(long bytesLeft, long secondsLeft) {
        /** Brokers work at the same time. */
        public Healing beside(Healing other) {
            return new Healing(bytesLeft + other.bytesLeft, Math.max(secondsLeft, other.secondsLeft));
        }
    }

    /**
     * A live broker.
     *
     * @param self whether it is the broker that answers the request
     */
    public record BrokerView(String name, String httpAddress, boolean self) {}

    /**
     * A partition and its owner.
     *
     * @param broker the name of the broker; null while no live broker owns the partition
     */
    public record PartitionOwner(
            PartitionRef partition, @Nullable String broker) {}

    /**
     * The broker that answers, for its gauges.
     *
     * @param session whether it certainly still has its session with the metadata store, and so its partitions
     * @param pendingBytes bytes in flight to bookies; at {@code pendingBytesMax}, writes are refused
     * @param partitions of the whole cluster, whoever owns them
     */
    public record BrokerStatus(boolean session, long pendingBytes, long pendingBytesMax, int partitions) {}

    /**
     * A ZooKeeper server as this broker sees it.
     *
     * @param role null if it does not answer, or is outside the quorum
     * @param znodes how many values it holds; 0 if that is not known
     */
    public record ZooKeeperView(String address, @Nullable String role, long znodes) {
        public ZooKeeperView(String address, @Nullable String role) {
            this(address, role, 0);
        }

        public boolean up() {
            return role != null;
        }
    }

    /**
     * A bookie as this broker sees it.
     *
     * @param writable whether it accepts new ledgers
     * @param addMillis mean time that it took to answer this broker's writes during the last seconds; null if there were none
     * @param underReplicatedLedgers ledgers that BookKeeper has marked because copies on this bookie are missing
     * @param decidesFor streams of this broker whose acknowledgements usually wait for this bookie, because it is the Qa-th to answer
     * @param rack null if none is configured
     * @param journalSharesDisk whether the journal is known to be on the same disk as the ledgers, which slows down its fsyncs
     */
    public record BookieView(
            String id,
            boolean writable,
            JournalSync journalSync,
            BookieSignals signals,
            @Nullable Double addMillis,
            long underReplicatedLedgers,
            List<Integer> decidesFor,
            @Nullable String rack,
            boolean journalSharesDisk) {
        /** Whether the bookie syncs its journal before it answers. */
        public enum JournalSync {
            SYNCED,
            NOT_SYNCED,
            UNVERIFIED
        }

        public BookieView {
            decidesFor = List.copyOf(decidesFor);
        }

        /** Whether the bookie is registered. */
        public boolean alive() {
            return signals.status() != BookieSignals.Status.AWAY;
        }

        /**
         * The latest values of a bookie's own metrics. A value that the metrics did not contain is null; if they could not be read, there is only the
         * {@code status}.
         *
         * @param journalSyncMillis time of a journal fsync by quantile, which is written as the bookie does ("0.99")
         * @param underReplicated ledgers with too few copies in the last run of BookKeeper's auditor, if it runs in this bookie
         * @param diskUsed how full the fullest disk for ledgers is, from 0 to 1
         * @param diskFreeBytes free space of all disks for ledgers
         */
        public record BookieSignals(
                Status status,
                Map<String, Double> journalSyncMillis,
                @Nullable Long forceWriteQueue,
                @Nullable Long addsInProgress,
                @Nullable Long underReplicated,
                @Nullable Double diskUsed,
                @Nullable Long diskFreeBytes) {
            public enum Status {
                /** Accepts writes. */
                UP,
                READ_ONLY,
                /** Reports that it is neither. */
                DOWN,
                /** Registered, but its metrics cannot be read. */
                NO_ANSWER,
                /** Not asked yet. */
                UNKNOWN,
                /** Not registered, and not decommissioned either. */
                AWAY
            }

            public BookieSignals {
                journalSyncMillis = Map.copyOf(journalSyncMillis);
            }

            public static BookieSignals of(Status status) {
                return new BookieSignals(status, Map.of(), null, null, null, null, null);
            }
        }
    }

    /**
     * What the loss of a bookie would mean, according to the metadata store.
     *
     * @param alive whether the bookie is registered
     * @param writableOthers number of other bookies that accept new ledgers
     * @param streams those whose partitions could not get new ledgers without it
     * @param ledgers number of ledgers that have entries on it
     * @param lastCopies ledgers with entries that no other live bookie has
     * @param underReplicated number of ledgers that would have entries with fewer than Qw copies on live bookies
     */
    public record DecommissionReport(
            String bookie,
            boolean alive,
            int writableOthers,
            List<StrandedStream> streams,
            long ledgers,
            List<LastCopies> lastCopies,
            long underReplicated) {

        /** A stream whose policy needs more bookies than would be left. */
        public record StrandedStream(int streamId, String name, QuorumPolicy policy) {}

        /**
         * A ledger whose only copies are on this bookie.
         *
         * @param owner what the ledger belongs to, according to its label; empty if it has none
         */
        public record LastCopies(long ledgerId, String owner) {}

        public boolean safe() {
            return streams.isEmpty() && lastCopies.isEmpty();
        }
    }

    /**
     * How far the removal of a bookie has come.
     *
     * @param ledgers those that still name it
     */
    public record Removal(String bookie, State state, long ledgers) {
        /** Replies have these names in lower case. */
        public enum State {
            MOVING,
            /** It can be stopped now. */
            EMPTY,
            REMOVED
        }
    }

    /**
     * On which bookies a partition is stored.
     *
     * @param policy of the next ledger
     * @param ledgers oldest first, each with the policy that it was created with
     * @param entries those that were asked for
     * @param kept the state of the copies as the partition's owner knows it; null if the owner does not answer
     */
    public record PartitionReplication(
            QuorumPolicy policy,
            List<LedgerReplication> ledgers,
            List<EntryReplication> entries,
            @Nullable KeptDepth kept) {

        /** The bookies of one entry: with striping, number {@code entryId mod E} of the ensemble and the Qw − 1 after it. */
        public record EntryReplication(long ledgerId, long entryId, List<String> bookies) {}

        /**
         * One ledger of a partition.
         *
         * @param policy null if BookKeeper does not know the ledger: its entries are lost
         * @param ensembles the bookies by the first entry that they store; more than one ensemble after a bookie was replaced
         */
        public record LedgerReplication(
                long ledgerId,
                @Nullable QuorumPolicy policy,
                long entries,
                boolean open,
                Map<Long, List<String>> ensembles) {
            /** The bookies that an entry was written to; none if the ledger is unknown. */
            public List<String> bookiesOf(long entryId) {
                if (policy == null) {
                    return List.of();
                }
                List<String> ensemble = List.of();
                for (Map.Entry<Long, List<String>> from : ensembles.entrySet()) {
                    if (from.getKey() <= entryId) {
                        ensemble = from.getValue();
                    }
                }
                return policy.writeSet(entryId).stream().map(ensemble::get).toList();
            }
        }
    }

    /** @param age how old the list is, or null if it is current */
    public record KnownBookies(
            List<BookieView> bookies, @Nullable Duration age) {}
}
