// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Receipt;
import io.keptlog.client.SendException;
import io.keptlog.domain.Offsets;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Adds up what became of the events that {@code produce} has sent, by partition. Thread-safe. */
final class EventReceipts {
    private final SortedMap<Integer, Stored> partitions = new TreeMap<>();
    private final boolean showsId;
    private @Nullable UUID lastId;
    private long open;
    private long unknown;
    private @Nullable IOException failure;

    /** Its members are those of the JSON output. */
    record Stored(
            long messages,
            long baseOffset,
            long endOffset,
            int partitionId,
            String durability,
            String storedIn,
            int copies) {
        static Stored of(Receipt one) {
            return new Stored(
                    1,
                    one.offset(),
                    one.offset() + 1,
                    one.partition(),
                    one.durability().name().toLowerCase(Locale.ROOT),
                    one.storedIn(),
                    one.copies());
        }

        /** The library does not know the offsets of a batch that was stored in pieces, and gives -1 for them. */
        Stored plus(Stored next) {
            return new Stored(
                    messages + next.messages,
                    baseOffset < 0 ? next.baseOffset : baseOffset,
                    Math.max(endOffset, next.endOffset),
                    partitionId,
                    next.durability,
                    next.storedIn,
                    Math.min(copies, next.copies));
        }
    }

    EventReceipts(boolean showsId) {
        this.showsId = showsId;
    }

    /** @throws IOException an earlier event has failed */
    void expect(CompletableFuture<Receipt> receipt, Supplier<String> place) throws IOException {
        expectAll(List.of(receipt), place);
    }

    /** @throws IOException one of these events, or an earlier one, has failed */
    synchronized void expectAll(List<CompletableFuture<Receipt>> receipts, Supplier<String> place) throws IOException {
        for (CompletableFuture<Receipt> receipt : receipts) {
            open++;
            var _ = receipt.whenComplete((stored, why) -> ended(stored, why, place));
        }
        throwIfFailed();
    }

    private synchronized void ended(@Nullable Receipt receipt, @Nullable Throwable why, Supplier<String> place) {
        open--;
        if (receipt != null) {
            partitions.merge(receipt.partition(), Stored.of(receipt), Stored::plus);
            lastId = receipt.messageId();
        } else if (why instanceof SendException failed) {
            unknown += failed.outcome() == SendException.Outcome.UNKNOWN ? 1 : 0;
            if (failure == null) {
                String text = place.get() + ": " + failed.getMessage();
                failure = failed.status() > 0 || failed.code().equals("buffer_full")
                        ? new Impossible(text)
                        : new IOException(text);
            }
        } else if (failure == null) {
            failure = new IOException(place.get() + ": " + why, why);
        }
    }

    synchronized void throwIfFailed() throws IOException {
        if (failure != null) {
            throw failure;
        }
    }

    synchronized long stored() {
        return partitions.values().stream().mapToLong(Stored::messages).sum();
    }

    synchronized void warnOfUnknown() {
        if (open + unknown > 0) {
            Output.warn(Output.count(open + unknown, "more message")
                    + " may be stored, but the server has not confirmed that.");
        }
    }

    synchronized Map<String, Object> json() {
        Map<String, Object> summary = new TreeMap<>(Map.of(
                "messages", stored(), "partitions", partitions.values().stream().toList()));
        shownId().ifPresent(id -> summary.put("message_id", id.toString()));
        return summary;
    }

    private Optional<UUID> shownId() {
        return Optional.ofNullable(lastId).filter(id -> showsId && stored() == 1);
    }

    /** A line for each partition. */
    synchronized String text(String topic) {
        return partitions.isEmpty()
                ? "0 messages sent to " + topic
                : partitions.values().stream()
                        .map(one -> Output.count(one.messages(), "message") + " stored in " + topic + " partition "
                                + one.partitionId()
                                + (one.baseOffset() < 0 ? "" : ", " + Offsets.text(one.baseOffset(), one.endOffset()))
                                + ": "
                                + one.durability() + ", in " + one.storedIn().replace('_', ' ') + ", copies: "
                                + one.copies())
                        .collect(Collectors.joining(
                                "\n", "", shownId().map(id -> "\nID: " + id).orElse("")));
    }
}
