// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Ticker;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;

/**
 * Logs each kind of warning of the cluster's libraries at most once a minute. While a bookie is away, they would log an error with its stack for every read and write. The
 * server's own logs, metrics and health name each bookie.
 */
public final class RepeatedWarnings extends TurboFilter {
    private static final List<String> LIBRARIES =
            List.of("org.apache.bookkeeper.", "org.apache.pulsar.", "org.apache.zookeeper.");
    private static final int KINDS_MAX = 1_000;

    /** BookKeeper logs these as errors at a node's first start. */
    private static final List<String> HARMLESS =
            List.of("Problems reading from file (this is okay", "Ledger root path already exists");

    private final Cache<String, Boolean> logged;

    RepeatedWarnings(Ticker ticker) {
        logged = Caffeine.newBuilder()
                .ticker(ticker)
                .expireAfterWrite(Duration.ofMinutes(1))
                .maximumSize(KINDS_MAX)
                .build();
    }

    public static void limit() {
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context
                && context.getTurboFilterList().stream().noneMatch(RepeatedWarnings.class::isInstance)) {
            context.addTurboFilter(new RepeatedWarnings(Ticker.systemTicker()));
        }
    }

    @Override
    public FilterReply decide(
            @Nullable Marker marker,
            Logger logger,
            Level level,
            @Nullable String format,
            Object @Nullable [] arguments,
            @Nullable Throwable thrown) {
        if (format == null
                || !level.isGreaterOrEqual(Level.WARN)
                || LIBRARIES.stream().noneMatch(logger.getName()::startsWith)) {
            return FilterReply.NEUTRAL;
        }
        boolean first = logged.asMap().putIfAbsent(logger.getName() + format, true) == null;
        return first && HARMLESS.stream().noneMatch(format::startsWith) ? FilterReply.NEUTRAL : FilterReply.DENY;
    }
}
