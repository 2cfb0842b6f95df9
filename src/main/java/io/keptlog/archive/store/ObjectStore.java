// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Objects under keys such as {@code commits/7}. An object is visible whole or not at all, and is durable when its put returns. A call that
 * throws may have taken effect. Messages of exceptions contain no secrets and no local paths. Thread-safe.
 */
public interface ObjectStore extends Closeable {
    /**
     * The size limit for reading an object. It has room for the largest possible batch, added to an object that was
     * nearly full.
     */
    int OBJECT_MAX_BYTES = 600 << 20;

    /** Makes the place ready for keys that begin with these prefixes, each of which ends with a slash. */
    default void prepare(List<String> prefixes) throws IOException {}

    /**
     * @return null when there is no such object
     * @throws UnreadableObjectException it exists, but its bytes cannot be had
     */
    byte @Nullable [] get(String key) throws IOException;

    /** Stores the remaining bytes of a heap buffer, which stays unchanged. */
    void put(String key, ByteBuffer content) throws IOException;

    /**
     * Stores the object unless the key is taken. Some stores ignore the condition and always return true.
     *
     * @return false when the key is taken, perhaps by an earlier try of this very call
     * @throws ConditionRefusedException the store has no conditional writes
     */
    boolean create(String key, byte[] content) throws IOException;

    /** Deletes an object. It is not an error if the object does not exist. */
    void delete(String key) throws IOException;

    /**
     * Passes keys to the visitor, in any order, until it returns false. The listing may be out of date.
     *
     * @param prefix ends with a slash, or is empty to see whether the place contains anything
     */
    void list(String prefix, Predicate<String> visitor) throws IOException;

    /** As {@link #list}, but only the keys that sort after this one. */
    default void listAfter(String prefix, String afterKey, Predicate<String> visitor) throws IOException {
        list(prefix, key -> key.compareTo(afterKey) <= 0 || visitor.test(key));
    }

    /** Returns how many calls in parallel give the best throughput with this store. */
    default int parallelism() {
        return 1;
    }

    /** Whether losing the device of this directory may destroy the objects too. */
    default boolean sharesDeviceWith(Path directory) throws IOException {
        return false;
    }

    @Override
    default void close() {}

    /**
     * An object exists but cannot be read, for example because of a bad sector or a move to cold storage. A missing
     * permission causes an ordinary IOException instead.
     */
    final class UnreadableObjectException extends IOException {
        private final String reason;

        public UnreadableObjectException(String key, String reason, @Nullable Throwable cause) {
            super("The archive cannot read " + key + ": " + reason, cause);
            this.reason = reason;
        }

        public String reason() {
            return reason;
        }
    }

    /** The store does not support conditional writes, and has stored nothing. */
    final class ConditionRefusedException extends IOException {
        public ConditionRefusedException(Throwable cause) {
            super("The store has no conditional writes.", cause);
        }
    }
}
