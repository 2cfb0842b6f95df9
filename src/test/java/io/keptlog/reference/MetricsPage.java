// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static io.keptlog.reference.Page.code;

import io.keptlog.archive.restore.Standby;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BrokerStatus;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.SnsCounts;
import io.keptlog.domain.Usage;
import io.keptlog.domain.claims.TaskTotals;
import io.keptlog.metrics.ArchiveMeters;
import io.keptlog.metrics.AtRiskGauges;
import io.keptlog.metrics.AttentionGauge;
import io.keptlog.metrics.ClusterMeters;
import io.keptlog.metrics.ExpiryGauge;
import io.keptlog.metrics.IdempotencyMeters;
import io.keptlog.metrics.JobDurations;
import io.keptlog.metrics.LogMeters;
import io.keptlog.metrics.ServiceMeters;
import io.keptlog.metrics.StallMeters;
import io.keptlog.metrics.StoreMeters;
import io.keptlog.metrics.TaskMeters;
import io.keptlog.metrics.UsageMeters;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.springframework.test.util.ReflectionTestUtils;

/** The meters as Prometheus sees them, with their help texts. {@code MetricsTest} checks that a running server has no others. */
final class MetricsPage {
    private static final Pattern FAMILY =
            Pattern.compile("(?m)^# HELP (\\S+) ?(.*)\n# TYPE \\S+ (\\S+)\n(?:[^\\s{#]+\\{(.*)})?");
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"");

    private MetricsPage() {}

    static Page write() throws ClassNotFoundException {
        Page page = new Page("Metrics").paragraph("""
                `/actuator/prometheus` shows these to users who can read servers, even before their first event. It also has the metrics of Spring
                (`http_server_requests_seconds`, by path pattern and status; `http_server_requests_active_seconds`, without sends and reads), of
                Tomcat and of the JVM. The number of series is limited. Only those of topics and consumers have names that clients chose as
                labels; those of a cluster contain the addresses of bookies.
                """);
        table(page.heading(2, "Every server"), scrape(MetricsPage::ofServer));
        page.heading(2, "Topics and consumers").paragraph("""
                These are counted every 5 s and appear with their topic, group or consumer. Their labels are names, and either `group` or
                `consumer` is empty. They cover the 1,000 largest topics and 1,000 groups and consumers: the topics take turns, each first with its
                groups that claim and then with whoever is furthest behind. In a cluster, each broker counts the partitions that it owns, so take
                the `sum` of counts and the `max` of ages, flags and workers. Tasks are counted at once, and have
                [limits of their own](groups.md#the-figures-of-tasks).
                """);
        table(page, scrape(registry -> {
            var usage = new UsageMeters(registry);
            usage.show(Samples.of(Usage.class));
            usage.showSns(List.of(
                    new SnsCounts.OfTopic("1", "1", new SnsCounts(0, 0, 0, 0, Map.of("1", SnsCounts.Copies.NONE)))));
            new AttentionGauge(registry).show(List.of(), Samples.of(Usage.class));
            new JobDurations(registry).record("1", "1", "1", 1);
            var none = new TaskTotals.Times(TaskTotals.newBuckets(), 0);
            registry.getPrometheusRegistry()
                    .register(new TaskMeters(() -> List.of(new TaskTotals("1", "1", "1", "1", 0, 0, 0, none, none))));
        }));
        page.heading(2, "The archive")
                .paragraph(
                        "A server has these only if it has an archive. Each broker reports the values of the whole cluster.");
        table(page, scrape(registry -> ArchiveMeters.watch(registry, () -> Samples.of(ArchiveStatus.class))));
        page.heading(2, "A standby").paragraph("""
                A standby serves these at `/metrics` of the address in `--metrics`, without a login. Add it to Prometheus as a target, and alert
                on its `up` too.
                """);
        Class<?> standby = Class.forName("io.keptlog.cli.archive.StandbyMetrics");
        table(page, ReflectionTestUtils.invokeMethod(standby, "text", Samples.of(Standby.Status.class)));
        page.heading(2, "A cluster").paragraph("""
                Values about bookies are a few seconds old, because a scrape does not contact any bookie. Unknown values are `NaN`. The label
                `stream` is an id, and the gauges cover the 1,000 streams in the worst state.

                Each broker reports `keptlog_stream_…_messages` for the partitions that it owns, so add them up. `keptlog_cluster_session` and
                `keptlog_cluster_pending_…` are about the broker itself. The other gauges are about the whole cluster, so take the `max` of all
                brokers before you add anything up.
                """);
        table(page, scrape(MetricsPage::ofCluster));
        return page;
    }

    private static void ofServer(PrometheusMeterRegistry registry) {
        AtRisk atRisk = Samples.of(AtRisk.class);
        new ServiceMeters(registry).liveReaders(() -> 0);
        var _ = new LogMeters(registry);
        var _ = new StallMeters(registry, List::of);
        var store = new StoreMeters(registry);
        store.watch(() -> atRisk, () -> 0, () -> 0);
        store.watchRecovery(() -> 0, () -> 0, () -> 0);
        new AtRiskGauges(registry).show(List.of(new AtRiskGauges.Source(Samples.of(PartitionRef.class), () -> atRisk)));
        var _ = new IdempotencyMeters(registry, () -> 0, () -> 0, () -> 0, OptionalLong::empty);
        new UsageMeters(registry).showDisk(0, 0);
        ExpiryGauge.watch(registry, "certificate", Optional::empty);
    }

    private static void ofCluster(PrometheusMeterRegistry registry) {
        var service = new ServiceMeters(registry);
        registry.clear();
        service.alsoUnderPulsarsName();
        var cluster = new ClusterMeters(registry, () -> Samples.of(BrokerStatus.class));
        cluster.showStreams(List.of(Samples.of(StreamDepth.class)));
        cluster.showMissingBookies(new TreeMap<>(Map.of(1, 1)));
        cluster.showBookies(List.of(Samples.of(BookieView.class)));
    }

    private static String scrape(Consumer<PrometheusMeterRegistry> meters) {
        var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        meters.accept(registry);
        return registry.scrape();
    }

    /** Leaves out what belongs to every histogram or summary: its maximum, and the labels of its buckets. */
    private static void table(Page page, String scraped) {
        page.table("metric", "kind", "labels", "meaning");
        FAMILY.matcher(scraped)
                .results()
                .filter(one -> !one.group(1).endsWith("_max"))
                .forEach(one -> {
                    String kind = one.group(3);
                    String labels = LABEL.matcher(String.valueOf(one.group(4)))
                            .results()
                            .map(label -> label.group(1))
                            .filter(label -> kind.equals("gauge") || !label.matches("le|quantile"))
                            .map(Page::code)
                            .collect(Collectors.joining(", "));
                    page.row(
                            code(one.group(1)),
                            kind,
                            labels,
                            Page.plain(one.group(2).replaceFirst("\\.$", "")));
                });
    }
}
