// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Usage;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** One series for each finding, for as long as it lasts. Thread-safe. */
public final class AttentionGauge {
    /** Prometheus treats an empty label as absent. */
    private static final Tags EMPTY = Tags.of("stream", "", "topic", "", "group", "", "consumer", "");

    private final MultiGauge gauge;
    private List<Tags> surveyed = List.of();
    private List<Tags> stalls = List.of();

    public AttentionGauge(MeterRegistry registry) {
        gauge = MultiGauge.builder("keptlog.attention")
                .description("1 for each thing that needs attention, and absent otherwise")
                .register(registry);
    }

    public synchronized void show(List<Finding> ofServer, Usage usage) {
        Stream<Tags> ofConsumers = usage.consumers().stream()
                .flatMap(one -> one.findings().stream()
                        .map(finding -> tags(finding)
                                .and("stream", one.stream(), "topic", one.topic())
                                .and(one.group() ? "group" : "consumer", one.name())));
        surveyed = Stream.concat(ofServer.stream().map(AttentionGauge::tags), ofConsumers)
                .toList();
        register();
    }

    /** These come separately, because a stall can stop the thread that surveys the rest. */
    public synchronized void showStalls(List<Finding> found) {
        stalls = found.stream().map(AttentionGauge::tags).toList();
        register();
    }

    private void register() {
        gauge.register(Stream.concat(surveyed.stream(), stalls.stream())
                .distinct()
                .<MultiGauge.Row<?>>map(tags -> MultiGauge.Row.of(tags, 1))
                .toList());
    }

    private static Tags tags(Finding finding) {
        return EMPTY.and(
                "reason", finding.reason().wireName(), "bookie", Objects.requireNonNullElse(finding.bookie(), ""));
    }
}
