// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.bookies.BookieMonitor;
import org.apache.bookkeeper.stats.Counter;
import org.apache.bookkeeper.stats.Gauge;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.apache.bookkeeper.stats.OpStatsLogger;
import org.apache.bookkeeper.stats.StatsLogger;
import org.apache.bookkeeper.stats.prometheus.PrometheusMetricsProvider;

/**
 * Keeps only the metrics of a node's bookie that brokers read. The others would cost time for every entry, and every
 * broker would fetch and search them every few seconds. BookKeeper creates this class by its name.
 */
public final class BookieMetrics extends PrometheusMetricsProvider {
    @Override
    public StatsLogger getStatsLogger(String scope) {
        return new Filter(super.getStatsLogger(scope), scope);
    }

    private final class Filter extends NullStatsLogger {
        private final StatsLogger kept;
        private final String scope;

        Filter(StatsLogger kept, String scope) {
            this.kept = kept;
            this.scope = scope;
        }

        private boolean keeps(String name) {
            return BookieMonitor.reads(getStatsName(scope, name));
        }

        @Override
        public StatsLogger scope(String name) {
            return new Filter(kept.scope(name), getStatsName(scope, name));
        }

        @Override
        public StatsLogger scopeLabel(String label, String value) {
            return new Filter(kept.scopeLabel(label, value), scope);
        }

        @Override
        public OpStatsLogger getOpStatsLogger(String name) {
            return keeps(name) ? kept.getOpStatsLogger(name) : super.getOpStatsLogger(name);
        }

        @Override
        public Counter getCounter(String name) {
            return keeps(name) ? kept.getCounter(name) : super.getCounter(name);
        }

        @Override
        public <T extends Number> void registerGauge(String name, Gauge<T> gauge) {
            if (keeps(name)) {
                kept.registerGauge(name, gauge);
            }
        }
    }
}
