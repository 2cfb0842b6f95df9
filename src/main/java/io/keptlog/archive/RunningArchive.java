// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.storage.Archive;

/** The life cycle of background archiving, which the server starts and stops. {@link Archiver} implements it for one node, and {@link BrokerArchive} for a broker. */
public interface RunningArchive extends Archive, AutoCloseable {
    void start();

    /** The first step of a stop: it ends the waits of writers for the archive, so that the web server can finish. */
    void endWaits();

    /** Makes a last commit if the store is quick enough. Call while the logs are open. */
    @Override
    void close();
}
