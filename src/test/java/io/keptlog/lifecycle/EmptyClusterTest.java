// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.format.Commits;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cli.Commands;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.ClusterSettings;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.settings.KeptlogProperties.Archiving.OnEmpty;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.FileLayer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Brokers start on a new cluster beside an archive. */
@Tag("long")
class EmptyClusterTest {
    @TempDir
    Path directory;

    private LocalCluster cluster;
    private String url;

    private void start(OnEmpty onEmpty) {
        beforeJoining(onEmpty).run();
    }

    private EmptyCluster beforeJoining(OnEmpty onEmpty) {
        var settings = new ClusterSettings(
                cluster.metadataUri(),
                cluster.bookKeeperUri(),
                "first",
                "127.0.0.1:1",
                ClusterSettings.PeerEndpoint.withoutTls("127.0.0.1", 0),
                null,
                new QuorumPolicy(1, 1, 1),
                Duration.ofSeconds(20),
                Duration.ofSeconds(12),
                Limits.LEDGER_PENDING_DEFAULT_BYTES,
                Limits.DEPTH_AUDIT_DEFAULT_BYTES,
                Duration.ofDays(7),
                RackPolicy.DEFAULT,
                ConsumerLimit.DEFAULT,
                List.of());
        return new EmptyCluster(settings, url, onEmpty, InstantSource.system());
    }

    @Test
    void theyRefuseByDefaultAndOfThoseThatRestoreTogetherOneTakesOver() throws Exception {
        url = "file://" + directory.resolve("nas");
        Path lost = directory.resolve("lost");
        List<Read> written;
        try (var node = new StoreNode(FileLayer.system(), lost)) {
            written = StoreNode.append(node.create(Durability.REPLICATED, new Random(1)), 3, new Random(2));
        }
        assertThat(Commands.run("archive", "init", url)).hasValue(0);
        try (var started = new LocalCluster(directory.resolve("cluster"), 1);
                ObjectStore store = ArchiveUrl.parse(url).open()) {
            cluster = started;
            start(OnEmpty.REFUSE);
            assertThat(Commands.run("backup", "--to", url, "--data-dir", lost.toString()))
                    .hasValue(0);
            long commits = new Commits(store).span().newest();
            start(OnEmpty.START);
            assertThatThrownBy(() -> start(OnEmpty.REFUSE))
                    .hasMessageEndingWith("keptlog restore --from " + url + " --metadata-uri " + cluster.metadataUri()
                            + " --take-over --ensemble-size 1 --write-quorum 1 --ack-quorum 1");
            assertThat(Commands.run("restore", "--from", url, "--metadata-uri", cluster.metadataUri(), "--take-over"))
                    .as("two copies do not fit on one bookie")
                    .hasValue(1);

            CompletableFuture.allOf(Stream.generate(() -> CompletableFuture.runAsync(
                                    () -> start(OnEmpty.RESTORE), Thread.ofPlatform()::start))
                            .limit(3)
                            .toArray(CompletableFuture[]::new))
                    .get(3, TimeUnit.MINUTES);

            assertThat(new Commits(store).span().newest())
                    .as("one fence, and one beginning")
                    .isEqualTo(commits + 2);
            start(OnEmpty.REFUSE);
            try (BookKeeperStore broker = cluster.openBroker("first")) {
                assertThat(StoreNode.readAll(broker.logs().find(new PartitionRef(0, 0, 0)), new ArrayList<>()))
                        .isEqualTo(written);
                ArchiveBesideKeysTest.addOwner(broker.catalog());
                ArchiveBesideKeysTest.addKey(broker.catalog(), null);
            }

            // The cluster has a key without a master secret, so it keeps its archive but gets no new one.
            beforeJoining(OnEmpty.REFUSE).requireProtectedKeys(url);
            String other = "file://" + directory.resolve("other");
            assertThat(Commands.run("archive", "init", other)).hasValue(0);
            assertThatThrownBy(() -> beforeJoining(OnEmpty.REFUSE).requireProtectedKeys(other))
                    .hasMessageContaining("master-secret");
        }
    }
}
