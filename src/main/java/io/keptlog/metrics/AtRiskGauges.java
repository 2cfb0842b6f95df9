// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;

/**
 * Gauges of the data that a power failure would destroy right now, for the first {@link #AT_RISK_GAUGES_MAX} topics and partitions. The
 * values are read when the metrics are scraped. Only one thread may call {@link #show}.
 */
public final class AtRiskGauges {
    /** Topics, and partitions, with gauges of their own for data at risk: six series each. The server's total includes all. */
    static final int AT_RISK_GAUGES_MAX = 1_000;

    private static final double MILLIS_PER_SECOND = 1000;
    private static final Comparator<Source> ORDER = Comparator.comparingInt(
                    (Source s) -> s.ref().streamId())
            .thenComparingInt(s -> s.ref().topicId())
            .thenComparingInt(s -> s.ref().partitionId());

    private final Trio topics;
    private final Trio partitions;

    /** A partition and its data at risk. */
    public record Source(PartitionRef ref, Supplier<AtRisk> atRisk) {}

    /** The three gauges of a topic or a partition. */
    private record Trio(MultiGauge messages, MultiGauge bytes, MultiGauge age) {
        Trio(MeterRegistry registry, String of) {
            String name = "keptlog." + of + ".at.risk";
            String ofWhat = " of a " + of + " that a power failure would destroy right now; by id, for the first "
                    + AT_RISK_GAUGES_MAX + " " + of + "s";
            this(
                    MultiGauge.builder(name + ".messages")
                            .description("Messages" + ofWhat)
                            .register(registry),
                    MultiGauge.builder(name)
                            .baseUnit("bytes")
                            .description("Bytes" + ofWhat)
                            .register(registry),
                    MultiGauge.builder(name + ".age")
                            .baseUnit("seconds")
                            .description("Age of the oldest message" + ofWhat)
                            .register(registry));
        }

        void show(Map<Tags, List<Supplier<AtRisk>>> sources) {
            messages.register(rows(sources, AtRisk::messages), true);
            bytes.register(rows(sources, AtRisk::bytes), true);
            age.register(rows(sources, risk -> risk.ageMillis() / MILLIS_PER_SECOND), true);
        }

        private static List<Row<?>> rows(Map<Tags, List<Supplier<AtRisk>>> sources, ToDoubleFunction<AtRisk> value) {
            List<Row<?>> rows = new ArrayList<>();
            sources.entrySet().stream()
                    .limit(AT_RISK_GAUGES_MAX)
                    .forEach(one ->
                            rows.add(Row.of(one.getKey(), one.getValue(), all -> value.applyAsDouble(sum(all)))));
            return rows;
        }

        private static AtRisk sum(List<Supplier<AtRisk>> partitions) {
            return partitions.stream().map(Supplier::get).reduce(AtRisk.NOTHING, AtRisk::plus);
        }
    }

    public AtRiskGauges(MeterRegistry registry) {
        this.topics = new Trio(registry, "topic");
        this.partitions = new Trio(registry, "partition");
    }

    /** Replaces the partitions that have gauges. */
    public void show(Collection<Source> sources) {
        Map<Tags, List<Supplier<AtRisk>>> byTopic = new LinkedHashMap<>();
        Map<Tags, List<Supplier<AtRisk>>> byPartition = new LinkedHashMap<>();
        sources.stream().sorted(ORDER).forEach(source -> {
            PartitionRef ref = source.ref();
            Tags topic = Tags.of("stream", "" + ref.streamId(), "topic", "" + ref.topicId());
            byTopic.computeIfAbsent(topic, t -> new ArrayList<>()).add(source.atRisk());
            byPartition.put(topic.and("partition", "" + ref.partitionId()), List.of(source.atRisk()));
        });
        topics.show(byTopic);
        partitions.show(byPartition);
    }
}
