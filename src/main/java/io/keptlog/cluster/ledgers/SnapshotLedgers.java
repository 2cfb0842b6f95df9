// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.producer.KeyBlockStore;
import io.keptlog.storage.producer.ProducerSnapshot;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.jspecify.annotations.Nullable;

/** Writes and reads the snapshots of one partition's producers, and their blocks of idempotency keys. Each is a closed ledger with one entry. Thread-safe. */
final class SnapshotLedgers {
    private static final int WAIT_MILLIS = 10_000;
    /** A million keys are 245 blocks. */
    private static final int READS_AT_ONCE = 16;

    private final LedgerClient client;
    private final Supplier<QuorumPolicy> policy;
    private final String label;

    /** @param label tells an operator what the ledgers belong to */
    SnapshotLedgers(LedgerClient client, Supplier<QuorumPolicy> policy, String label) {
        this.client = client;
        this.policy = policy;
        this.label = label;
    }

    /** Returns the snapshot's ledger. */
    long write(ProducerSnapshot snapshot) {
        return create(snapshot.encode(new Blocks()));
    }

    /** Null if the ledger or one of its blocks does not exist, or none of its bookies has a good copy. */
    @Nullable
    ProducerSnapshot read(long ledgerId) {
        byte[] bytes = await(ledgerId, entry(ledgerId));
        if (bytes == null) {
            return null;
        }
        var blocks = new Blocks();
        ProducerSnapshot snapshot = ProducerSnapshot.decode(bytes, blocks);
        if (snapshot == null && !blocks.missing) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_DAMAGED, "Ledger " + ledgerId + " is not a snapshot of producers.");
        }
        return snapshot;
    }

    /** See {@link LedgerRepair#restoreOnlyEntry}. */
    void restoreCopies(long ledgerId, Deadline deadline) {
        new LedgerRepair(client, RepairRoom.UNLIMITED, bytes -> {}).restoreOnlyEntry(ledgerId, deadline);
    }

    /** For one snapshot and one thread. */
    private final class Blocks implements KeyBlockStore<RuntimeException> {
        private final Deque<Long> announced = new ArrayDeque<>();
        private final Map<Long, CompletableFuture<byte[]>> reading = new HashMap<>();
        private int atOnce = READS_AT_ONCE;
        private boolean missing;

        @Override
        public long save(long firstOffset, byte[] block) {
            return create(block);
        }

        @Override
        public void prefetch(List<Long> ids) {
            announced.addAll(ids);
        }

        @Override
        public byte @Nullable [] load(long id) {
            while (reading.size() < atOnce && !announced.isEmpty()) {
                long next = announced.remove();
                reading.put(next, entry(next));
            }
            announced.remove(id);
            CompletableFuture<byte[]> begun = reading.remove(id);
            byte[] block;
            try {
                block = await(id, begun == null ? entry(id) : begun);
            } catch (KeptlogException e) {
                // It may have timed out among the others, and the next opening would ask for as many again.
                atOnce = 1;
                block = await(id, entry(id));
            }
            missing |= block == null;
            return block;
        }
    }

    private CompletableFuture<byte[]> entry(long ledgerId) {
        return client.openLedger(ledgerId)
                .thenCompose(handle -> handle.readAsync(0, 0)
                        .thenApply(entries -> {
                            try (entries) {
                                return entries.getEntry(0).getEntryBytes();
                            }
                        })
                        .whenComplete((bytes, failure) -> {
                            var ignored = handle.closeAsync();
                        }));
    }

    private byte @Nullable [] await(long ledgerId, CompletableFuture<byte[]> entry) {
        try {
            return Deadline.inMillis(WAIT_MILLIS).get(entry);
        } catch (ExecutionException | TimeoutException e) {
            if (LedgerClient.isMissing(e.getCause()) || LedgerClient.isAbsentFromBookies(e.getCause())) {
                return null;
            }
            if (LedgerClient.isBadCopy(e.getCause())
                    && LedgerSurvey.hasNoGoodCopy(
                            client, new EntryPosition(ledgerId, 0), Deadline.inMillis(WAIT_MILLIS))) {
                return null;
            }
            throw ClusterErrors.unavailable("The state of the idempotent producers cannot be read", e);
        }
    }

    private long create(byte[] entry) {
        var deadline = Deadline.inMillis(WAIT_MILLIS);
        try {
            WriteHandle ledger = deadline.get(client.createLedger(policy.get(), label.getBytes(UTF_8)));
            deadline.get(ledger.appendAsync(entry));
            deadline.get(ledger.closeAsync());
            return ledger.getId();
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The state of the idempotent producers cannot be stored", e);
        }
    }
}
