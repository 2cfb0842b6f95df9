// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import static io.keptlog.storage.TestLogs.small;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.ScarceFiles;
import java.nio.file.Path;
import java.time.InstantSource;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JournalOpenFilesTest {
    private static final PartitionSpec PARTITION =
            new PartitionSpec(new PartitionRef(0, 0, 0), 1, small(Durability.PERSISTED));

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void aJournalGoesOnWhereverItsCompactionRunsOutOfDescriptors(int opensLeft, @TempDir Path directory) {
        var files = new ScarceFiles(FileLayer.system());
        try (var data = DataDirectory.open(files, directory, InstantSource.system());
                var reports = FileRecoveryReports.open(data, JournalMachine.ENVIRONMENT)) {
            var settings = FileOffsetStore.settings(data).withCompactBytes(200);
            try (var offsets =
                    FileOffsetStore.open(data, reports, JournalMachine.ENVIRONMENT, settings, ConsumerLimit.DEFAULT)) {
                files.runOutAfter(opensLeft);
                for (int offset = 0; offset < 100; offset++) {
                    long end = offsets.store(PARTITION, ConsumerKey.DEFAULT, offset);
                    offsets.syncTarget(PARTITION).awaitPersisted(end, soon());
                }
                assertThat(offsets.faults()).isEmpty();
            }
            files.recover();
            try (var offsets =
                    FileOffsetStore.open(data, reports, JournalMachine.ENVIRONMENT, settings, ConsumerLimit.DEFAULT)) {
                assertThat(offsets.get(PARTITION, ConsumerKey.DEFAULT)).hasValue(99);
                assertThat(reports.list()).isEmpty();
            }
        }
    }
}
