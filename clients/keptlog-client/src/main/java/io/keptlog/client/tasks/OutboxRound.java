// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;
import static java.util.stream.Collectors.toSet;

import io.keptlog.client.KeptlogException;
import java.lang.System.Logger.Level;
import java.sql.SQLException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends the rows of some transactions once, and deletes those that the server confirms. It follows the seven steps of
 * docs/reference/outbox.md. It takes no locks, because each request is safe to repeat at any time, so a crash at any
 * point only leaves rows for the next round. An object is used once.
 */
final class OutboxRound {
    static final int TRANSACTIONS_MAX = 500;

    private static final int ROWS_MAX = 1_000;

    private final OutboxRelay relay;
    private final OutboxTable.Access table;
    private final RowSender sender;
    private final Pass pass;
    /** The rows of steps 1 and 2, by their id. They change only before the first request. */
    private final Map<String, OutboxRow> known = new HashMap<>();
    /** The related rows of each subject, in the order of {@code seq}. */
    private Map<String, List<OutboxRow>> bySubject = Map.of();
    /** Step 2 has not read the rows after this one. */
    private long relatedUpToSeq = Long.MAX_VALUE;

    private final Set<String> confirmed = ConcurrentHashMap.newKeySet();
    private final Set<String> failed = ConcurrentHashMap.newKeySet();
    /** For each subject, the first row that has failed in step 4 or 5. */
    private final Map<String, Long> heldAfterSeq = new ConcurrentHashMap<>();
    /** The transactions that have met a failure, so that another round would bring nothing. */
    private final Set<String> stuck = ConcurrentHashMap.newKeySet();
    /** The transactions that wait for another row, and those that have that row. */
    private final Set<String> open = ConcurrentHashMap.newKeySet();

    /**
     * What consecutive rounds share.
     *
     * @param awayQueues the queues that have had an outage, whose rows are left out
     */
    record Pass(boolean retriesRefused, Set<String> awayQueues) {
        Pass(boolean retriesRefused) {
            this(retriesRefused, ConcurrentHashMap.newKeySet());
        }
    }

    /**
     * @param seen the transactions that had rows
     * @param again the transactions for the next round, which is empty if that would bring nothing
     * @param deleted fewer than {@code confirmed} if another relay was faster
     */
    record Result(Set<String> seen, Set<String> again, int confirmed, int deleted) {}

    OutboxRound(OutboxRelay relay, OutboxTable.Access table, RowSender sender, Pass pass) {
        this.relay = relay;
        this.table = table;
        this.sender = sender;
        this.pass = pass;
    }

    Result run(Collection<String> transactions) {
        List<OutboxRow> read = table.run(rows -> {
            List<OutboxRow> own = rows.rowsOf(transactions, ROWS_MAX);
            if (!own.isEmpty()) {
                readRelatedAndWithdraw(rows, own);
            }
            return own;
        });
        List<OutboxRow> own = read.stream()
                .map(row -> known.get(row.id()))
                .filter(Objects::nonNull)
                .toList();
        inParallel(
                known.values().stream()
                        .filter(row -> row.is(OutboxRow.WITHDRAWN))
                        .toList(),
                this::sendAhead);
        inParallel(cancellationsAhead(own), this::sendAhead);
        inParallel(
                own.stream()
                        .collect(groupingBy(OutboxRow::tx, LinkedHashMap::new, toList()))
                        .values(),
                this::sendInOrder);
        int deleted = confirmed.isEmpty() ? 0 : table.run(rows -> rows.delete(confirmed));

        Set<String> again = new LinkedHashSet<>(open);
        if (read.size() == ROWS_MAX) {
            again.addAll(transactions);
        }
        again.removeAll(stuck);
        boolean goesOn = !confirmed.isEmpty()
                || own.size() < read.size()
                || transactions.stream().anyMatch(stuck::contains)
                || !transactions.containsAll(again);
        Set<String> seen = read.stream().map(OutboxRow::tx).collect(toSet());
        return new Result(seen, goesOn ? again : Set.of(), confirmed.size(), deleted);
    }

    private void readRelatedAndWithdraw(OutboxTable rows, List<OutboxRow> own) throws SQLException {
        Set<String> subjects =
                own.stream().map(OutboxRow::subject).filter(Objects::nonNull).collect(toSet());
        List<OutboxRow> related =
                rows.related(subjects, own.stream().map(OutboxRow::id).toList());
        if (related.size() == OutboxTable.RELATED_MAX) {
            relatedUpToSeq = related.getLast().seq();
        }
        // A row with a subject is among the related ones, unless another relay has sent it meanwhile.
        own.stream()
                .filter(row -> row.subject() == null || row.seq() > relatedUpToSeq)
                .forEach(row -> known.put(row.id(), row));
        related.forEach(row -> known.put(row.id(), row));
        bySubject = related.stream()
                .filter(row -> row.subject() != null)
                .collect(groupingBy(row -> Objects.requireNonNull(row.subject())));

        Set<String> withdrawn = new HashSet<>();
        Set<String> replacing = new HashSet<>();
        for (OutboxRow row : known.values()) {
            // The newest row comes first, because it usually withdraws all others.
            if (Stream.of(row.id(), row.subject())
                    .anyMatch(subject -> rowsOf(subject).reversed().stream().anyMatch(row::isWithdrawnBy))) {
                withdrawn.add(row.id());
            } else if (row.is(OutboxRow.REPLACE) && subjects.contains(row.subject()) && row.seq() <= relatedUpToSeq) {
                replacing.add(row.id());
            }
        }
        var _ = rows.settle(withdrawn, replacing);
        known.replaceAll((id, row) -> withdrawn.contains(id)
                ? row.withKind(OutboxRow.WITHDRAWN)
                : replacing.contains(id) ? row.withKind(OutboxRow.JOB) : row);
    }

    private List<OutboxRow> rowsOf(@Nullable String subject) {
        return subject == null ? List.of() : bySubject.getOrDefault(subject, List.of());
    }

    /** Returns the cancellations of names that must have their bound before a later row of their name is sent. */
    private List<OutboxRow> cancellationsAhead(List<OutboxRow> own) {
        Map<String, Long> lastSeq = new HashMap<>();
        own.stream().filter(row -> row.subject() != null).forEach(row -> lastSeq.put(row.subject(), row.seq()));
        return known.values().stream()
                .filter(row -> row.cancelsName() && row.seq() < lastSeq.getOrDefault(row.subject(), 0L))
                .filter(row -> !isHeld(row))
                .toList();
    }

    private void sendAhead(OutboxRow row) {
        if (!send(row) && row.subject() != null) {
            heldAfterSeq.merge(row.subject(), row.seq(), Math::min);
        }
    }

    private boolean isHeld(OutboxRow row) {
        return row.subject() != null && row.seq() > heldAfterSeq.getOrDefault(row.subject(), Long.MAX_VALUE);
    }

    private void sendInOrder(List<OutboxRow> transaction) {
        for (OutboxRow row : transaction) {
            if (confirmed.contains(row.id())) {
                continue;
            }
            OutboxRow awaited = awaitedBy(row);
            if (awaited != null && !failed.contains(awaited.id())) {
                open.add(row.tx());
                open.add(awaited.tx());
                return;
            }
            if (row.subject() != null && row.seq() > relatedUpToSeq) {
                open.add(row.tx());
                return;
            }
            if (awaited != null || isHeld(row) || failed.contains(row.id()) || !send(row)) {
                stuck.add(row.tx());
                return;
            }
        }
    }

    /** Returns an unconfirmed row that must reach the server before this one. */
    private @Nullable OutboxRow awaitedBy(OutboxRow row) {
        Stream<OutboxRow> earlier;
        if (row.is(OutboxRow.CANCEL_JOB)) {
            earlier = Stream.ofNullable(known.get(row.subject()));
        } else if (row.is(OutboxRow.JOB) && row.idempotencyKey() != null) {
            earlier = rowsOf(row.subject()).stream().filter(other -> other.seq() < row.seq() && other.error() == null);
        } else {
            return null;
        }
        return earlier.filter(other -> !confirmed.contains(other.id()))
                .min(Comparator.comparingLong(OutboxRow::seq))
                .orElse(null);
    }

    /** Returns whether the row can be deleted. */
    private boolean send(OutboxRow row) {
        boolean rests = row.error() != null && !pass.retriesRefused() && !row.is(OutboxRow.WITHDRAWN);
        boolean isConfirmed = !rests && !pass.awayQueues().contains(row.queuePath()) && attempt(row);
        (isConfirmed ? confirmed : failed).add(row.id());
        return isConfirmed;
    }

    private boolean attempt(OutboxRow row) {
        RowSender.Outcome outcome;
        try {
            outcome = sender.send(row);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
        return switch (outcome) {
            case RowSender.Confirmed(List<JobAddress> jobs) -> {
                relay.stored(row, jobs);
                yield true;
            }
            case RowSender.KeyReused(String error) -> {
                logError("A job of the outbox is dropped, because another has its idempotency key", row, error);
                yield true;
            }
            case RowSender.Outage(String error) -> {
                pass.awayQueues().add(row.queuePath());
                relay.warnOfOutage("Jobs wait in the outbox, because Keptlog does not take them now. " + error);
                yield false;
            }
            // A job that the server refuses cannot run, which is all that a withdrawal is for.
            case RowSender.Refused refused when row.is(OutboxRow.WITHDRAWN) -> true;
            case RowSender.Refused(String error) -> {
                if (isNew(error, row.error()) && table.run(rows -> rows.storeError(row.id(), error)) > 0) {
                    logError("Keptlog refuses a row of the outbox, which is tried again once a minute", row, error);
                }
                yield false;
            }
        };
    }

    /** Compares only the codes, because a reason can have the server's time. */
    private static boolean isNew(String error, @Nullable String stored) {
        return stored == null || !stored.startsWith(error.split(":", 2)[0]);
    }

    private static void logError(String what, OutboxRow row, String error) {
        OutboxRelay.LOG.log(Level.ERROR, what + ": " + row + " error=" + error);
    }

    /** Concurrent sends to a queue share their requests. */
    private static <T> void inParallel(Collection<T> items, Consumer<T> action) {
        if (items.size() <= 1) {
            items.forEach(action);
            return;
        }
        items.stream()
                .gather(Gatherers.mapConcurrent(TRANSACTIONS_MAX, item -> {
                    action.accept(item);
                    return item;
                }))
                .forEach(item -> {});
    }
}
