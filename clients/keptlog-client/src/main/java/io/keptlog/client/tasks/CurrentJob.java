// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Set;

/** Tells the calls of {@link Jobs} whether their thread runs a handler, and on which queues its worker works. */
record CurrentJob(String stream, Set<String> queues) {
    /** A worker binds this around each handler. */
    static final ScopedValue<CurrentJob> SCOPE = ScopedValue.newInstance();

    static boolean isRunning() {
        return SCOPE.isBound();
    }

    /** Whether this thread's worker takes the jobs of that queue, so that the thread must not wait for one. */
    static boolean worksOn(String stream, String queue) {
        return isRunning()
                && SCOPE.get().stream.equals(stream)
                && SCOPE.get().queues.contains(queue);
    }
}
