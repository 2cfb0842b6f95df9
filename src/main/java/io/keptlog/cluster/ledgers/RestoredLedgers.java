// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.util.concurrent.Uninterruptibles;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.frame.FrameChain;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.Semaphore;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;

/** Opens and finishes the {@link RestoredLog}s of a restore, and limits the memory of their in-flight entries. Thread-safe. */
public final class RestoredLedgers {
    public static final int FRAME_MAX_BYTES = StoredFrame.FRAME_MAX_BYTES;

    /** How long the bookies may take for everything that is on its way. */
    static final int WAIT_MILLIS = 60_000;

    private static final int PENDING_MAX_BYTES = 16 << 20;
    /** Added for each entry, so that small ones do not fill the queues of the bookies. */
    private static final int ENTRY_BYTES = 8 << 10;

    private static final Duration STALLED_AFTER = Duration.ofSeconds(1);
    /** A ledger with a full segment takes up to this much in its partition's list. */
    private static final int LISTED_LEDGER_BYTES = 26;

    private final ClusterMetadata metadata;
    private final LedgerClient client;
    private final PartitionStorage storage;
    private final Runnable requireLock;
    private final ReadMemory readMemory = ReadMemory.ofHeap();
    private final Semaphore pendingBytes = new Semaphore(PENDING_MAX_BYTES, true);

    /** @param requireLock throws if another restore, or a broker, may be using the partitions by now */
    public RestoredLedgers(
            ClusterMetadata metadata, LedgerClient client, BookieMonitor bookieMonitor, Runnable requireLock) {
        this.metadata = metadata;
        this.client = client;
        this.requireLock = requireLock;
        this.storage = new PartitionStorage(
                metadata,
                client,
                bookieMonitor,
                new SharedBytes(PENDING_MAX_BYTES),
                InstantSource.system(),
                readMemory,
                new ConsumerLimit(Integer.MAX_VALUE));
    }

    /** In one partition. */
    public int ledgersMax() {
        return metadata.limits().valueMaxBytes() / LISTED_LEDGER_BYTES;
    }

    public ClusterWriter.Log open(PartitionSpec spec, QuorumPolicy policy) {
        requireLock();
        storage.create(spec);
        var producers = new ProducerSnapshots(client, metadata, () -> policy, PartitionStorage.name(spec), () -> {
            requireLock();
            return true;
        });
        return RestoredLog.open(spec, policy, client.managedLedgers(), producers, this);
    }

    public void delete(PartitionSpec spec) {
        requireLock();
        storage.delete(spec);
    }

    void requireLock() {
        requireLock.run();
    }

    LedgerReader reader(PartitionSpec spec, ManagedLedgerImpl ledger, FrameChain endIfEmpty, Deadline deadline) {
        var entries = new EntryReader(client, spec, readMemory.arriving().share());
        try {
            return new LedgerReader(
                    entries,
                    () -> ManagedLedgers.entries(ledger),
                    endIfEmpty,
                    HighWaterMark.NONE,
                    storage.losses(spec)::gap,
                    readMemory,
                    deadline);
        } catch (RuntimeException e) {
            entries.close();
            throw e;
        }
    }

    /** Waits for room. The entry counts until the connection to its slowest bookie has let it go. */
    ByteBuf pending(byte[] entry) {
        int bytes = entry.length + ENTRY_BYTES;
        var deadline = Deadline.inMillis(WAIT_MILLIS);
        while (!Uninterruptibles.tryAcquireUninterruptibly(pendingBytes, bytes, STALLED_AFTER)) {
            if (deadline.passed()) {
                throw ClusterErrors.unavailable("The bookies take no more entries.");
            }
            client.bookies().dropStalled();
        }
        return new UnpooledHeapByteBuf(UnpooledByteBufAllocator.DEFAULT, entry, entry.length) {
            @Override
            protected void deallocate() {
                super.deallocate();
                pendingBytes.release(bytes);
            }
        };
    }

    /** Replaces the partition's consumer offsets, and records its messages as those of a partition that was in use. */
    void finish(
            PartitionSpec spec,
            QuorumPolicy policy,
            ClusterWriter.Positions positions,
            long epoch,
            HighWaterMark mark) {
        requireLock();
        var deadline = Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
        Long earlier = OffsetRoller.remove(metadata, PartitionStorage.name(spec));
        if (earlier != null) {
            ClusterErrors.await(client.deleteLedger(earlier), deadline, "Ledger " + earlier + " cannot be deleted");
        }
        try (OffsetLedger offsets = storage.openOffsets(spec, policy)) {
            positions.offsets().forEach(one -> offsets.store(one.consumer(), one.offset(), deadline));
            positions.claims().forEach((group, records) -> {
                ClaimLog claims = offsets.claims(group.id());
                claims.append(claims.position(), records, deadline).orElseThrow();
            });
            if (!offsets.drain(Deadline.inMillis(WAIT_MILLIS)) || offsets.broken()) {
                throw ClusterErrors.unavailable(
                        "The bookies have not confirmed the consumer offsets of partition " + spec.ref() + ".");
            }
        }
        storage.recordRestore(spec, epoch, mark);
    }
}
