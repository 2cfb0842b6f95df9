// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Fault;
import io.keptlog.domain.PartitionSpec;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Consumer offsets. They belong to one incarnation of a partition: a partition that is created again under the same number starts without
 * any. Writes for one consumer are applied in call order; each returns the record number to wait for on {@link #syncTarget}.
 * Reading, storing and deleting throw INVALID_IDENTIFIER for the offset of another name ({@link ConsumerKey#requireOwnerOf}).
 */
public interface OffsetStore extends AutoCloseable {
    OptionalLong get(PartitionSpec partition, ConsumerKey consumer);

    /**
     * @return the record number to wait for with {@code syncTarget(partition).await…}
     * @throws io.keptlog.domain.KeptlogException OFFSETS_FENCED, NO_SPACE, TOO_MANY_CONSUMER_OFFSETS, SERVER_BUSY: the offset was not stored
     */
    long store(PartitionSpec partition, ConsumerKey consumer, long offset);

    /**
     * @return as {@link #store}
     * @throws io.keptlog.domain.KeptlogException CONSUMER_OFFSET_NOT_FOUND, OFFSETS_FENCED, NO_SPACE: nothing changed
     */
    long delete(PartitionSpec partition, ConsumerKey consumer);

    /** Deletes the offsets of one consumer, for example of a deleted group, in these partitions. */
    void forget(List<PartitionSpec> partitions, ConsumerKey consumer);

    /** Deletes all offsets of deleted partitions. Cheap: the space is freed by the next compaction. */
    void forget(List<PartitionSpec> partitions);

    /** Lists the consumers that have an offset in the partition. */
    List<ConsumerOffset> list(PartitionSpec partition);

    /**
     * Returns the consumer's offset before a recovery moved it back to the end of a shorter log, unless the consumer has stored or deleted its offset since. The
     * consumer may have read messages up to this offset that no longer exist.
     */
    default OptionalLong takenBack(PartitionSpec partition, ConsumerKey consumer) {
        return OptionalLong.empty();
    }

    /** Waits for the offset writes of this partition's topic. */
    SyncTarget syncTarget(PartitionSpec partition);

    List<Fault> faults();

    @Override
    void close();

    /** A consumer and its offset. */
    record ConsumerOffset(ConsumerKey consumer, long offset) {
        /** This offset in place of an earlier one. The name under which the consumer was first stored stays. */
        public ConsumerOffset replacing(@Nullable ConsumerOffset earlier) {
            if (earlier == null || (earlier.consumer().name() == null && consumer.name() != null)) {
                return this;
            }
            return new ConsumerOffset(earlier.consumer(), offset);
        }
    }
}
