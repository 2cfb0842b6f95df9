// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static io.keptlog.storage.TestLogs.appendPersisted;
import static io.keptlog.storage.TestLogs.readAll;
import static io.keptlog.storage.TestLogs.soon;
import static io.keptlog.storage.TestLogs.until;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a segment that was sealed before it was full leaves on the disk. */
class SealActiveTest {
    private final AtomicLong seconds = new AtomicLong(9_000);
    private StoreFixture fixture;
    private PartitionLog log;

    @BeforeEach
    void aLogWithThreeMessages(@TempDir Path directory) {
        fixture = new StoreFixture(FileLayer.system(), directory.resolve("data"));
        fixture.clock = () -> Instant.ofEpochSecond(seconds.get());
        log = fixture.create(LogOptions.defaults(Durability.PERSISTED));
        log.append(TestBatches.batch(3, 10), soon());
    }

    @AfterEach
    void close() {
        fixture.close();
    }

    @Test
    void anEmptiedLogIsSmallAndKeepsItsEnd() throws IOException {
        log.sealActive(soon());
        log.deleteSegments(3, Gap.Reason.RETENTION);
        assertThat(fixture.segment(log, 0)).doesNotExist();
        assertThat(Files.size(fixture.segment(log, 3))).isLessThan(1 << 20);

        fixture.restart();

        assertThat(fixture.reports).isEmpty();
        assertThat(fixture.find(log.spec())
                        .append(TestBatches.batch(1, 10), soon())
                        .baseOffset())
                .isEqualTo(3);
    }

    @Test
    void spaceThatWasPreparedForTheNextSegmentIsGivenBack() throws IOException {
        PartitionLog busy = fixture.create(new LogOptions(1 << 20, Durability.PERSISTED, 1024, 1 << 20, false));
        appendPersisted(busy, 1, 900_000);
        Path next = fixture.directory(busy).resolve("next.tmp");
        until("the next segment is prepared", () -> next.toFile().length() >= 1 << 20);

        busy.sealActive(soon());
        busy.deleteSegments(1, Gap.Reason.RETENTION);

        assertThat(Files.size(fixture.segment(busy, 1))).isLessThan(128 << 10);
        appendPersisted(busy, 1, 900_000);
        fixture.restart();
        assertThat(readAll(fixture.find(busy.spec()))).hasSize(1);
    }

    @Test
    void theTimeOfTheSealFollowsAClockThatWasSetBackAndSurvivesARestart() {
        seconds.set(1_000);
        log.sealActive(soon());
        seconds.set(2_000);

        fixture.restart();

        SealedSegment sealed = fixture.find(log.spec()).sealedSegments().getFirst();
        assertThat(sealed.newestAppendMicros()).isEqualTo(9_000_000_000L);
        assertThat(sealed.sealedMicros()).isEqualTo(1_000_000_000L);
    }
}
