// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.WorkerGate.Admission;
import java.time.Instant;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class WorkerGateTest {
    private final WorkerGate gate = new WorkerGate();

    @AutoClose
    private final ExecutorService otherThread = Executors.newSingleThreadExecutor();

    private Admission offer(CrashRisk risk, long offset) throws InterruptedException {
        var run = new RecordDecoder.Run(0, Instant.EPOCH, 2);
        return gate.beginHandling(risk, new Event(run, offset, 0, 0, new byte[0], Event.Attributes.NONE));
    }

    /** Throws if the gate waits. */
    private Admission offerWithoutWaiting(CrashRisk risk, long offset) throws InterruptedException {
        Thread.currentThread().interrupt();
        try {
            return offer(risk, offset);
        } finally {
            var unused = Thread.interrupted();
        }
    }

    /** The second suspect begins after the job first came, so it does not count as a long handler. */
    @ParameterizedTest
    @EnumSource(names = {"LAST_DELIVERY", "ISOLATED"})
    void aLastDeliveryIsNotHeldWhileAnotherJobMayKillTheWorker(CrashRisk risk) throws Exception {
        for (long suspect : new long[] {1, 2}) {
            Admission running =
                    otherThread.submit(() -> offer(CrashRisk.SUSPECT, suspect)).get();
            assertThat(running.isAllowed()).isTrue();
            assertThat(offerWithoutWaiting(risk, 0).busyFor()).isPositive();
            otherThread.submit(gate::endHandling).get();
        }
        assertThat(offer(risk, 0).isAllowed()).isTrue();
    }
}
