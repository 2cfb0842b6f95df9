// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.BadCopies;
import io.keptlog.cluster.ledgers.BadCopies.Note;
import io.keptlog.cluster.ledgers.BadCopies.Span;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.PartitionSpec;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Replaces the {@link BadCopies} of one partition, whether or not its stream guarantees the write quorum. It reads only the noted
 * entries, whereas a {@link LedgerAudit} on separate bookies would read their whole ledger. For one thread.
 */
final class NotedCopies {
    private final LedgerClient client;
    private final LossAcceptance losses;
    private final PartitionSpec spec;
    private final PartitionRepair steps;
    private final Consumer<DepthReport> found;
    private final Map<Long, BadCopyRepair> attempts = new HashMap<>();

    /** @param found is told the state of the copies after each step */
    NotedCopies(
            PartitionAudit.Context context, PartitionSpec spec, PartitionRepair steps, Consumer<DepthReport> found) {
        this.client = context.client();
        this.losses = context.losses();
        this.spec = spec;
        this.steps = steps;
        this.found = found;
    }

    /** @param noted the partition's ledgers that have a note */
    void repair(OwnedPartition partition, Set<Long> noted, NavigableMap<Long, Long> entries, Deadline slice) {
        attempts.keySet().retainAll(noted);
        for (long ledgerId : noted) {
            BadCopyRepair attempt = attempts.computeIfAbsent(ledgerId, id -> {
                Note note = client.badCopies().find(id);
                return note == null ? null : new BadCopyRepair(note);
            });
            if (attempt == null || slice.passed()) {
                continue;
            }
            BadCopyRepair.Outcome outcome = attempt.run(
                    entries.getOrDefault(ledgerId, 0L),
                    span -> repair(partition, ledgerId, span, entries),
                    ranges -> losses.notAccepted(spec, ranges),
                    slice);
            if (outcome == BadCopyRepair.Outcome.HEALED) {
                client.badCopies().remove(attempt.note());
                attempts.remove(ledgerId);
            } else if (outcome == BadCopyRepair.Outcome.FAILED) {
                attempts.put(
                        ledgerId,
                        attempt.again(
                                Objects.requireNonNullElse(client.badCopies().find(ledgerId), attempt.note())));
            }
        }
    }

    private DepthReport repair(OwnedPartition partition, long ledgerId, Span span, NavigableMap<Long, Long> entries) {
        DepthReport after = steps.restore(
                steps.lookUp(ledgerId, entries),
                new EntryPlace(ledgerId, span.first()),
                span.last() - span.first() + 1);
        found.accept(after);
        if (after.ranges().stream()
                .anyMatch(range -> range.open() && range.present() > 0 && BadCopyRepair.needsNote(range))) {
            steps.endLedger(partition);
        }
        return after;
    }
}
