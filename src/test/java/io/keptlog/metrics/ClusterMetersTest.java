// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.BrokerStatus;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.service.status.FakeReplication;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ClusterMetersTest {
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final ClusterMeters meters = new ClusterMeters(registry, () -> new BrokerStatus(true, 7, 70, 12));

    @BeforeEach
    void shown() {
        meters.showStreams(List.of(new StreamDepth(7, new DepthCounts(100, 9, 5, 3, 1), 20)));
        meters.showMissingBookies(new TreeMap<>(Map.of(7, 0, 8, 2)));
        meters.showBookies(List.of(
                new BookieView(
                        "b1:3181",
                        true,
                        BookieView.JournalSync.SYNCED,
                        new BookieSignals(Status.UP, Map.of("0.99", 6.5), 2L, 3L, null, 0.8, null),
                        1.5,
                        4,
                        List.of(7),
                        "/a",
                        true),
                FakeReplication.bookie("b2:3181", false, BookieView.JournalSync.UNVERIFIED)));
    }

    @Test
    void theNumbersAreThoseThatWereTold() {
        assertThat(registry.scrape().lines())
                .contains(
                        "keptlog_stream_below_write_quorum_messages{stream=\"7\"} 9.0",
                        "keptlog_stream_at_ack_quorum_messages{stream=\"7\"} 5.0",
                        "keptlog_stream_below_ack_quorum_messages{stream=\"7\"} 3.0",
                        "keptlog_stream_lost_messages{stream=\"7\"} 1.0",
                        "keptlog_stream_unaudited_messages{stream=\"7\"} 20.0",
                        "keptlog_stream_missing_bookies{stream=\"8\"} 2.0",
                        "keptlog_cluster_session 1.0",
                        "keptlog_cluster_partitions 12.0",
                        "keptlog_cluster_pending_bytes 7.0",
                        "keptlog_cluster_pending_limit_bytes 70.0",
                        "keptlog_bookie_disk_used_ratio{bookie=\"b1:3181\"} 0.8",
                        "keptlog_bookie_disk_used_ratio{bookie=\"b2:3181\"} NaN",
                        "keptlog_bookie_journal_shares_disk{bookie=\"b1:3181\"} 1.0",
                        "keptlog_bookie_journal_shares_disk{bookie=\"b2:3181\"} 0.0",
                        "keptlog_bookie_status{bookie=\"b1:3181\"} 1.0",
                        "keptlog_bookie_status{bookie=\"b2:3181\"} NaN",
                        "keptlog_bookie_answers{bookie=\"b2:3181\"} 0.0",
                        "keptlog_bookie_journal_sync_seconds{bookie=\"b1:3181\",quantile=\"0.99\"} 0.0065",
                        "keptlog_bookie_add_seconds{bookie=\"b1:3181\"} 0.0015",
                        "keptlog_bookie_decides{bookie=\"b1:3181\",stream=\"7\"} 1.0",
                        "keptlog_under_replicated_ledgers 4.0",
                        "bookie_SERVER_STATUS{bookie=\"b1:3181\"} 1.0",
                        "bookie_journal_JOURNAL_SYNC{bookie=\"b1:3181\",quantile=\"0.99\",success=\"true\"} 6.5",
                        "bookie_journal_JOURNAL_FORCE_WRITE_QUEUE_SIZE{bookie=\"b1:3181\"} 2.0",
                        "bookkeeper_server_ADD_ENTRY_IN_PROGRESS{bookie=\"b1:3181\"} 3.0",
                        "auditor_NUM_UNDER_REPLICATED_LEDGERS 4.0");
    }

    @Test
    void aBrokerWithoutASessionTellsNothingAboutStreamsAndBookies() {
        meters.hideStreamsAndBookies();
        assertThat(registry.scrape())
                .doesNotContain("b1:3181")
                .doesNotContain("stream=\"7\"")
                .contains("keptlog_under_replicated_ledgers NaN");
    }
}
