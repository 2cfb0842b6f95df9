// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.apache.bookkeeper.client.api.LedgerEntries;
import org.apache.bookkeeper.client.api.LedgerEntry;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.junit.jupiter.api.Test;

/** How much of a ledger of offsets is in memory at once while a new owner reads it. */
class OffsetReplayTest {
    private static final long MIB = 1 << 20;

    private static List<LedgerEntry> entries(int count, long bytes) {
        LedgerEntry entry = mock(LedgerEntry.class);
        when(entry.getLength()).thenReturn(bytes);
        when(entry.getEntryBytes()).thenReturn(OffsetEntry.store(ConsumerKey.DEFAULT, 7));
        return Collections.nCopies(count, entry);
    }

    private static long bytes(List<LedgerEntry> entries) {
        return entries.stream().mapToLong(LedgerEntry::getLength).sum();
    }

    /** Replays the ledger, and returns the size of each read. */
    private static List<Long> reads(List<LedgerEntry> ledger) {
        var reads = new ArrayList<Long>();
        long length = bytes(ledger);
        ReadHandle handle = mock(ReadHandle.class);
        when(handle.getLength()).thenReturn(length);
        when(handle.readAsync(anyLong(), anyLong())).then(call -> {
            List<LedgerEntry> some = ledger.subList(
                    call.<Long>getArgument(0).intValue(),
                    call.<Long>getArgument(1).intValue() + 1);
            reads.add(bytes(some));
            LedgerEntries read = mock(LedgerEntries.class);
            when(read.iterator()).thenReturn(some.iterator());
            return completedFuture(read);
        });
        LedgerClient client = mock(LedgerClient.class);
        when(client.openLedger(1)).then(call -> completedFuture(handle));

        assertThat(new OffsetReplay(client).read(1, ledger.size(), Deadline.inMillis(30_000)))
                .isEqualTo(ledger.size());
        return reads;
    }

    @Test
    void largeEntriesAreReadAFewAtATimeAlsoBehindSmallOnes() {
        List<LedgerEntry> mixed = Stream.concat(entries(1_000, 50).stream(), entries(128, MIB / 4).stream())
                .toList();

        assertThat(reads(mixed)).allMatch(bytes -> bytes <= 4 * MIB);
        assertThat(reads(entries(16, 2 * MIB))).allMatch(bytes -> bytes <= 4 * MIB);
    }

    @Test
    void aSmallLedgerTakesFewReads() {
        assertThat(reads(entries(2_000, 50))).hasSize(4);
    }
}
