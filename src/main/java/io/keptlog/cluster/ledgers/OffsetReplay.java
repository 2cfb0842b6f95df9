// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.api.LedgerEntries;
import org.apache.bookkeeper.client.api.LedgerEntry;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.jspecify.annotations.Nullable;

/**
 * Reads the ledger that a former owner's {@link OffsetLedger} has left. A read that times out is repeated with fewer entries, and
 * after any failure the next call goes on where this one has stopped. So the offsets open in the end, however slow the bookies are. For one thread at a time.
 */
final class OffsetReplay {
    private static final int ENTRIES_PER_READ_MAX = 500;

    /** A broker opens many partitions at once, so it must not hold a whole ledger of each. */
    private static final int READ_MAX_BYTES = 4 << 20;

    private static final int SHRINK_FACTOR = 4;

    /** Each success adds this part to the next read. */
    private static final int GROWTH_PART = 8;

    final Map<ConsumerKey, ConsumerOffset> offsets = new HashMap<>();
    final Map<ConsumerKey, ClaimRecords> claims = new HashMap<>();

    private final LedgerClient client;
    private long ledgerId = -1;
    private long next;
    private long readBytes;
    private long step = ENTRIES_PER_READ_MAX;

    OffsetReplay(LedgerClient client) {
        this.client = client;
    }

    /**
     * @param closedLedger if it is not that of the last call, the replay begins again
     * @return the number of entries before the first lost one
     * @throws KeptlogException QUORUM_UNAVAILABLE
     */
    long read(long closedLedger, long entries, Deadline deadline) {
        if (closedLedger != ledgerId || next > entries) {
            ledgerId = closedLedger;
            next = 0;
            readBytes = 0;
            offsets.clear();
            claims.clear();
        }
        ReadHandle handle =
                ClusterErrors.await(client.openLedger(ledgerId), deadline, "The consumer offsets cannot be read");
        try {
            while (next < entries) {
                long count = Math.min(step, entriesThatFit(entries - next, handle.getLength() - readBytes));
                // This stays unless the read succeeds. Shorter reads also find the first lost entry.
                step = Math.max(1, count / SHRINK_FACTOR);
                try {
                    apply(deadline.get(handle.readAsync(next, next + count - 1)));
                    step = Math.min(ENTRIES_PER_READ_MAX, count + Math.ceilDiv(count, GROWTH_PART));
                } catch (ExecutionException e) {
                    if (count == 1 && isNextLost(e.getCause(), deadline)) {
                        break;
                    }
                    if (count == 1 || !fewerMaySucceed(e.getCause())) {
                        throw e;
                    }
                }
            }
            return next;
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The consumer offsets cannot be read", e);
        } finally {
            var ignored = handle.closeAsync();
        }
    }

    /**
     * Returns how many entries one read may ask for to stay near {@link #READ_MAX_BYTES}. Their sizes are unknown, so it
     * assumes the usual limit of an entry, or the average of the remaining ones if that is larger.
     */
    private static long entriesThatFit(long entriesLeft, long bytesLeft) {
        long entryBytes = Math.max(OffsetWriter.ENTRY_MAX_BYTES, bytesLeft / entriesLeft);
        return bytesLeft <= READ_MAX_BYTES ? entriesLeft : Math.clamp(READ_MAX_BYTES / entryBytes, 1, entriesLeft);
    }

    private void apply(LedgerEntries read) {
        try (read) {
            for (LedgerEntry entry : read) {
                OffsetEntry.apply(entry.getEntryBytes(), offsets, claims);
                readBytes += entry.getLength();
                next++;
            }
        }
    }

    private static boolean fewerMaySucceed(@Nullable Throwable failure) {
        return failure instanceof BKException.BKTimeoutException
                || LedgerClient.isAbsentFromBookies(failure)
                || LedgerClient.isBadCopy(failure);
    }

    private boolean isNextLost(@Nullable Throwable failure, Deadline deadline) {
        return LedgerClient.isAbsentFromBookies(failure)
                || (LedgerClient.isBadCopy(failure)
                        && LedgerSurvey.hasNoGoodCopy(client, new EntryPosition(ledgerId, next), deadline));
    }
}
