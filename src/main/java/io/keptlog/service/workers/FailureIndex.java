// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.service.workers.FailureCodec.Job;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;

/**
 * Remembers which jobs each file of failures names, so that a lookup reads only the files that concern its jobs. Most
 * jobs have never failed, and a group can have hundreds of files. The first search that reads a file adds it to the
 * index. Thread-safe.
 */
final class FailureIndex {
    private static final int HEAP_MAX_BYTES = 2 << 20;

    /** The heap of one file's entry, without its jobs. */
    private static final int ENTRY_BYTES = 200;

    private final DetailFiles files;
    private final Cache<String, Entry> byFile = Caffeine.newBuilder()
            .maximumWeight(HEAP_MAX_BYTES)
            .<String, Entry>weigher((name, entry) -> ENTRY_BYTES + Integer.BYTES * entry.jobHashes.length)
            .executor(Runnable::run)
            .build();

    /**
     * @param fileBytes the file's size when it was read. The entry is outdated once the file has grown
     * @param jobHashes sorted
     */
    @SuppressWarnings("ArrayRecordComponent") // Entries are never compared.
    private record Entry(long fileBytes, int[] jobHashes) {
        boolean hasAny(int[] hashes) {
            for (int hash : hashes) {
                if (Arrays.binarySearch(jobHashes, hash) >= 0) {
                    return true;
                }
            }
            return false;
        }
    }

    FailureIndex(DetailFiles files) {
        this.files = files;
    }

    /**
     * Visits the group's records that name one of these jobs, and some others, beginning with the newest.
     *
     * @param visitor returns whether the search goes on with older records
     */
    void search(String groupName, Collection<Job> jobs, Predicate<ByteBuffer> visitor) throws IOException {
        int[] wanted = jobs.stream().mapToInt(Job::hashCode).toArray();
        for (DetailFiles.Version file : files.versions(groupName, null)) {
            Entry known = byFile.getIfPresent(file.name());
            boolean isCurrent = known != null && known.fileBytes == file.size();
            if (known != null && isCurrent && !known.hasAny(wanted)) {
                continue;
            }
            List<ByteBuffer> records = files.read(file);
            if (!isCurrent) {
                byFile.put(file.name(), new Entry(file.size(), jobHashes(records)));
            }
            for (ByteBuffer record : records) {
                if (!visitor.test(record)) {
                    return;
                }
            }
        }
    }

    private static int[] jobHashes(List<ByteBuffer> records) {
        return records.stream()
                .flatMap(record -> FailureCodec.jobs(record.duplicate()).stream())
                .mapToInt(Job::hashCode)
                .sorted()
                .toArray();
    }
}
