// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.JournalCopy;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The next commit while it is being built: the last commit's partitions and objects, plus what was uploaded since. It
 * outlives a failed attempt, so the next one continues where that stopped. An uploaded object is either added by the
 * next commit or never used. For one thread.
 */
final class PendingCommit {
    private final ObjectStore store;
    private final Throttle throttle;
    private final LongSupplier nextCommit;
    private final Map<PartitionRef, ArchivedLog> logs = new TreeMap<>(Comparator.comparingInt(PartitionRef::streamId)
            .thenComparingInt(PartitionRef::topicId)
            .thenComparingInt(PartitionRef::partitionId));
    private List<DataObject> mixed;

    /** The {@link ArchivedLog#copy} ids of the archived logs that are known to match the source's logs. */
    private final Set<Long> matching = new HashSet<>();

    /**
     * The {@link ArchivedLog#copy} ids of the archived logs that cannot be repacked, and must be uploaded again
     * instead.
     */
    private final Set<Long> unrepeatable = new HashSet<>();

    /**
     * The archived logs that a new upload is replacing, by the new upload's {@link ArchivedLog#copy}. Each is put back
     * if its replacement is incomplete at the next commit.
     */
    private final Map<Long, ArchivedLog> replaced = new HashMap<>();

    PendingCommit(Manifest committed, ObjectStore store, Throttle throttle, LongSupplier nextCommit) {
        this.store = store;
        this.throttle = throttle;
        this.nextCommit = nextCommit;
        this.logs.putAll(committed.logs());
        this.mixed = new ArrayList<>(committed.mixed());
    }

    Collection<ArchivedLog> logs() {
        return logs.values();
    }

    @Nullable
    ArchivedLog find(PartitionRef ref) {
        return logs.get(ref);
    }

    ArchivedLog get(PartitionRef ref) {
        return Objects.requireNonNull(logs.get(ref));
    }

    void put(ArchivedLog log) {
        logs.put(log.ref(), log);
    }

    void retain(Set<PartitionRef> refs) {
        logs.keySet().retainAll(refs);
        matching.retainAll(logs.values().stream().map(ArchivedLog::copy).collect(Collectors.toSet()));
    }

    boolean matches(ArchivedLog log) {
        return matching.contains(log.copy());
    }

    void markMatching(ArchivedLog log) {
        matching.add(log.copy());
    }

    void requestRenewal(ArchivedLog log) {
        unrepeatable.add(log.copy());
    }

    boolean wantsRenewal(ArchivedLog log) {
        return unrepeatable.contains(log.copy());
    }

    /**
     * Starts to upload a partition again from its beginning. The next commit uses the new upload only if it has reached
     * the old one's end by then.
     */
    ArchivedLog renew(ArchivedLog old, PartitionSpec spec) {
        ArchivedLog log = ArchivedLog.empty(spec);
        unrepeatable.remove(old.copy());
        replaced.put(log.copy(), old);
        put(log);
        markMatching(log);
        return log;
    }

    List<DataObject> mixed() {
        return mixed;
    }

    /** Uploads the builder's frames, and empties it. */
    DataObject upload(ObjectBuilder builder) throws IOException {
        ByteBuffer content = builder.finish();
        var object = DataObject.of(nextCommit.getAsLong(), content);
        throttle.before(object.sizeBytes());
        store.put(object.key(), content);
        builder.clear();
        return object;
    }

    /** Appends an extent to the list, and merges it with the last one if it directly follows that. */
    static void join(List<Extent> extents, Extent next) {
        boolean continues = !extents.isEmpty()
                && extents.getLast().segment() == next.segment()
                && extents.getLast().to() == next.from();
        extents.add(continues ? new Extent(next.segment(), extents.removeLast().from(), next.to()) : next);
    }

    /**
     * Returns the manifest for the next commit. It first undoes new uploads that are incomplete, and drops the mixed
     * objects that no partition needs any more.
     */
    Manifest manifest(Manifest.Summary summary, JournalCopy catalog, JournalCopy offsets) {
        replaced.forEach((copy, old) -> {
            ArchivedLog log = find(old.ref());
            if (log != null && log.copy() == copy && log.endOffset() < old.endOffset()) {
                put(old);
                markMatching(old);
            }
        });
        replaced.clear();
        mixed = new ArrayList<>(Manifest.neededBy(logs.values(), mixed));
        return new Manifest(summary, logs, mixed, catalog, offsets);
    }
}
