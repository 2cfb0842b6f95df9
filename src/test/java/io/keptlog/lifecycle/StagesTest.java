// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;

import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.SmartLifecycle;

/** The order in which {@link ServerLifecycle} starts and stops background work. */
class StagesTest {
    private static void fail() {
        throw new IllegalStateException("broken");
    }

    private final List<String> events = new ArrayList<>();

    private BackgroundWork work(Stage stage) {
        return new BackgroundWork("work", stage, () -> events.add("+" + stage), () -> events.add("-" + stage));
    }

    private ServerLifecycle lifecycle(BackgroundWork... work) {
        PartitionLogs logs = mock(PartitionLogs.class);
        doAnswer(call -> events.add("-store")).when(logs).close();
        return new ServerLifecycle(List.of(work), logs, mock(OffsetStore.class), mock(Catalog.class));
    }

    @Test
    void stagesStartInTheirOrderAndStopInReverse() {
        ServerLifecycle lifecycle = lifecycle(
                work(Stage.CLAIMS),
                work(Stage.LIVE_READERS),
                work(Stage.PERIODIC),
                work(Stage.PARTITIONS),
                work(Stage.ARCHIVE),
                work(Stage.HOUSEKEEPING));
        SmartLifecycle afterWebServer = lifecycle.afterWebServer();

        lifecycle.start();
        events.add("+web");
        afterWebServer.start();
        afterWebServer.stop();
        events.add("-web");
        lifecycle.stop();

        assertThat(String.join(" ", events))
                .isEqualTo("+PERIODIC +HOUSEKEEPING +ARCHIVE +CLAIMS +web +PARTITIONS +LIVE_READERS"
                        + " -LIVE_READERS -PARTITIONS -web -CLAIMS -ARCHIVE -HOUSEKEEPING -store -PERIODIC");
    }

    @Test
    void aFailedStartStopsOnlyWhatHasStarted() {
        ServerLifecycle lifecycle = lifecycle(
                work(Stage.ARCHIVE),
                new BackgroundWork("file", Stage.DEFINITIONS, StagesTest::fail, StagesTest::fail),
                work(Stage.CLAIMS));

        assertThatThrownBy(lifecycle::start).hasMessage("broken");
        assertThat(lifecycle.isRunning()).isTrue();
        lifecycle.stop();

        assertThat(events).containsExactly("+ARCHIVE", "-ARCHIVE", "-store");
    }

    @ParameterizedTest
    @CsvSource({"CLAIMS, false", "HOUSEKEEPING, true"})
    void theStoreClosesAlthoughWorkFailsToStop(Stage stage, boolean failed) {
        ServerLifecycle lifecycle =
                lifecycle(work(Stage.ARCHIVE), BackgroundWork.atStop("work", stage, StagesTest::fail));

        lifecycle.start();
        lifecycle.stop();

        assertThat(events).containsExactly("+ARCHIVE", "-ARCHIVE", "-store");
        assertThat(lifecycle.isFailed()).isEqualTo(failed);
    }
}
