// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** The end of the JVM, for example after SIGTERM. */
public final class Shutdown {
    private Shutdown() {}

    /** Whether shutdown hooks have been started. The JVM tells this only by refusing new ones. */
    public static boolean hasBegun() {
        var probe = new Thread(() -> {});
        try {
            Runtime.getRuntime().addShutdownHook(probe);
            Runtime.getRuntime().removeShutdownHook(probe);
            return false;
        } catch (IllegalStateException e) {
            return true;
        }
    }
}
