// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

import io.keptlog.cluster.dev.LocalZooKeeper;
import io.keptlog.domain.Deadline;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ChangeWatchTest {
    private static final String PATH = "/watched";
    private static final int SESSION_MILLIS = 30_000;

    private LocalZooKeeper server;
    private ClusterMetadata reader;
    private ChangeWatch watch;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = new LocalZooKeeper(directory, "127.0.0.1", 0);
        reader = connect();
        watch = reader.watch(PATH);
    }

    @AfterEach
    void stop() {
        reader.close();
        server.close();
    }

    private ClusterMetadata connect() {
        return new ClusterMetadata("zk:127.0.0.1:" + server.port(), SESSION_MILLIS);
    }

    private boolean changedAfterSync() {
        assertThat(reader.answers(Deadline.inMillis(SESSION_MILLIS))).isTrue();
        return watch.mayHaveChanged();
    }

    /** The first question sets the watches, and the second finds them confirmed. */
    private void settle() {
        changedAfterSync();
        changedAfterSync();
        assertThat(changedAfterSync()).isFalse();
    }

    @Test
    void eachChangeOfAnotherClientIsKnownAfterASync() {
        try (var writer = connect()) {
            for (Runnable change : List.<Runnable>of(
                    () -> writer.create(PATH, new byte[0]),
                    () -> writer.update(PATH, old -> new byte[1]),
                    () -> writer.createEphemeral(PATH + "/child", new byte[0]),
                    () -> writer.delete(PATH + "/child"),
                    () -> writer.delete(PATH))) {
                settle();
                writer.create("/other", new byte[0]);
                assertThat(changedAfterSync()).isFalse();
                change.run();
                assertThat(changedAfterSync()).isTrue();
            }
        }
    }

    @Test
    void aPathStaysWatchedWhileAnotherOneChanges() {
        watch = reader.watch(PATH, "/busy");
        try (var writer = connect()) {
            writer.create(PATH, new byte[0]);
            writer.create("/busy", new byte[0]);
            for (String path : List.of("/busy", "/busy", PATH, PATH, "/busy")) {
                settle();
                writer.update(path, old -> new byte[1]);
                assertThat(changedAfterSync()).isTrue();
            }
        }
    }

    @Test
    void aReadIsRepeatedUntilItHasSucceeded() {
        // The first attempt sets the watches, which are confirmed before the second at the latest.
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThat(reader.answers(Deadline.inMillis(SESSION_MILLIS))).isTrue();
            assertThatIllegalStateException()
                    .isThrownBy(() -> watch.readIfChanged(() -> {
                        throw new IllegalStateException();
                    }));
        }

        var reads = new AtomicInteger();
        watch.readIfChanged(reads::incrementAndGet);
        watch.readIfChanged(reads::incrementAndGet);
        assertThat(reads).hasValue(1);
    }

    @Test
    void withoutAConnectionAnythingMayHaveChanged() {
        settle();
        server.close();

        await().atMost(Duration.ofMinutes(1)).until(watch::mayHaveChanged);
        assertThat(watch.mayHaveChanged()).isTrue();
    }
}
