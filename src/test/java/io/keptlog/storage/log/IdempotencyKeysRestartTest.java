// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.IdempotentAppendContract;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After a kill or a power cut, a log knows exactly the idempotency keys of the batches that it has kept. */
class IdempotencyKeysRestartTest {
    private static final LogOptions OPTIONS = new LogOptions(256 << 10, Durability.REPLICATED, 1_000, 1 << 20, false);

    private SimulatedFiles machine = new SimulatedFiles(1);
    private final StoreFixture fixture = new StoreFixture(machine, SimulatedFiles.ROOT.resolve("data"));

    @AfterEach
    void close() {
        fixture.close();
    }

    /** Key n is stored at offset 2n, once. */
    private static void send(PartitionLog log, int keys) {
        long storedEnd = log.status().endOffset();
        for (int n = 0; n < keys; n++) {
            Appended appended = log.append(IdempotentAppendContract.once("key " + n, "body"), soon());
            assertThat(appended.baseOffset()).isEqualTo(2L * n);
            assertThat(appended.duplicate()).isEqualTo(2L * n < storedEnd);
        }
    }

    private PartitionLog restart(PartitionLog log, SimulatedFiles after) {
        fixture.close();
        machine = after;
        fixture.on(after);
        return fixture.find(log.spec());
    }

    private List<Path> blocks(PartitionLog log) throws IOException {
        return machine.list(fixture.directory(log)).stream()
                .filter(file -> file.toString().endsWith(".keys"))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    void keysSurviveCrashesAndTheDeletionOfTheirMessages(long seed) throws IOException {
        var random = new Random(seed);
        PartitionLog log = fixture.create(OPTIONS);
        int keys = 0;
        for (int life = 0; life < 5; life++) {
            keys += 1_000 + random.nextInt(2_000);
            send(log, keys);
            log.deleteSegments(random.nextInt(2 * keys), Gap.Reason.RETENTION);
            log = restart(log, random.nextBoolean() ? machine.powerCut(random) : machine.processKill());
        }
        send(log, keys);
        assertThat(fixture.reports).noneMatch(report -> report.found() == RecoveryReport.Found.FORGOTTEN_PRODUCERS);
    }

    @Test
    void aLostBlockIsRebuiltFromTheFrames() throws IOException {
        PartitionLog log = fixture.create(OPTIONS);
        send(log, 6_000);
        log.syncTarget().awaitPersisted(12_000, soon());
        Path snapshot = fixture.directory(log).resolve("producers");
        Await.until(
                "a snapshot with a block",
                Duration.ofSeconds(60),
                () -> !blocks(log).isEmpty() && machine.exists(snapshot));
        Path block = blocks(log).getFirst();
        SimulatedFiles after = machine.processKill();
        after.delete(block);
        send(restart(log, after), 6_001);
    }
}
