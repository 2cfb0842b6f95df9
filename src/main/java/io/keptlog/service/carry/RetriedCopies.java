// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions.DeadLetterTopic;
import io.keptlog.storage.Catalog;
import java.time.Duration;

/**
 * For the dead letters whose originals a release before 0.3.0 has deleted. Until {@link CarryCleaner} has carried them, one that was retried
 * holds back the retention of its copy. Thread-safe.
 */
public final class RetriedCopies {
    private static final int ASKING_MAX_MILLIS = 5_000;

    private final Catalog catalog;
    private final ClaimRouter router;

    /** The incarnations of the partitions that have no such dead letter any more, until the catalog says so. */
    private final Cache<Long, Boolean> independent =
            Caffeine.newBuilder().expireAfterAccess(Duration.ofDays(2)).build();

    public RetriedCopies(Catalog catalog, ClaimRouter router) {
        this.catalog = catalog;
        this.router = router;
    }

    boolean mayNeedCopies(PartitionSpec source) {
        return independent.getIfPresent(source.incarnation()) == null && !isStored(source);
    }

    void needsNoCopies(PartitionSpec source) {
        independent.put(source.incarnation(), true);
    }

    /** Stores that the partition needs no copies, so that no later start searches it again. */
    void storeIndependence(PartitionSpec source) {
        if (isStored(source)) {
            return;
        }
        PartitionRef ref = source.ref();
        catalog.change(state -> {
            if (!state.has(source)) {
                throw new KeptlogException(
                        ErrorCode.PARTITION_NOT_FOUND, "Partition " + ref + " was deleted or purged.");
            }
            return new CatalogChange.CopiesAdopted(ref.streamId(), ref.topicId(), ref.partitionId());
        });
    }

    private boolean isStored(PartitionSpec source) {
        CatalogState state = catalog.state();
        PartitionRef ref = source.ref();
        TopicEntry topic = state.findTopic(ref.streamId(), ref.topicId());
        return topic != null
                && state.has(source)
                && topic.partitions().get(ref.partitionId()).copiesAdopted();
    }

    /**
     * The oldest message of this partition that such a job needs, or {@link Long#MAX_VALUE}.
     *
     * @throws KeptlogException a group could not be asked
     */
    long oldestNeeded(PartitionSpec partition) {
        PartitionRef ref = partition.ref();
        StreamEntry stream = catalog.state().streams().get(ref.streamId());
        long oldest = Long.MAX_VALUE;
        if (stream == null) {
            return oldest;
        }
        var call = new ClaimCall.OldestNeededCopy(
                new DeadLetterCopy.Partition(ref.topicId(), ref.partitionId(), partition.incarnation()));
        for (TopicEntry topic : stream.topics().values()) {
            for (GroupEntry group : topic.groups().values()) {
                DeadLetterTopic target = group.options().deadLetterTopic();
                if (group.claimed() && target != null && target.topicId() == ref.topicId()) {
                    for (PartitionSpec source :
                            topic.specs().stream().filter(this::mayNeedCopies).toList()) {
                        oldest = Math.min(
                                oldest, router.call(source, group.id(), call, Deadline.inMillis(ASKING_MAX_MILLIS)));
                    }
                }
            }
        }
        return oldest;
    }
}
