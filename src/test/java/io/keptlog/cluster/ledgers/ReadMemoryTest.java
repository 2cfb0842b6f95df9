// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.storage.TestLogs.refused;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.frame.InflatedBlocks;
import java.nio.file.Path;
import java.util.ArrayList;
import org.apache.bookkeeper.client.api.LedgerEntries;
import org.apache.bookkeeper.client.api.LedgerEntry;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ReadMemoryTest {
    private static final long MEMORY = 12 << 20;
    private static final int LARGE = 2 << 20;

    @TempDir
    Path directory;

    /** Small messages and then large ones, read by a broker that has none of them in memory. */
    @Test
    void readsTakeALimitedAmountOfMemoryAndThenReturnLess() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster)) {
            PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);
            var expected = new ArrayList<String>();
            try (LedgerLog log = broker.create(spec, QuorumPolicy.DEFAULT)) {
                for (int i = 0; i < 24; i++) {
                    expected.add(i + "x".repeat(i < 12 ? 1 : LARGE));
                    append(log, expected.getLast());
                }
                requireLengthsOfTheLedger(broker, log.ledgers().getFirst().ledgerId());
            }
            var memory = new ReadMemory(
                    new FrameMemory(1), new SharedBytes(MEMORY), new SharedBytes(MEMORY), new InflatedBlocks());
            try (var log = (LedgerLog) broker.storage(memory).openLog(spec, QuorumPolicy.DEFAULT)) {
                var unread = new ArrayList<Slice>();
                long next = 0;
                while (next < expected.size() && !noMemory(log, next)) {
                    unread.add(log.read(next, 100, 64 << 20, Visibility.TOPIC));
                    next = unread.getLast().nextOffset();
                }
                assertThat(next).as("what fits into the memory").isBetween(13L, 20L);
                assertThat(memory.unread().bytes()).isLessThanOrEqualTo(MEMORY);
                unread.forEach(Slice::close);
                assertThat(memory.unread().bytes()).isZero();
                assertThat(LedgerFixture.readAll(log, 0)).isEqualTo(expected);
                assertThat(memory.arriving().bytes()).isZero();
            }
        }
    }

    private static boolean noMemory(LedgerLog log, long from) {
        try (var ignored = log.read(from, 1, 1, Visibility.TOPIC)) {
            return false;
        } catch (io.keptlog.domain.KeptlogException e) {
            refused(ErrorCode.SERVER_BUSY, () -> log.read(from, 1, 1, Visibility.TOPIC));
            return true;
        }
    }

    /** The reader relies on this to know how large a range of entries is. */
    private static void requireLengthsOfTheLedger(LedgerFixture broker, long ledgerId) throws Exception {
        Deadline deadline = Deadline.inMillis(30_000);
        try (ReadHandle handle = deadline.get(broker.client.openLedger(ledgerId));
                LedgerEntries entries = deadline.get(handle.readUnconfirmedAsync(0, 5))) {
            long bytes = 0;
            for (LedgerEntry entry : entries) {
                bytes += entry.getEntryBytes().length;
                assertThat(entry.getLength()).isEqualTo(bytes);
            }
        }
    }
}
