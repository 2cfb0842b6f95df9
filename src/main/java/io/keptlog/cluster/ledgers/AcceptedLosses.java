// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.json.JsonMapper;

/**
 * The entries without a good copy that an operator has given up, in one value for each partition. A reader looks here
 * only after a read has failed, and a writer when it repeats an idempotency key. So nobody has to tell the owner, and a
 * good copy that turns up is still served by the next one. Thread-safe.
 */
public final class AcceptedLosses {
    private static final String PARENT = ClusterMetadata.ROOT + "/accepted-losses";
    /** A run has less than 100 bytes, and a value at most a million. */
    private static final int RUNS_MAX = 5_000;

    private final ClusterMetadata metadata;

    AcceptedLosses(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    /** Stored as JSON, so the names of the components must not change. */
    public record Run(long ledgerId, long firstEntry, long lastEntry) {
        boolean includes(long ledger, long entryId) {
            return overlaps(ledger, entryId, entryId);
        }

        boolean overlaps(long ledger, long first, long last) {
            return ledgerId == ledger && firstEntry <= last && first <= lastEntry;
        }
    }

    private static String path(PartitionSpec spec) {
        return PARENT + "/" + PartitionStorage.name(spec);
    }

    public List<Run> of(PartitionSpec spec) {
        return at(path(spec));
    }

    /** For callers that do not know the partition. Reads the value of each partition that has accepted a loss. */
    List<Run> inLedger(long ledgerId) {
        return metadata.children(PARENT).stream()
                .flatMap(name -> at(PARENT + "/" + name).stream())
                .filter(run -> run.ledgerId() == ledgerId)
                .toList();
    }

    /** The newest entry up to this one that is not given up; −1 if there is none. Costs as much as {@link #inLedger}. */
    long lastKept(long ledgerId, long entryId) {
        long kept = entryId;
        for (Run run : inLedger(ledgerId).stream()
                .sorted(Comparator.comparingLong(Run::lastEntry).reversed())
                .toList()) {
            if (run.includes(ledgerId, kept)) {
                kept = run.firstEntry() - 1;
            }
        }
        return kept;
    }

    private List<Run> at(String path) {
        ClusterMetadata.Value stored = metadata.getLatest(path);
        return stored == null ? List.of() : parse(stored.bytes());
    }

    /**
     * Report the loss first.
     *
     * @param oldestLedger of the partition; runs in deleted ledgers are dropped
     * @throws KeptlogException NO_SPACE, QUORUM_UNAVAILABLE; SYNC_FAILED: they may be stored
     */
    public void add(PartitionSpec spec, Collection<Run> runs, long oldestLedger) {
        metadata.create(path(spec), JsonMapper.shared().writeValueAsBytes(List.of()));
        metadata.update(path(spec), stored -> {
            List<Run> all = Stream.concat(parse(stored).stream(), runs.stream())
                    .filter(run -> run.ledgerId() >= oldestLedger)
                    .distinct()
                    .toList();
            if (all.size() > RUNS_MAX) {
                throw new KeptlogException(
                        ErrorCode.NO_SPACE,
                        "A partition can have at most " + RUNS_MAX + " gaps of accepted loss. Purge the topic, or"
                                + " restore the archive.");
            }
            return JsonMapper.shared().writeValueAsBytes(all);
        });
    }

    void delete(PartitionSpec spec) {
        metadata.delete(path(spec));
    }

    private static List<Run> parse(byte[] stored) {
        return JsonMapper.shared().readValue(stored, new TypeReference<List<Run>>() {});
    }
}
