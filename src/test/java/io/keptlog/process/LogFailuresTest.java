// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.FileAppender;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.LogQueue;
import io.keptlog.domain.LogQueue.Kind;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class LogFailuresTest {
    private final LogQueue queue = LogQueue.open("test");

    @AfterEach
    void close() {
        queue.close();
    }

    /** Returns whether the entry has counted as written. */
    private boolean audit(Runnable write) {
        long before = queue.dropped(Kind.AUDIT);
        queue.add(Kind.AUDIT, 1, write);
        queue.flush(Deadline.inMillis(30_000));
        return queue.dropped(Kind.AUDIT) == before;
    }

    @Test
    void linesForAClosedPipeAreCountedAndReported() throws IOException {
        Pipe pipe = Pipe.open();
        try (PrintStream out = LogFailures.watching(Channels.newOutputStream(pipe.sink()), UTF_8)) {
            assertThat(audit(() -> out.println("read"))).isTrue();
            pipe.source().close();
            assertThat(audit(() -> out.println("lost"))).isFalse();
            assertThat(audit(() -> out.println("lost too"))).isFalse();
        }
        assertThat(queue.finding().text()).contains("audit_entries=2 ");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void eachLineForAFullDiskIsCountedUntilThereIsRoomAgain(@TempDir Path directory) throws IOException {
        Path log = Files.createSymbolicLink(directory.resolve("log"), Path.of("/dev/full"));
        FileAppender<ILoggingEvent> appender = appenderTo(log);
        var watched = new LogFailures(appender);
        var event = new LoggingEvent();
        event.setMessage("entry");
        event.setMDCPropertyMap(Map.of());
        try {
            for (int i = 0; i < 20; i++) {
                assertThat(audit(() -> watched.append(event))).isFalse();
            }
            Files.delete(log);
            Await.until("the log works again", Duration.ofSeconds(30), () -> audit(() -> watched.append(event)));
            assertThat(log).hasContent("entry");
        } finally {
            appender.stop();
        }
    }

    private static FileAppender<ILoggingEvent> appenderTo(Path file) {
        var context = new LoggerContext();
        var encoder = new PatternLayoutEncoder();
        encoder.setContext(context);
        encoder.setPattern("%msg%n");
        encoder.start();
        var appender = new FileAppender<ILoggingEvent>();
        appender.setContext(context);
        appender.setName("file");
        appender.setFile(file.toString());
        appender.setEncoder(encoder);
        appender.start();
        return appender;
    }
}
