// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.producer.KeyBlock;
import io.keptlog.storage.producer.KeyBlockStore;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The full blocks of idempotency keys in a partition's directory. Each is a file {@code {first offset}.keys}, whose checksum the snapshot has. */
record KeyBlockFiles(FileLayer files, Path directory) implements KeyBlockStore<IOException> {
    private static final String EXTENSION = ".keys";

    private Path path(long id) {
        return directory.resolve(String.format(Locale.ROOT, "%020d", id) + EXTENSION);
    }

    @Override
    public long save(long firstOffset, byte[] block) throws IOException {
        DurableFiles.replace(files, path(firstOffset), MemorySegment.ofArray(block));
        return firstOffset;
    }

    @Override
    public byte @Nullable [] load(long id) throws IOException {
        MemorySegment bytes = ChecksummedFile.read(files, path(id), KeyBlock.BYTES_MAX, KeyBlock.BYTES_MAX);
        return bytes == null ? null : bytes.toArray(ValueLayout.JAVA_BYTE);
    }

    /** Also deletes what a crash has left of a block. */
    void deleteAllBut(List<Long> ids) throws IOException {
        Set<Path> kept = ids.stream().map(this::path).collect(Collectors.toSet());
        for (Path file : files.list(directory)) {
            if (String.valueOf(file.getFileName()).contains(EXTENSION) && !kept.contains(file)) {
                DurableFiles.deleteTree(files, file);
            }
        }
    }
}
