// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.format.Piece;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/** Downloads the objects with the frames that a {@link Transfer} still needs, each once and several at a time. */
final class ObjectFetcher {
    private static final int NAMED_MAX = 5;

    /** Says which frames are missing, and receives the downloaded ones. Several threads call it at once. */
    interface Receiver {
        boolean lacks(ArchivedLog log, List<Extent> extents);

        /** The piece's bytes are valid during the call. */
        void piece(Piece piece, DataObject object, boolean isPack) throws IOException;
    }

    private final ObjectStore store;
    private final int threads;
    private final Receiver receiver;

    /** Keys of the mixed objects that have already been read. */
    private final Set<String> used = ConcurrentHashMap.newKeySet();

    /** Why objects could not be used, by key. */
    private final Map<String, String> failed = new ConcurrentHashMap<>();

    ObjectFetcher(ObjectStore store, int threads, Receiver receiver) {
        this.store = store;
        this.threads = threads;
        this.receiver = receiver;
    }

    /**
     * Downloads the objects that have missing frames.
     *
     * @param lacking the manifest's partitions that still lack frames
     */
    void fetch(List<ArchivedLog> lacking, Manifest manifest) throws IOException {
        // Fetch the mixed objects first. They fill the gaps between the packs, so that each pack's frames can be
        // verified as soon as it arrives.
        fetchMixed(lacking, manifest.mixed());
        List<DataObject> packs = new ArrayList<>();
        for (ArchivedLog log : lacking) {
            log.packs().stream()
                    .filter(pack -> receiver.lacks(log, pack.extents()))
                    .sorted(Comparator.comparing(
                            pack -> pack.extents().getFirst(),
                            Comparator.comparingLong(Extent::segment).thenComparingLong(Extent::from)))
                    .forEach(pack -> packs.add(pack.object()));
        }
        Parallel.forEach(packs, threads, pack -> fetch(pack, true));
    }

    /**
     * Downloads mixed objects until no frames are missing outside the packs. The manifest does not say which mixed
     * object has which frames. A standby lacks only the newest ones, so this goes from the newest object backwards, in
     * batches that double.
     */
    private void fetchMixed(List<ArchivedLog> logs, List<DataObject> mixed) throws IOException {
        used.retainAll(mixed.stream().map(DataObject::key).collect(Collectors.toSet()));
        for (long step = 1; ; step *= 2) {
            List<ArchivedLog> lacking = logs.stream()
                    .filter(log -> receiver.lacks(log, log.unpacked()))
                    .toList();
            List<DataObject> next = Manifest.neededBy(lacking, mixed).reversed().stream()
                    .filter(object -> !used.contains(object.key()) && !hasFailed(object.key()))
                    .limit(step)
                    .toList();
            if (next.isEmpty()) {
                return;
            }
            Parallel.forEach(next, threads, object -> fetch(object, false));
            next.stream().map(DataObject::key).filter(key -> !hasFailed(key)).forEach(used::add);
        }
    }

    private void fetch(DataObject object, boolean isPack) throws IOException {
        try {
            object.read(store, piece -> receiver.piece(piece, object, isPack));
        } catch (DamagedArchiveException e) {
            failed.put(object.key(), String.valueOf(e.getMessage()));
        }
    }

    /** Allows the mixed objects to be read again. Call this when a partition is new, or has discarded its frames. */
    void forgetUsed() {
        used.clear();
    }

    void forgetFailures() {
        failed.clear();
    }

    boolean hasFailed(String key) {
        return failed.containsKey(key);
    }

    /** Returns why the first few failed objects could not be used. Each sentence is followed by a space. */
    String failures() {
        return new TreeMap<>(failed)
                .values().stream().limit(NAMED_MAX).map(why -> why + " ").collect(Collectors.joining());
    }
}
