// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeDirectoryTest {
    private static final String NODES = "a:3100,b:3100,c:3100";

    @TempDir
    Path root;

    private NodeDirectory open(String nodes, String self, String data, String journals) throws IOException {
        return new NodeDirectory(new NodeSettings(
                NodeAddress.parseAll(nodes),
                NodeAddress.parse(self),
                root.resolve(data),
                root.resolve(journals),
                Duration.ofSeconds(4),
                0,
                0));
    }

    @BeforeEach
    void join() throws IOException {
        try (var directory = open(NODES, "a:3100", "data", "journals")) {
            directory.claim();
            directory.join("ours");
        }
    }

    @Test
    void itRemembersItsClusterHoweverTheListIsWritten() throws IOException {
        try (var directory = open(" C:3100, a:3100 b:3100,\n", "A:3100", "data", "journals")) {
            assertThat(directory.cluster()).isEqualTo("ours");
            assertThatThrownBy(() -> directory.join("theirs")).hasMessageContaining("belongs to another cluster");
            assertThatThrownBy(() -> open(NODES, "a:3100", "data", "journals")).hasMessageContaining("in use");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "a:3100 b:3100 d:3100, a:3100, data, journals, but keptlog.cluster.nodes is",
        "a:3100 b:3100 c:3100, b:3100, data, other, belongs to node a:3100",
        "a:3100 b:3100 c:3100, b:3100, empty, journals, journals of node a:3100",
        "a:3100 b:3100 c:3100, a:3100, data, unmounted, does not find its journals",
        "a:3100 b:3100 c:3100, a:3100, unmounted, journals, needs empty directories",
        "a:3100 b:3100 c:3100, a:3100, data, data, a directory of its own",
        "a:3100 b:3100 c:3100 d:3100, a:3100, data, journals, three or five",
        "a:3100 a:3101 c:3100, a:3100, data, journals, ports 10 apart",
        "a b c, a:3100, data, journals, is not host:port",
        "http://a:3100 b:3100 c:3100, a:3100, data, journals, is not host:port",
        "a:3100 b:3100 c:3100, 0.0.0.0:3100, data, journals, is no address"
    })
    void aMistakeIsNamedAndHarmsNothing(String nodes, String self, String data, String journals, String message)
            throws IOException {
        assertThatThrownBy(() -> open(nodes, self, data, journals)).hasMessageContaining(message);
        try (var directory = open(NODES, "a:3100", "data", "journals")) {
            assertThat(directory.cluster()).isEqualTo("ours");
        }
    }

    @Test
    void aNodeAndASingleNodeRefuseEachOthersDirectory() {
        DataDirectory.open(FileLayer.system(), root.resolve("single"), InstantSource.system())
                .close();

        assertThatThrownBy(() -> open(NODES, "a:3100", "single", "single/journal"))
                .hasMessageContaining("the data of a single node");
        assertThatThrownBy(() -> DataDirectory.open(FileLayer.system(), root.resolve("data"), InstantSource.system()))
                .hasMessageContaining("keptlog.cluster.nodes");
    }
}
