// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Small files for what is helpful to keep and harmless to lose. They are never synced, archived or checked, so a reader must expect any content.
 * One thread writes at a time; any may read.
 */
public interface ScratchFiles {
    /** By name. */
    Map<String, Long> sizes() throws IOException;

    /** Creates the file if necessary. After an exception, a part of the bytes may have been written. */
    void append(String name, byte[] bytes) throws IOException;

    /** Empty if there is no such file. */
    byte[] read(String name) throws IOException;

    void delete(String name) throws IOException;

    /** For a broker, which has no disk of its own. */
    static ScratchFiles inMemory() {
        return new ScratchFiles() {
            private final Map<String, byte[]> files = new ConcurrentHashMap<>();

            @Override
            public Map<String, Long> sizes() {
                return files.entrySet().stream()
                        .collect(Collectors.toMap(Map.Entry::getKey, file -> (long) file.getValue().length));
            }

            @Override
            public void append(String name, byte[] bytes) {
                byte[] before = read(name);
                byte[] after = Arrays.copyOf(before, before.length + bytes.length);
                System.arraycopy(bytes, 0, after, before.length, bytes.length);
                files.put(name, after);
            }

            @Override
            public byte[] read(String name) {
                return files.getOrDefault(name, new byte[0]);
            }

            @Override
            public void delete(String name) {
                files.remove(name);
            }
        };
    }
}
