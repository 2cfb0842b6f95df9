// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.opentest4j.TestAbortedException;

/**
 * Where the variable FAIL_ON_SKIP is set, as in .ci/run, a test fails instead of skipping itself because a server, a client or a tool is missing.
 * pom.xml registers it for all tests.
 */
public final class FailOnSkip implements TestExecutionExceptionHandler, LifecycleMethodExecutionExceptionHandler {
    /** The classes whose assumptions may still fail. */
    private static final Set<String> MAY_SKIP = Set.of(
            // They need something of the kernel that a good machine may lack: IPv6, or a file system with holes and a
            // page cache.
            "io.keptlog.cluster.bookies.ConfiguredBookiesTest",
            "io.keptlog.cluster.ownership.ForwardingTest",
            "io.keptlog.storage.log.ColdReadsTest",
            "io.keptlog.storage.log.format.FrameScannerTest",
            // It runs on request, with -Diggy.cli.
            "io.keptlog.system.IggyCliIT");

    public static boolean applies() {
        return System.getenv("FAIL_ON_SKIP") != null;
    }

    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw inThisBuild(thrown);
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw inThisBuild(thrown);
    }

    @Override
    public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw inThisBuild(thrown);
    }

    private static Throwable inThisBuild(Throwable thrown) {
        if (!applies() || !(thrown instanceof TestAbortedException)) {
            return thrown;
        }
        boolean allowed = Stream.of(thrown.getStackTrace())
                .map(StackTraceElement::getClassName)
                .filter(name -> name.startsWith("io.keptlog."))
                .limit(1)
                .anyMatch(MAY_SKIP::contains);
        return allowed
                ? thrown
                : new AssertionError("FAIL_ON_SKIP forbids skipping this test. " + thrown.getMessage(), thrown);
    }
}
