// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Fault;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import java.util.Collection;
import java.util.List;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * All partition logs of this server. A partition is created in three steps, so that no crash leaves a partial one: {@link #prepare} writes
 * its files to a separate directory, the catalog stores its record, and {@link #open} moves the files into place.
 */
public interface PartitionLogs extends AutoCloseable {
    /**
     * Creates the files of new partitions on stable storage. Afterwards the catalog may name the partitions. May be repeated.
     *
     * @throws io.keptlog.domain.KeptlogException NO_SPACE, SERVER_BUSY, TOO_MANY_PARTITIONS; the next start deletes whatever was created
     */
    void prepare(List<PartitionSpec> specs);

    /**
     * Moves prepared partitions into place and opens them. An earlier incarnation of the same partition goes to the trash first. Skips
     * partitions that were removed after they were prepared.
     */
    void open(List<PartitionSpec> specs);

    /** Returns which broker would own a new partition. It asks no other process. */
    default Placement placement() {
        return Placement.ONE_SERVER;
    }

    /** Deletes the files that {@link #prepare} created, because the catalog refused the partitions. */
    void discard(List<PartitionSpec> specs);

    /**
     * The partition's open log, or null. One map look-up.
     *
     * @throws io.keptlog.domain.KeptlogException the partition exists, but cannot be used for the moment
     */
    @Nullable
    PartitionLog find(PartitionRef ref);

    /** All open logs, in no particular order. */
    Collection<PartitionLog> all();

    /**
     * Closes these logs and deletes their files. Does not wait for readers. May be repeated, also for partitions that are already gone.
     *
     * @return the partitions that are gone; the next start retries the others
     */
    List<Tombstone> remove(Collection<Tombstone> removals);

    /** The logs that are fenced, damaged or read-only now. */
    List<Fault> faults();

    /** Makes no calls. A single node has nobody to compare itself with, and nobody to hand over to. */
    default Fitness fitness() {
        return Fitness.FIT;
    }

    /**
     * Turns the date of a message into the latest time at which it can have been appended, both in microseconds. They differ after a broker's machine was paused.
     * Ask after reading the time that the result is compared with. Makes no calls.
     */
    default LongUnaryOperator latestAppendTimes() {
        return LongUnaryOperator.identity();
    }

    AtRisk atRisk();

    /**
     * Refuses new appends and syncs every log.
     *
     * @return the partitions whose last fsync failed; when empty, everything is on stable storage
     */
    List<PartitionRef> drain(Deadline deadline);

    /** Call when another part of the server did not stop cleanly: {@link #close} then does not mark the shutdown as clean. */
    default void withholdCleanMark() {}

    @Override
    void close();
}
