// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.google.common.base.Suppliers;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.ArchivedCluster;
import java.time.Duration;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The free space on the disks of a cluster's bookies. */
public final class BookieDisks implements DiskSpace {
    private static final Logger LOG = LoggerFactory.getLogger(BookieDisks.class);
    private static final Duration ASKED_EVERY = Duration.ofSeconds(5);

    private final Supplier<Boolean> shortage;
    private final Predicate<PartitionRef> lacksRoom;

    /** @param lacksRoom whether the bookies are too full to store a partition's next messages */
    public BookieDisks(ArchivedCluster cluster, Predicate<PartitionRef> lacksRoom) {
        this.shortage = Suppliers.memoizeWithExpiration(() -> isShort(cluster), ASKED_EVERY);
        this.lacksRoom = lacksRoom;
    }

    @Override
    public boolean isShort() {
        return shortage.get();
    }

    private static boolean isShort(ArchivedCluster cluster) {
        try {
            return 1 - cluster.diskUsed() < FREE_SHARE_MIN;
        } catch (KeptlogException e) {
            LOG.debug("The free space of the bookies is unknown, so no topic is refused for it: {}", e.reason());
            return false;
        }
    }

    @Override
    public boolean isFullFor(PartitionRef partition) {
        return lacksRoom.test(partition);
    }
}
