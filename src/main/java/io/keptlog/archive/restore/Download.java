// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/** Fetches the objects that some partitions need, each once and several at a time, and hands their pieces to those partitions. */
final class Download {
    /** Of the heap, for an object and its blocks, and the same again as garbage. */
    private static final long THREAD_BYTES = 48 << 20;

    private final ObjectStore store;
    private final ProgressListener progress;
    private final int threads;
    private final Map<Long, LogAssembly> byCopy = new LinkedHashMap<>();

    /** Why objects could not be used, by key. */
    private final Map<String, String> failed = new ConcurrentHashMap<>();

    Download(ObjectStore store, List<LogAssembly> logs, ProgressListener progress) {
        this.store = store;
        this.progress = progress;
        this.threads = Math.clamp(Runtime.getRuntime().maxMemory() / THREAD_BYTES, 1, store.parallelism());
        logs.forEach(log -> byCopy.put(log.log().copy(), log));
    }

    void prepare() throws IOException {
        progress.begins(
                byCopy.values().stream().mapToLong(log -> log.log().sizeBytes()).sum());
        Parallel.forEach(List.copyOf(byCopy.values()), threads, log -> advanced(log.prepare()));
    }

    /** @param manifest that of the restored commit, or a later one: frames do not move, so its objects serve as well */
    void fetch(Manifest manifest) throws IOException {
        List<DataObject> objects = new ArrayList<>();
        List<ArchivedLog> inMixed = new ArrayList<>();
        for (ArchivedLog log : manifest.logs().values()) {
            LogAssembly assembly = byCopy.get(log.copy());
            if (assembly != null) {
                log.packs().stream()
                        .filter(pack -> assembly.lacksAny(pack.extents()))
                        .forEach(pack -> objects.add(pack.object()));
                if (assembly.lacksAny(log.unpacked())) {
                    inMixed.add(log);
                }
            }
        }
        // These first, so that each segment is complete, and can be verified, right after its last pack.
        objects.addAll(0, Manifest.neededBy(inMixed, manifest.mixed()));
        Parallel.forEach(objects, threads, this::fetch);
    }

    private void fetch(DataObject object) throws IOException {
        try {
            object.read(store, piece -> {
                LogAssembly log = byCopy.get(piece.copy());
                if (log != null) {
                    advanced(log.put(piece));
                }
            });
        } catch (DamagedArchiveException e) {
            failed.put(object.key(), String.valueOf(e.getMessage()));
        }
    }

    private synchronized void advanced(long bytes) {
        progress.advanced(bytes);
    }

    List<LogAssembly> broken() {
        return byCopy.values().stream().filter(log -> !log.isWhole()).toList();
    }

    boolean hasFailed(String key) {
        return failed.containsKey(key);
    }

    /** A sentence for each object that could not be used. */
    Collection<String> failed() {
        return new TreeMap<>(failed).values();
    }

    void finish(long nowMicros) throws IOException {
        Parallel.forEach(List.copyOf(byCopy.values()), threads, log -> log.finish(nowMicros));
    }
}
