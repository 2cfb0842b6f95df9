// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** A file in the data directory's {@code secret/}, which only its owner can read. */
record SecretFile(Path dataDirectory, String name) {
    private static final String DIRECTORY = "secret";
    private static final String FILE_MODE = "rw-------";
    private static final String DIRECTORY_MODE = "rwx------";

    Path path() {
        return dataDirectory.resolve(DIRECTORY).resolve(name);
    }

    boolean exists() {
        return Files.exists(path());
    }

    /** Also restores the file's mode, which a copy may have lost. */
    byte[] read() throws IOException {
        if (isPosix()) {
            Files.setPosixFilePermissions(path(), PosixFilePermissions.fromString(FILE_MODE));
        }
        return Files.readAllBytes(path());
    }

    /** Returns when the bytes are on stable storage. After a crash, the file has either the old bytes or the new ones. */
    void write(byte[] bytes) throws IOException {
        Path directory = dataDirectory.resolve(DIRECTORY);
        Files.createDirectories(directory, mode(DIRECTORY_MODE));
        Path temporary = directory.resolve(name + ".tmp");
        Files.deleteIfExists(temporary);
        try (FileChannel channel = FileChannel.open(
                temporary, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), mode(FILE_MODE))) {
            ByteBuffer buffer = ByteBuffer.wrap(bytes);
            while (buffer.hasRemaining()) {
                channel.write(buffer);
            }
            channel.force(true);
        }
        Files.move(temporary, path(), StandardCopyOption.ATOMIC_MOVE);
        sync(directory);
        sync(dataDirectory);
    }

    private FileAttribute<?>[] mode(String mode) {
        return isPosix()
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode))}
                : new FileAttribute<?>[0];
    }

    /**
     * Syncs a directory on POSIX systems. Windows cannot open a directory, and its file system keeps file names without
     * an fsync.
     */
    private void sync(Path directory) throws IOException {
        if (isPosix()) {
            try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }

    private boolean isPosix() {
        return dataDirectory.getFileSystem().supportedFileAttributeViews().contains("posix");
    }
}
