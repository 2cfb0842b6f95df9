// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.zookeeper.KeeperException;
import org.junit.jupiter.api.Test;

class ClusterErrorsTest {
    private static String reason(Throwable cause) {
        return ClusterErrors.unavailable("It failed", new ExecutionException(cause))
                .reason();
    }

    @Test
    void clientsGetPlainWordsAndNoTextOfALibrary() {
        assertThat(reason(new BKException.BKBookieHandleNotAvailableException()))
                .isEqualTo("It failed: a bookie cannot be reached.");
        assertThat(reason(ManagedLedgerImpl.createManagedLedgerException(BKException.Code.NotEnoughBookiesException)))
                .isEqualTo("It failed: too few bookies are available.");
        assertThat(reason(ManagedLedgerImpl.createManagedLedgerException(BKException.Code.NoSuchEntryException)))
                .isEqualTo("It failed: the bookies do not have the entry.");
        assertThat(reason(new MetadataStoreException(new KeeperException.ConnectionLossException())))
                .isEqualTo("It failed: no connection to ZooKeeper.");
        assertThat(reason(new MetadataStoreException("KeeperErrorCode = Marshalling for /keptlog/streams")))
                .contains("in the broker's log")
                .doesNotContain("/keptlog");
    }

    @Test
    void noFailureAfterAnAppendSaysThatNothingWasStored() {
        assertThat(List.of(
                        new IndexOutOfBoundsException(),
                        ClusterErrors.notPrimary(),
                        new KeptlogException(ErrorCode.PARTITION_DAMAGED, "Damaged.")))
                .allSatisfy(e -> assertThat(ClusterErrors.afterAppend(e).code()).isEqualTo(ErrorCode.PRODUCE_TIMEOUT));
    }
}
