// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.archive.format.ArchivedLog.Pack;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.journal.JournalImages;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The full state that a commit restores: every partition, the catalog and the consumer offsets, with the objects that hold the frames.
 *
 * @param mixed the objects with frames of several partitions that some partition still needs, oldest first
 */
public record Manifest(
        Summary summary,
        Map<PartitionRef, ArchivedLog> logs,
        List<DataObject> mixed,
        JournalCopy catalog,
        JournalCopy offsets) {
    public static final Manifest EMPTY = new Manifest(
            new Summary(0, 0, List.of(), List.of()), Map.of(), List.of(), JournalCopy.EMPTY, JournalCopy.EMPTY);

    /**
     * The part of the manifest that every commit stores in full, and not as a change.
     *
     * @param momentMillis Unix time at which the state was taken
     * @param epoch the server's epoch at that time
     * @param incomplete what this state lacks, one sentence for each cause
     */
    public record Summary(long momentMillis, long epoch, List<Hole> holes, List<String> incomplete) {
        public Summary {
            holes = List.copyOf(holes);
            incomplete = List.copyOf(incomplete);
        }
    }

    /**
     * Messages that retention deleted before they were archived.
     *
     * @param toOffset exclusive
     */
    public record Hole(PartitionRef ref, long fromOffset, long toOffset, long foundMillis) {
        public String text() {
            return "Partition " + ref + ": retention deleted " + Offsets.text(fromOffset, toOffset)
                    + " before they were archived.";
        }
    }

    public Manifest {
        logs = Map.copyOf(logs);
        mixed = List.copyOf(mixed);
    }

    /** Returns the partition's archived log, or null if the archive has nothing of this incarnation. */
    public @Nullable ArchivedLog log(PartitionSpec spec) {
        ArchivedLog log = logs.get(spec.ref());
        return log != null && log.incarnation() == spec.incarnation() ? log : null;
    }

    /** Returns the mixed objects that may have frames of these partitions. */
    public static List<DataObject> neededBy(Collection<ArchivedLog> logs, List<DataObject> mixed) {
        RangeSet<Long> commits = TreeRangeSet.create();
        for (ArchivedLog log : logs) {
            if (log.mixed() != null) {
                commits.add(Range.closed(log.mixed().firstCommit(), log.mixed().lastCommit()));
            }
        }
        return mixed.stream()
                .filter(object -> commits.contains(DataObject.commitOf(object.key())))
                .toList();
    }

    public Stream<DataObject> objects() {
        return Stream.concat(
                logs.values().stream().flatMap(log -> log.packs().stream()).map(Pack::object), mixed.stream());
    }

    /** @throws DamagedArchiveException its records cannot be applied */
    public CatalogState catalogState() throws DamagedArchiveException {
        try {
            return JournalImages.catalog(catalog.decompress());
        } catch (IllegalArgumentException | IllegalStateException e) {
            throw new DamagedArchiveException("The archived catalog cannot be read: " + e.getMessage(), e);
        }
    }
}
