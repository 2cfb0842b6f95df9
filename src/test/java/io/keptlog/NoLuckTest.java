// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Keeps unseeded random numbers, sleeps and repeated attempts out of the tests that CI runs. */
class NoLuckTest {
    private static final Pattern OUTSIDE_CI = Pattern.compile("(?m)^@Tag\\(\"(bench|scale|release)\"\\)");
    private static final Pattern UNSEEDED = Pattern.compile(
            "Random\\(\\)|Random::new|ThreadLocalRandom(\\.|::)current|Math\\.random|RandomGenerator\\.(of|getDefault)"
                    + "|([sS]eed =|Random\\()[^;]*System\\.(nanoTime|currentTimeMillis)|shuffle\\(\\w+\\)");
    private static final Pattern SLEEP = Pattern.compile(
            "(Thread|SECONDS|MINUTES)\\.sleep\\(|sleepUninterruptibly\\(|Await\\.pause\\(|LockSupport\\.parkNanos\\("
                    + "|\\.during\\(|pollDelay\\((?!Duration\\.ZERO)");

    /** The source of each class that CI may run, by its path below {@code io/keptlog}. */
    private static final Map<String, String> SOURCES = new TreeMap<>();

    @BeforeAll
    static void read() throws IOException {
        for (String module : List.of(".", "clients/keptlog-spring-boot-starter")) {
            Path root = Path.of(module, "src/test/java/io/keptlog");
            try (Stream<Path> files = Files.walk(root)) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    SOURCES.put(root.relativize(file).toString(), Files.readString(file));
                }
            }
        }
        SOURCES.remove("NoLuckTest.java");
        SOURCES.values().removeIf(OUTSIDE_CI.asPredicate());
    }

    @Test
    void randomNumbersComeFromSeeds() {
        requireOnlyIn(
                UNSEEDED,
                "Take a seed from Seeds.",
                // Benchmarks.
                // The serial number of a certificate must be unique, and decides nothing.
                "system/harness/TestAuthority");
    }

    @Test
    void testsWaitForSignalsInsteadOfSleeping() {
        requireOnlyIn(
                SLEEP,
                "Wait for a signal with Await.until, or pass a clock that the test controls.",
                // Benchmarks, the long checks and the harness.
                "bench/",
                "cluster/ledgers/AwayMemberTest",
                "cluster/ledgers/RawAdds",
                "cluster/node/YearLoad",
                "model/server/TwoBrokers",
                "system/harness/Await",
                // The sleep is a fault, chooses the moment of a fault, or makes a handler or a disk slow.
                "client/ClientPipelineTest",
                "client/ClientPrefetchTest",
                "cluster/SlowBookieIT",
                "cluster/chaos/",
                "cluster/ownership/ZooKeeperSessionTest",
                "storage/TailWatchTest",
                "storage/sync/GroupCommitTest",
                "system/ExactlyOnceIT",
                "system/KillUnderLoadIT",
                "system/PowerCutIT",
                // The sleep paces a load.
                "archive/LostDiskIT",
                "archive/MoveIT",
                "system/JobWorkers",
                "system/SoakIT",
                // A real timer of the server must run meanwhile.
                "cluster/node/FourthNodeTest",
                "cluster/ownership/PartitionOwnershipTest",
                "http/LiveReadingTest");
    }

    @Test
    void mavenDoesNotRunAFailedTestAgain() throws IOException {
        for (String file :
                List.of("pom.xml", "clients/pom.xml", "clients/keptlog-spring-boot-starter/pom.xml", ".ci/run")) {
            assertThat(Files.readString(Path.of(file)).contains("rerunFailingTestsCount"))
                    .as("%s reruns failed tests", file)
                    .isFalse();
        }
    }

    /** @param allowed the beginnings of the paths that may contain the pattern */
    private static void requireOnlyIn(Pattern pattern, String advice, String... allowed) {
        assertThat(SOURCES).isNotEmpty();
        assertThat(SOURCES.keySet().stream()
                        .filter(path -> Stream.of(allowed).noneMatch(path::startsWith))
                        .flatMap(path ->
                                pattern.matcher(SOURCES.get(path)).results().map(match -> path + ": " + match.group())))
                .as(advice)
                .isEmpty();
    }
}
