// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.CharArrayWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.catalina.core.StandardEngine;
import org.apache.catalina.core.StandardServer;
import org.apache.catalina.core.StandardService;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AccessLogTest {
    @Test
    void linesAreTakenWhileTheFileIsBusyAndWrittenBeforeTheStop(@TempDir Path directory) throws Exception {
        var log = new AccessLog(directory.toString());
        var engine = new StandardEngine();
        engine.setName("access-log-test");
        engine.setBackgroundProcessorDelay(-1);
        engine.getPipeline().addValve(log);
        var service = new StandardService();
        service.setContainer(engine);
        service.setServer(new StandardServer());
        engine.start();
        try {
            // Tomcat holds this lock while it writes.
            synchronized (log) {
                Thread request = Thread.ofPlatform().start(() -> {
                    log.log(new CharArrayWriter().append("first"));
                    log.log(new CharArrayWriter().append("last"));
                });
                assertThat(request.join(Duration.ofSeconds(30))).isTrue();
            }
        } finally {
            engine.stop();
            engine.destroy();
        }
        try (var files = Files.list(directory)) {
            assertThat(Files.readAllLines(files.findFirst().orElseThrow())).containsExactly("first", "last");
        }
    }
}
