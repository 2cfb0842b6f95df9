// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** As {@link CompatibilityTest}, for the directories of three nodes. */
class NodesCompatibilityIT {
    /** An epoch counts a partition's openings, and so depends on which node was ready first. */
    private static final Pattern EPOCH = Pattern.compile("epoch is \"?\\d+\"? instead of \"?\\d+\"?$");

    @TempDir
    Path directory;

    static Stream<Path> sets() throws IOException {
        return CompatibilityTest.olderSets().filter(set -> Files.exists(set.resolve("nodes.zip")));
    }

    @Tag("long")
    @Test
    void theNodesOfTheLastReleaseOpenWithEverythingInThem() throws IOException {
        threeNodesOpenWithEverythingInThem(CompatibilityTest.newestSet());
    }

    @Tag("release")
    @ParameterizedTest
    @MethodSource("sets")
    void threeNodesOpenWithEverythingInThem(Path set) throws IOException {
        Archive.unpack(set.resolve("nodes.zip"), directory);
        Answers answers = Answers.read(set.resolve("nodes.answers"));

        try (var nodes = new StoredNodes(directory, livingAt(answers.time()), CompatibilitySetMaker.PATIENT)) {
            assertSameAnswers(answers, nodes.awaitReady());
        }
    }

    /** ZooKeeper still has the sessions of the killed brokers, and ends them only after it has run for their timeout. */
    @Tag("release")
    @Test
    void killedNodesOfAnOlderReleaseAreUpgradedWhileOneOfThemIsMissing() throws IOException {
        Path set = CompatibilityTest.SETS.resolve("4ff4f29");
        Archive.unpack(set.resolve("killed-nodes.zip"), directory);
        Answers answers = Answers.read(set.resolve("nodes.answers"));

        try (var nodes = new StoredNodes(2, directory, livingAt(answers.time()), CompatibilitySetMaker.PATIENT)) {
            ServerProcess node = nodes.awaitReady();
            assertThat(nodes.logs()).contains("The start waits until all brokers older than");
            // The set's own streams have an ack quorum of 1, so their open ledgers need both of their bookies.
            node.client().post("/streams", "{'name': 'after-the-upgrade'}").expect(200);
            node.client().createTopic("after-the-upgrade", "orders", 1, "persisted");
            node.client().produce(Client.topic("after-the-upgrade", "orders"), 0, "first");
            assertThat(node.client().readAll(Client.topic("after-the-upgrade", "orders"), 0))
                    .containsExactly("first");
            node.client().delete("/streams/after-the-upgrade").expect(204);

            nodes.launchNext();
            assertSameAnswers(answers, nodes.awaitReady());
        }
    }

    private static void assertSameAnswers(Answers answers, ServerProcess node) {
        assertThat(answers.differences(URI.create("http://127.0.0.1:" + node.port()), node.client()))
                .filteredOn(EPOCH.asPredicate().negate())
                .isEmpty();
    }

    /** The variables that set the clock of a whole process. Nodes compare their machines' clocks, so no bean can. */
    private Map<String, String> livingAt(Instant time) throws IOException {
        assumeTrue(Shell.has("cc"), "needs a C compiler");
        String library = directory.resolve("clock.so").toString();
        Shell.run(
                "cc",
                "-shared",
                "-fPIC",
                "-O2",
                "-o",
                library,
                "src/test/resources/io/keptlog/cluster/chaos/clock.c",
                "-ldl");
        ByteBuffer seconds = ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.nativeOrder())
                .putLong(Duration.between(Instant.now(), time).toSeconds());
        Path offset = Files.write(directory.resolve("offset"), seconds.array());
        return Map.of("LD_PRELOAD", library, "CLOCK_OFFSET", offset.toString());
    }
}
