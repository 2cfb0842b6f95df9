// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RepeatedWarningsTest {
    @Test
    void aLibraryRepeatsAWarningOnlyOnceAMinuteAndTheServerAsOftenAsItLikes() {
        var now = new AtomicLong();
        var context = new LoggerContext();
        context.addTurboFilter(new RepeatedWarnings(now::get));
        var log = new ListAppender<ILoggingEvent>();
        log.start();
        context.getLogger("ROOT").addAppender(log);

        var library = context.getLogger("org.apache.bookkeeper.proto.PerChannelBookieClient");
        for (int i = 0; i < 100; i++) {
            library.error("Cannot connect to {}", "10.0.0." + i, new IllegalStateException("away"));
            context.getLogger("io.keptlog.cluster.LedgerLog").warn("the same");
        }
        library.error("Another kind");
        assertThat(log.list).hasSize(102);

        now.addAndGet(Duration.ofMinutes(1).toNanos());
        library.error("Cannot connect to {}", "10.0.0.1");
        assertThat(log.list).hasSize(103);
    }
}
