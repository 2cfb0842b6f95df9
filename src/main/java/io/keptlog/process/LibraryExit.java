// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Notices that ZooKeeper, BookKeeper or Pulsar has given up and called {@code System.exit}. That would begin a graceful
 * stop, which waits for the very thread that has called, and ends with the exit code of SIGTERM. A supervisor would then
 * not start the process again.
 */
public final class LibraryExit {
    private LibraryExit() {}

    /** @param exits is told why, at the beginning of the stop, and should halt the process */
    public static void watch(Consumer<String> exits) {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(
                        () -> Thread.getAllStackTraces().values().stream()
                                .flatMap(stack -> callerOfExit(stack).stream())
                                .findFirst()
                                .ifPresent(caller ->
                                        exits.accept(caller + " has given up, and the lines before this one say why.")),
                        "library-exit"));
    }

    /** A signal does not pass through {@code Runtime.exit}. */
    private static Optional<String> callerOfExit(StackTraceElement[] stack) {
        return Stream.of(stack)
                .dropWhile(frame -> !(frame.getClassName().equals(Runtime.class.getName())
                        && frame.getMethodName().equals("exit")))
                .map(StackTraceElement::getClassName)
                .filter(name -> !name.startsWith("java."))
                .findFirst()
                .flatMap(name -> Stream.of("ZooKeeper", "BookKeeper", "Pulsar")
                        .filter(library -> name.startsWith("org.apache." + library.toLowerCase(Locale.ROOT)))
                        .findFirst());
    }
}
