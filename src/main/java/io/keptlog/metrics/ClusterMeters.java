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
import java.time.Duration;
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

    private final MeterRegistry registry;
    private final Map<String, MultiGauge> gauges = new HashMap<>();
    private volatile double underReplicated = Double.NaN;
    private volatile double oldestCheckSeconds = Double.NaN;

    /** @param broker is called when the metrics are scraped, and must return at once */
    public ClusterMeters(MeterRegistry registry, Supplier<BrokerStatus> broker) {
        this.registry = registry;
        Gauge.builder("keptlog.cluster.session", () -> broker.get().session() ? 1 : 0)
                .description(
                        "1 while this broker has a session with the metadata store. Without one it serves no partitions,"
                                + " and leaves out the gauges of streams and bookies")
                .register(registry);
        Gauge.builder("keptlog.cluster.partitions", () -> broker.get().partitions())
                .description("Partitions of the whole cluster")
                .register(registry);
        Gauge.builder("keptlog.cluster.pending", () -> broker.get().pendingBytes())
                .baseUnit("bytes")
                .description("Size of this broker's entries that bookies have not acknowledged yet")
                .register(registry);
        Gauge.builder("keptlog.cluster.pending.limit", () -> broker.get().pendingBytesMax())
                .baseUnit("bytes")
                .description("The size at which this broker refuses writes: keptlog.cluster.pending-bytes")
                .register(registry);
        Gauge.builder("keptlog.cluster.oldest.check", () -> oldestCheckSeconds)
                .baseUnit("seconds")
                .description(
                        "Every copy in the cluster was read or written within this time. NaN until all were read once, and while a broker does not answer")
                .register(registry);
        Gauge.builder("keptlog.under.replicated.ledgers", () -> underReplicated)
                .description("Copies of ledgers that are missing, on all bookies")
                .register(registry);
        Gauge.builder("auditor_NUM_UNDER_REPLICATED_LEDGERS", () -> underReplicated)
                .description("The same as keptlog_under_replicated_ledgers, under BookKeeper's name")
                .register(registry);
    }

    private void show(String name, @Nullable String unit, String description, Stream<Row<?>> rows) {
        gauges.computeIfAbsent(
                        name,
                        n -> MultiGauge.builder(n)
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
        stream(
                shown,
                "below.write.quorum",
                "Messages that had fewer than Qw copies when they were last checked",
                DepthCounts::belowWriteQuorum);
        stream(
                shown,
                "at.ack.quorum",
                "Of the messages below the write quorum, those with Qa copies",
                DepthCounts::atAckQuorum);
        stream(
                shown,
                "below.ack.quorum",
                "Of the messages below the write quorum, those with fewer than Qa proven copies, because bookies do not answer",
                DepthCounts::belowAckQuorum);
        stream(
                shown,
                "lost",
                "Of the messages below the write quorum, those of which no bookie has a good copy; alert above 0",
                DepthCounts::lost);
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

    /** @param age null if it is not known */
    public void showOldestCheck(@Nullable Duration age) {
        oldestCheckSeconds = age == null ? Double.NaN : age.toMillis() / MILLIS_PER_SECOND;
    }

    /** Sets for each stream how many more writable bookies it needs before it can get a new ledger. */
    public void showMissingBookies(SortedMap<Integer, Integer> byStream) {
        show(
                "keptlog.stream.missing.bookies",
                null,
                "Writable bookies that are missing for a new ledger of the stream, in other racks if those are enforced",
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
        bookie(
                shown,
                "keptlog.bookie.status",
                "1 if the bookie is writable, 0 if it is read-only, -1 if it is neither or not registered",
                ClusterMeters::status);
        bookie(
                shown,
                "keptlog.bookie.answers",
                "1 if the bookie's metrics could be read. 0 shows one that is overloaded or frozen, but still registered",
                b -> answers(b) ? 1 : 0);
        bookie(shown, "keptlog.bookie.force.write.queue", "Groups of entries that wait for the journal's fsync", queue);
        bookie(shown, "keptlog.bookie.adds.in.progress", "Entries that the bookie is processing", adds);
        bookie(
                shown,
                "keptlog.bookie.under.replicated.ledgers",
                "Ledgers whose copies on this bookie are missing, as the audit of nodes or AutoRecovery has found",
                BookieView::underReplicatedLedgers);
        show(
                "keptlog.bookie.disk.used",
                "ratio",
                "How full the bookie's fullest disk for ledgers is, from 0 to 1",
                shown.stream().map(b -> Row.of(tag(b), number(b.signals().diskUsed()))));
        bookie(
                shown,
                "keptlog.bookie.journal.shares.disk",
                "1 if the bookie's configuration shows that its journal and its ledgers are on one disk; 0 proves nothing",
                b -> b.journalSharesDisk() ? 1 : 0);
        show(
                "keptlog.bookie.add",
                "seconds",
                "Mean time until the bookie acknowledges an entry from this broker",
                shown.stream().map(b -> Row.of(tag(b), number(b.addMillis()) / MILLIS_PER_SECOND)));
        show(
                "keptlog.bookie.journal.sync",
                "seconds",
                "Duration of an fsync of the bookie's journal, from its own metrics",
                syncs(shown, Tags.empty(), MILLIS_PER_SECOND));
        show(
                "keptlog.bookie.decides",
                null,
                "1 if the acknowledgements of the stream wait for this bookie, because it is usually the Qa-th to answer",
                shown.stream()
                        .flatMap(b -> b.decidesFor().stream().map(id -> tag(b).and(tag(id))))
                        .limit(AtRiskGauges.AT_RISK_GAUGES_MAX)
                        .map(tags -> Row.of(tags, 1)));
        bookie(shown, "bookie_SERVER_STATUS", sameAs("status"), ClusterMeters::status);
        bookie(shown, "bookie_journal_JOURNAL_FORCE_WRITE_QUEUE_SIZE", sameAs("force_write_queue"), queue);
        bookie(shown, "bookkeeper_server_ADD_ENTRY_IN_PROGRESS", sameAs("adds_in_progress"), adds);
        show(
                "bookie_journal_JOURNAL_SYNC",
                null,
                sameAs("journal_sync_seconds") + " and in milliseconds",
                syncs(shown, Tags.of("success", "true"), 1));
    }

    private static String sameAs(String gauge) {
        return "The same as keptlog_bookie_" + gauge + ", under the name that Pulsar's dashboards use";
    }

    private void bookie(List<BookieView> bookies, String name, String description, ToDoubleFunction<BookieView> value) {
        show(name, null, description, bookies.stream().map(b -> Row.of(tag(b), value.applyAsDouble(b))));
    }

    private static Stream<Row<?>> syncs(List<BookieView> bookies, Tags more, double divisor) {
        return bookies.stream()
                .flatMap(b -> b.signals().journalSyncMillis().entrySet().stream()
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
