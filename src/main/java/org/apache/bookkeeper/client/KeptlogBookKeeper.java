// SPDX-License-Identifier: Apache-2.0
package org.apache.bookkeeper.client;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.proto.BookieClient;
import org.apache.bookkeeper.proto.BookieClientImpl;
import org.apache.bookkeeper.proto.BookkeeperInternalCallbacks.WriteCallback;
import org.apache.bookkeeper.proto.KeptlogBookieClient;
import org.apache.bookkeeper.stats.StatsLogger;
import org.apache.zookeeper.ZooKeeper;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A BookKeeper client whose ledger handles reach the bookies through a {@link BookieClient} of ours. This class is in the
 * library's package because what it needs is package-private.
 */
@NullMarked
@SuppressWarnings("try") // The library's close can be interrupted.
public final class KeptlogBookKeeper extends BookKeeper {
    private final BookieClientImpl connections;
    private volatile @Nullable BookieClient forHandles;

    public KeptlogBookKeeper(ClientConfiguration conf, ZooKeeper zooKeeper, StatsLogger stats)
            throws IOException, InterruptedException, BKException {
        super(conf, zooKeeper, null, null, stats, null, null, null);
        connections = new KeptlogBookieClient(
                (BookieClientImpl) super.getBookieClient(),
                conf,
                eventLoopGroup,
                getClientCtx(),
                stats,
                getBookieAddressResolver());
        forHandles = connections;
    }

    /** Reaches the bookies directly. */
    public BookieClientImpl connections() {
        return connections;
    }

    /**
     * The bookies that get an entry, if its ledger does not need all of them. Call it only while the add is being sent.
     *
     * @param add the callback that a ledger handle has given with it
     * @return empty if each must answer, and during a recovery
     */
    public static List<BookieId> writeSetWithSpareCopy(WriteCallback add) {
        if (!(add instanceof PendingAddOp op) || op.isRecoveryAdd) {
            return List.of();
        }
        LedgerMetadata ledger = op.lh.getLedgerMetadata();
        if (ledger.getAckQuorumSize() == ledger.getWriteQuorumSize()) {
            return List.of();
        }
        var bookies = new ArrayList<BookieId>(ledger.getWriteQuorumSize());
        for (int i = 0; i < ledger.getWriteQuorumSize(); i++) {
            bookies.add(op.ensemble.get(op.lh.distributionSchedule.getWriteSetBookieIndex(op.entryId, i)));
        }
        return bookies;
    }

    public void sendThrough(BookieClient client) {
        forHandles = client;
    }

    @Override
    public void close() throws BKException, InterruptedException {
        connections.close();
        super.close();
    }

    @Override
    BookieClient getBookieClient() {
        BookieClient ours = forHandles;
        return ours == null ? super.getBookieClient() : ours;
    }
}
