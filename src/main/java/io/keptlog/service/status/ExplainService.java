// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.Replication;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Explains what each kind of failure would do to a topic's messages right now. */
public final class ExplainService {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final Optional<Replication> replication;
    private final DiskProbeCache disk;
    private final Problems problems;
    private final ArchiveService archive;
    private final InstantSource clock;

    /** @param replication empty on a single node */
    public ExplainService(
            Catalog catalog,
            OpenLogs openLogs,
            Optional<Replication> replication,
            DiskProbeCache disk,
            Problems problems,
            ArchiveService archive,
            InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.replication = replication;
        this.disk = disk;
        this.problems = problems;
        this.archive = archive;
        this.clock = clock;
    }

    /** Finds the damage and the faults that are known already. */
    public interface Problems {
        /** One sentence for each. */
        List<String> problemsOf(TopicEntry topic);
    }

    public enum Verdict {
        KEPT,
        /** Nobody has checked the copies since bookies went away, or since the partition got its owner; or the archive cannot be read. */
        UNKNOWN,
        MAY_BE_LOST,
        LOST
    }

    /**
     * One kind of failure.
     *
     * @param atRisk what it could destroy right now
     */
    public record Failure(String failure, Verdict verdict, AtRisk atRisk) {
        private static final Failure PROCESS_CRASH = new Failure("process_crash", Verdict.KEPT, AtRisk.NOTHING);
    }

    /**
     * One partition.
     *
     * @param state open, fenced, damaged, read_only, closed, or unavailable when no broker answers for it
     */
    public record PartitionState(
            int partitionId,
            long endOffset,
            long persistedEndOffset,
            @Nullable Long archivedEndOffset,
            AtRisk atRisk,
            String state) {}

    public record Explanation(
            Durability durability,
            Durability consumerOffsetDurability,
            List<Failure> failures,
            List<PartitionState> partitions,
            List<String> problems,
            Optional<DiskProbeResult> disk,
            @Nullable ArchiveStatus archive) {}

    public Explanation explain(Identifier stream, Identifier topic) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.PLAIN);
        List<PartitionState> partitions = new ArrayList<>();
        AtRisk unsynced = AtRisk.NOTHING;
        AtRisk unarchived = AtRisk.NOTHING;
        ArchiveStatus second = archive.status();
        var stored = new HashMap<PartitionSpec, AtRisk>();
        for (PartitionSpec spec : entry.specs()) {
            PartitionLog log = openLogs.findNow(spec);
            int id = spec.ref().partitionId();
            if (log == null) {
                partitions.add(new PartitionState(id, 0, 0, null, AtRisk.NOTHING, "closed"));
                continue;
            }
            LogStatus status;
            try {
                status = log.status();
            } catch (KeptlogException e) {
                partitions.add(new PartitionState(id, 0, 0, null, AtRisk.NOTHING, stateWithoutStatus(e)));
                continue;
            }
            unsynced = unsynced.plus(status.atRisk());
            unarchived = unarchived.plus(archive.behind(log));
            stored.put(spec, everything(log, status));
            partitions.add(new PartitionState(
                    id,
                    status.endOffset(),
                    status.persistedEnd(),
                    archive.archivedEnd(spec.ref(), spec.incarnation()),
                    status.atRisk(),
                    status.state().name().toLowerCase(Locale.ROOT)));
        }
        AtRisk all = stored.values().stream().reduce(AtRisk.NOTHING, AtRisk::plus);
        Durability durability = entry.options().durability();
        var found = new ArrayList<>(problems.problemsOf(entry));
        List<Failure> failures = replication.isPresent()
                ? withArchive(
                        clusterFailures(replication.get(), entry, stored, all, found::add), second, unarchived, all)
                : singleNodeFailures(
                        ProduceService.leastDurability(entry),
                        unsynced,
                        all,
                        disk.last(),
                        totalLoss("device_loss", second, unarchived, all));
        return new Explanation(
                durability,
                entry.options().consumerOffsetDurability(),
                failures,
                partitions,
                found,
                disk.last(),
                second);
    }

    private AtRisk everything(PartitionLog log, LogStatus status) {
        return status.messages() == 0
                ? AtRisk.NOTHING
                : new AtRisk(status.messages(), status.sizeBytes(), oldestMessageAgeMillis(log, status.firstOffset()));
    }

    /** Returns 0 when the message cannot be read. */
    private long oldestMessageAgeMillis(PartitionLog log, long firstOffset) {
        try (Slice oldest = log.read(firstOffset, 1, 1, Visibility.TOPIC)) {
            RecordReader message = oldest.first();
            return message != null
                    ? Math.max(0, TimeUnit.MICROSECONDS.toMillis(Micros.now(clock) - message.timestampMicros()))
                    : 0;
        } catch (KeptlogException e) {
            return 0;
        }
    }

    private static String stateWithoutStatus(KeptlogException e) {
        return switch (e.code()) {
            case PARTITION_DAMAGED -> "damaged";
            case QUORUM_UNAVAILABLE, NOT_PRIMARY, PARTITION_READ_TIMEOUT -> "unavailable";
            default -> throw e;
        };
    }

    /** On a disk in memory, or in a container's own layer, a power failure destroys the disk's contents. */
    private static List<Failure> singleNodeFailures(
            Durability durability, AtRisk unsynced, AtRisk all, Optional<DiskProbeResult> disk, Failure deviceLoss) {
        boolean isVolatile =
                disk.map(d -> d.verdict() == DiskProbeResult.Verdict.VOLATILE).orElse(false);
        Verdict syncedOnly = durability == Durability.PERSISTED ? Verdict.KEPT : Verdict.MAY_BE_LOST;
        return List.of(
                Failure.PROCESS_CRASH,
                new Failure("power_loss", isVolatile ? Verdict.LOST : syncedOnly, isVolatile ? all : unsynced),
                deviceLoss);
    }

    private static List<Failure> withArchive(
            List<Failure> failures, @Nullable ArchiveStatus archive, AtRisk unarchived, AtRisk all) {
        return archive == null
                ? failures
                : Stream.concat(failures.stream(), Stream.of(totalLoss("cluster_loss", archive, unarchived, all)))
                        .toList();
    }

    /** A failure that leaves nothing but the archive. */
    private static Failure totalLoss(String name, @Nullable ArchiveStatus archive, AtRisk unarchived, AtRisk all) {
        boolean protects = archive != null && archive.protects();
        // An archive that cannot be read may well have earlier commits, and a damaged one has all but a part.
        boolean unknown = archive != null
                && !archive.sameDevice()
                && (archive.state() == ArchiveStatus.State.FAILING || archive.state() == ArchiveStatus.State.RUNNING);
        return new Failure(
                name,
                protects ? Verdict.MAY_BE_LOST : unknown ? Verdict.UNKNOWN : Verdict.LOST,
                protects ? unarchived : all);
    }

    private static List<Failure> clusterFailures(
            Replication replication,
            TopicEntry topic,
            Map<PartitionSpec, AtRisk> stored,
            AtRisk all,
            Consumer<String> problem) {
        List<BookieView> bookies = replication.bookies();
        Set<String> alive =
                bookies.stream().filter(BookieView::alive).map(BookieView::id).collect(Collectors.toSet());
        var copies = new FewestCopies();
        var ofPartitions = new HashMap<PartitionSpec, FewestCopies>();
        for (PartitionSpec partition : topic.storedSpecs()) {
            PartitionReplication found = replication.of(partition.ref(), 0, 0);
            copies.add(found, alive);
            ofPartitions.computeIfAbsent(partition, _ -> new FewestCopies()).add(found, alive);
        }
        copies.away.forEach(bookie -> problem.accept("Bookie " + bookie + " is away, and holds copies of this topic."));
        boolean synced =
                bookies.stream().filter(BookieView::alive).allMatch(b -> b.journalSync() == JournalSync.SYNCED);
        var failures = new ArrayList<Failure>();
        failures.add(Failure.PROCESS_CRASH);
        failures.add(
                new Failure("power_loss", synced ? Verdict.KEPT : Verdict.MAY_BE_LOST, synced ? AtRisk.NOTHING : all));
        for (int lost = 1; lost <= copies.intended; lost++) {
            AtRisk endangered = AtRisk.NOTHING;
            for (var partition : ofPartitions.entrySet()) {
                if (partition.getValue().afterLossOf(lost) != Verdict.KEPT) {
                    endangered = endangered.plus(stored.getOrDefault(partition.getKey(), AtRisk.NOTHING));
                }
            }
            failures.add(new Failure(
                    "loss_of_" + lost + (lost == 1 ? "_bookie" : "_bookies"), copies.afterLossOf(lost), endangered));
        }
        return failures;
    }

    /** How many copies the messages of a topic have: always those of the message that has fewest. */
    private static final class FewestCopies {
        private final Set<String> away = new TreeSet<>();
        /** Qw. */
        private int intended;
        /** Qa: so many bookies have confirmed each message. */
        private int confirmed = Integer.MAX_VALUE;
        /** Those of the confirmed copies that are certainly on bookies that are there. */
        private int available = Integer.MAX_VALUE;
        /** Copies that the last audit could read. */
        private int audited = Integer.MAX_VALUE;
        /** The same, with the copies on bookies that did not answer. */
        private int possible = Integer.MAX_VALUE;

        void add(PartitionReplication partition, Set<String> alive) {
            add(partition.policy(), 0);
            for (LedgerReplication ledger : partition.ledgers()) {
                // A missing ledger has nothing left to lose.
                if (ledger.policy() != null) {
                    if (ledger.entries() > 0) {
                        ledger.ensembles().values().stream()
                                .flatMap(List::stream)
                                .filter(bookie -> !alive.contains(bookie))
                                .forEach(away::add);
                    }
                    add(
                            ledger.policy(),
                            ledger.ensembles().values().stream()
                                    .mapToInt(ensemble -> (int) ensemble.stream()
                                            .filter(bookie -> !alive.contains(bookie))
                                            .count())
                                    .max()
                                    .orElse(0));
                }
            }
            boolean hasMessages = partition.ledgers().stream().anyMatch(ledger -> ledger.entries() > 0);
            if (partition.kept() == null || (hasMessages && partition.kept().lookedAt() == null)) {
                available = 0;
            }
            if (partition.kept() != null) {
                for (DepthRange range : partition.kept().ranges()) {
                    audited = Math.min(audited, range.present());
                    possible = Math.min(possible, range.present() + range.unreachable());
                }
            }
        }

        /** @param missing bookies of an ensemble that are away */
        private void add(QuorumPolicy policy, int missing) {
            intended = intended == 0 ? policy.writeQuorum() : Math.min(intended, policy.writeQuorum());
            confirmed = Math.min(confirmed, policy.ackQuorum());
            available = Math.min(available, policy.ackQuorum() - missing);
        }

        Verdict afterLossOf(int bookies) {
            if (bookies >= Math.min(intended, possible)) {
                return Verdict.LOST;
            }
            if (bookies >= Math.min(confirmed, audited)) {
                return Verdict.MAY_BE_LOST;
            }
            return bookies >= available ? Verdict.UNKNOWN : Verdict.KEPT;
        }
    }
}
