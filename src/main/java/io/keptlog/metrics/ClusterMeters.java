// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BrokerStatus;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gauges of a cluster: this broker, the copies of each stream's messages, and the bookies. What bookies report themselves also appears under BookKeeper's
 * names. Gauges of streams and bookies have the values that were passed last. Only one thread may call the methods that pass them.
 */
public final class ClusterMeters {
    private static final double MILLIS_PER_SECOND = 1000;
    private static final String AS_THE_BOOKIE = "As the bookie names it";

    private final MeterRegistry registry;
    private final Map<String, MultiGauge> gauges = new HashMap<>();
    private volatile double underReplicated = Double.NaN;

    /** @param broker is called when the metrics are scraped, and must return at once */
    public ClusterMeters(MeterRegistry registry, Supplier<BrokerStatus> broker) {
        this.registry = registry;
        Gauge.builder("keptlog.cluster.session", () -> broker.get().session() ? 1 : 0)
                .description("Whether this broker has a session with the metadata store")
                .register(registry);
        Gauge.builder("keptlog.cluster.partitions", () -> broker.get().partitions())
                .description("Partitions of the whole cluster")
                .register(registry);
        Gauge.builder("keptlog.cluster.pending", () -> broker.get().pendingBytes())
                .baseUnit("bytes")
                .description("Bytes in flight from this broker to bookies")
                .register(registry);
        Gauge.builder("keptlog.cluster.pending.limit", () -> broker.get().pendingBytesMax())
                .baseUnit("bytes")
                .description("Bytes in flight at which this broker refuses writes")
                .register(registry);
        Gauge.builder("keptlog.under.replicated.ledgers", () -> underReplicated)
                .description("Copies of ledgers that BookKeeper has marked as missing, on all bookies")
                .register(registry);
        Gauge.builder("auditor_NUM_UNDER_REPLICATED_LEDGERS", () -> underReplicated)
                .description("The same under BookKeeper's name")
                .register(registry);
    }

    private void show(String name, @Nullable String unit, String description, Stream<Row<?>> rows) {
        gauges.computeIfAbsent(name, n -> MultiGauge.builder(n)
                        .baseUnit(unit)
                        .description(description)
                        .register(registry))
                .register(rows.toList(), true);
    }

    /** Sets the gauges of the {@link AtRiskGauges#AT_RISK_GAUGES_MAX} streams in the worst state, for the partitions that this broker owns. */
    public void showStreams(Collection<StreamDepth> streams) {
        List<StreamDepth> shown = streams.stream()
                .sorted(Comparator.comparing(
                                StreamDepth::counts,
                                Comparator.comparingLong(DepthCounts::lost)
                                        .thenComparingLong(DepthCounts::belowAckQuorum)
                                        .thenComparingLong(DepthCounts::belowWriteQuorum)
                                        .reversed())
                        .thenComparingInt(StreamDepth::streamId))
                .limit(AtRiskGauges.AT_RISK_GAUGES_MAX)
                .toList();
        stream(shown, "below.write.quorum", "Messages with fewer than Qw copies", DepthCounts::belowWriteQuorum);
        stream(shown, "at.ack.quorum", "Messages with Qa copies if this is fewer than Qw", DepthCounts::atAckQuorum);
        stream(shown, "below.ack.quorum", "Messages with fewer than Qa proven copies", DepthCounts::belowAckQuorum);
        stream(shown, "lost", "Messages of which no bookie has a good copy", DepthCounts::lost);
        show(
                "keptlog.stream.unaudited.messages",
                null,
                "Messages whose copies were not checked yet",
                shown.stream().map(s -> Row.of(tag(s.streamId()), s.unaudited())));
    }

    /** Sets the gauge {@code keptlog.stream.STATE.messages}. */
    private void stream(
            List<StreamDepth> streams, String state, String description, ToLongFunction<DepthCounts> value) {
        show(
                "keptlog.stream." + state + ".messages",
                null,
                description,
                streams.stream().map(s -> Row.of(tag(s.streamId()), value.applyAsLong(s.counts()))));
    }

    private static Tags tag(int streamId) {
        return Tags.of("stream", Integer.toString(streamId));
    }

    private static Tags tag(BookieView bookie) {
        return Tags.of("bookie", bookie.id());
    }

    /** Sets for each stream how many more writable bookies it needs before it can get a new ledger. */
    public void showMissingBookies(SortedMap<Integer, Integer> byStream) {
        show(
                "keptlog.stream.missing.bookies",
                null,
                "Writable bookies that a new ledger of the stream lacks",
                byStream.entrySet().stream()
                        .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
                        .limit(AtRiskGauges.AT_RISK_GAUGES_MAX)
                        .map(e -> Row.of(tag(e.getKey()), e.getValue())));
    }

    /** Removes the gauges of streams and bookies. Call this when the broker has lost its session and no longer knows the present values. */
    public void hideStreamsAndBookies() {
        showStreams(List.of());
        showMissingBookies(Collections.emptySortedMap());
        showBookies(List.of());
    }

    /** Sets the gauges of the bookies. An empty list means that they are not known. */
    public void showBookies(Collection<BookieView> bookies) {
        List<BookieView> shown = bookies.stream()
                .sorted(Comparator.comparing(BookieView::id))
                .limit(AtRiskGauges.AT_RISK_GAUGES_MAX)
                .toList();
        underReplicated = shown.isEmpty()
                ? Double.NaN
                : shown.stream().mapToLong(BookieView::underReplicatedLedgers).sum();
        ToDoubleFunction<BookieView> queue = b -> number(b.signals().forceWriteQueue());
        ToDoubleFunction<BookieView> adds = b -> number(b.signals().addsInProgress());
        bookie(shown, "keptlog.bookie.status", "1: writable, 0: read-only, -1: neither", ClusterMeters::status);
        bookie(shown, "keptlog.bookie.answers", "Whether the bookie's metrics could be read", b -> answers(b) ? 1 : 0);
        bookie(shown, "keptlog.bookie.force.write.queue", "Groups of entries that wait for the journal's fsync", queue);
        bookie(shown, "keptlog.bookie.adds.in.progress", "Entries in progress", adds);
        bookie(
                shown,
                "keptlog.bookie.under.replicated.ledgers",
                "Ledgers that BookKeeper has marked because copies on this bookie are missing",
                BookieView::underReplicatedLedgers);
        show(
                "keptlog.bookie.disk.used",
                "ratio",
                "How full the bookie's fullest disk for ledgers is",
                shown.stream().map(b -> Row.of(tag(b), number(b.signals().diskUsed()))));
        bookie(
                shown,
                "keptlog.bookie.journal.shares.disk",
                "1 if the bookie's journal is known to be on the same disk as its ledgers",
                b -> b.journalSharesDisk() ? 1 : 0);
        show(
                "keptlog.bookie.add",
                "seconds",
                "Mean time of a write from this broker to the bookie",
                shown.stream().map(b -> Row.of(tag(b), number(b.addMillis()) / MILLIS_PER_SECOND)));
        show(
                "keptlog.bookie.journal.sync",
                "seconds",
                "Duration of an fsync of the bookie's journal",
                syncs(shown, Tags.empty(), MILLIS_PER_SECOND));
        show(
                "keptlog.bookie.decides",
                null,
                "1 if the acknowledgements of the stream usually wait for this bookie",
                shown.stream()
                        .flatMap(b -> b.decidesFor().stream().map(id -> tag(b).and(tag(id))))
                        .limit(AtRiskGauges.AT_RISK_GAUGES_MAX)
                        .map(tags -> Row.of(tags, 1)));
        bookie(shown, "bookie_SERVER_STATUS", AS_THE_BOOKIE, ClusterMeters::status);
        bookie(shown, "bookie_journal_JOURNAL_FORCE_WRITE_QUEUE_SIZE", AS_THE_BOOKIE, queue);
        bookie(shown, "bookkeeper_server_ADD_ENTRY_IN_PROGRESS", AS_THE_BOOKIE, adds);
        show(
                "bookie_journal_JOURNAL_SYNC",
                null,
                AS_THE_BOOKIE + ", in milliseconds",
                syncs(shown, Tags.of("success", "true"), 1));
    }

    private void bookie(List<BookieView> bookies, String name, String description, ToDoubleFunction<BookieView> value) {
        show(name, null, description, bookies.stream().map(b -> Row.of(tag(b), value.applyAsDouble(b))));
    }

    private static Stream<Row<?>> syncs(List<BookieView> bookies, Tags more, double divisor) {
        return bookies.stream().flatMap(b -> b.signals().journalSyncMillis().entrySet().stream()
                .map(one -> Row.of(tag(b).and(more).and("quantile", one.getKey()), one.getValue() / divisor)));
    }

    private static double status(BookieView bookie) {
        return switch (bookie.signals().status()) {
            case UP -> 1;
            case READ_ONLY -> 0;
            case DOWN, AWAY -> -1;
            case NO_ANSWER, UNKNOWN -> Double.NaN;
        };
    }

    private static boolean answers(BookieView bookie) {
        return switch (bookie.signals().status()) {
            case UP, READ_ONLY, DOWN -> true;
            case AWAY, NO_ANSWER, UNKNOWN -> false;
        };
    }

    private static double number(@Nullable Number value) {
        return value == null ? Double.NaN : value.doubleValue();
    }
}
