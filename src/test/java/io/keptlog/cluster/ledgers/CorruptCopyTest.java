// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class CorruptCopyTest {
    @Test
    void anEntryIsDamagedOnlyWhenAllOfItsBookiesHaveAnsweredWithoutAGoodCopy(@TempDir Path directory) throws Exception {
        var policy = new QuorumPolicy(2, 2, 2);
        PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);
        List<String> messages =
                IntStream.range(0, 6).mapToObj(i -> "entry-" + i).toList();
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster)) {
            try (LedgerLog log = broker.create(spec, policy)) {
                messages.forEach(message -> append(log, message));
            }
            // Without a cache, every read asks the bookies.
            ReadMemory usual = ReadMemory.of(8 << 20);
            var uncached = new ReadMemory(new FrameMemory(0), usual.arriving(), usual.unread(), usual.inflated());
            try (OwnedLog log = broker.storage(uncached).openLog(spec, policy)) {
                cluster.damage(0, "entry-3");
                cluster.bookies().get(1).close();
                broker.awaitWritableBookies(1);
                assertThatThrownBy(() -> readAll(log, 0)).isInstanceOfSatisfying(KeptlogException.class, e -> {
                    assertThat(e.code()).isEqualTo(ErrorCode.QUORUM_UNAVAILABLE);
                    assertThat(e.reason())
                            .contains("Entry 3 ", cluster.bookies().get(1).id());
                });

                cluster.restart(1);
                broker.awaitWritableBookies(2);
                assertThat(readAll(log, 0)).isEqualTo(messages);

                cluster.damage(1, "entry-3");
                broker.awaitWritableBookies(2);
                refused(ErrorCode.PARTITION_DAMAGED, () -> readAll(log, 0));
            }
        }
    }
}
