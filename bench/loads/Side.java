// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** One system's Java client, on the topic of a {@link Setup}. */
interface Side extends AutoCloseable {
    /**
     * @param key null for none
     * @param idempotencyKey null for none. The peers have no such thing, and ignore it
     * @param done is called with the receipt or the failure
     */
    Future<?> send(byte[] key, String idempotencyKey, byte[] payload, BiConsumer<Object, Throwable> done);

    void flush();

    /** Starts to read at the first message. */
    Pages read();

    /** Starts workers of a new group at the first message, each with its own connection and the default settings. */
    AutoCloseable work(String group, int workers, Consumer<byte[]> handler) throws Exception;

    @Override
    void close();

    interface Pages extends AutoCloseable {
        /** Gives each payload of the next page to the application. */
        void next(Consumer<byte[]> application);

        @Override
        void close();
    }
}
