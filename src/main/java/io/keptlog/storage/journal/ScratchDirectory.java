// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.ScratchFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.Mode;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** Scratch files in a directory, which the first write creates. It leaves the last free space of the disk to messages and acknowledgements. */
public final class ScratchDirectory implements ScratchFiles {
    private static final long FREE_MIN_BYTES = 32 << 20;
    /** No writer makes a longer file. */
    private static final int READ_MAX_BYTES = 1 << 20;

    private final FileLayer files;
    private final Path directory;

    public ScratchDirectory(FileLayer files, Path directory) {
        this.files = files;
        this.directory = directory;
    }

    @Override
    public Map<String, Long> sizes() throws IOException {
        Map<String, Long> sizes = new HashMap<>();
        if (files.isDirectory(directory)) {
            for (Path path : files.list(directory)) {
                if (!files.isDirectory(path)) {
                    try (StoreFile file = files.open(path, Mode.READ)) {
                        sizes.put(String.valueOf(path.getFileName()), file.size());
                    }
                }
            }
        }
        return sizes;
    }

    @Override
    public void append(String name, byte[] bytes) throws IOException {
        Path path = directory.resolve(name);
        boolean isNew = !files.exists(path);
        if (isNew) {
            files.createDirectories(directory);
            if (files.usableBytes(directory) < FREE_MIN_BYTES) {
                throw new FileLayer.NoSpaceException("the disk is nearly full");
            }
        }
        try (StoreFile file = files.open(path, isNew ? Mode.CREATE_NEW : Mode.READ_WRITE)) {
            file.write(MemorySegment.ofArray(bytes), file.size());
        }
    }

    @Override
    public byte[] read(String name) throws IOException {
        try (StoreFile file = files.open(directory.resolve(name), Mode.READ)) {
            byte[] bytes = new byte[(int) Math.min(file.size(), READ_MAX_BYTES)];
            int length = file.read(MemorySegment.ofArray(bytes), 0);
            return length == bytes.length ? bytes : Arrays.copyOf(bytes, length);
        } catch (NoSuchFileException deleted) {
            return new byte[0];
        }
    }

    @Override
    public void delete(String name) throws IOException {
        if (files.exists(directory.resolve(name))) {
            files.delete(directory.resolve(name));
        }
    }
}
