// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.service.archive.ArchiveOverview.Place;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ServerAttentionTest {
    private static List<Finding> ofArchive(ArchiveStatus.State state, long behindMillis, String... problems) {
        return ServerAttention.ofArchive(
                new ArchiveStatus(
                        state, new AtRisk(2, 20, behindMillis), null, null, false, false, 0, 0, List.of(problems)),
                null);
    }

    private static List<Finding> ofBookie(BookieSignals.Status status, double diskUsed) {
        var signals = new BookieSignals(status, Map.of(), null, null, null, diskUsed, null);
        return ServerAttention.ofBookie(new BookieView(
                "b1",
                status == BookieSignals.Status.UP,
                BookieView.JournalSync.SYNCED,
                signals,
                null,
                0,
                List.of(),
                null,
                false));
    }

    @Test
    void moreZnodesThanTheHeapIsSizedForNeedAttention() {
        var servers = List.of(new ZooKeeperView("down", null), new ZooKeeperView("up", "leader", 901));
        assertThat(ServerAttention.ofMetadata(servers, 901)).isEmpty();
        assertThat(ServerAttention.ofMetadata(servers, 900)).singleElement().satisfies(found -> {
            assertThat(found.reason()).isEqualTo(Reason.METADATA_LARGE);
            assertThat(found.text()).contains("have 901 znodes", "for 900 znodes");
        });
    }

    @Test
    void aFailingArchiveNamesItsCauseOnce() {
        assertThat(ofArchive(ArchiveStatus.State.RUNNING, 300_000)).isEmpty();
        assertThat(ofArchive(ArchiveStatus.State.FAILING, 360_000, "No access.", "A hole."))
                .map(Finding::text)
                .containsExactly(
                        "The archive is failing. No access.",
                        "A hole.",
                        "The archive is 6 min behind, and lacks 2 messages.");
    }

    @Test
    void aFailingArchiveNamesItsPlaceAndForADirectoryTheSystemUser() {
        var status = new ArchiveStatus(
                ArchiveStatus.State.FAILING,
                AtRisk.NOTHING,
                null,
                null,
                false,
                false,
                0,
                0,
                List.of("It cannot write"));

        Finding directory = ServerAttention.ofArchive(status, new Place("file:///mnt/nas", "keptlog"))
                .getFirst();
        Finding bucket = ServerAttention.ofArchive(status, new Place("s3://backups/", null))
                .getFirst();

        assertThat(directory.text())
                .isEqualTo("The archive is failing. It cannot write. Its location is file:///mnt/nas, and this server"
                        + " runs as the system user keptlog.");
        assertThat(Advice.of(directory)).contains("keptlog may write to it");
        assertThat(bucket.text()).endsWith("Its location is s3://backups/.");
        assertThat(Advice.of(bucket)).contains("the credentials");
    }

    @Test
    void aBookieIsNamedWhenItIsNearlyFullOrAway() {
        assertThat(ofBookie(BookieSignals.Status.UP, 0.84)).isEmpty();
        assertThat(ofBookie(BookieSignals.Status.UP, 0.86))
                .containsExactly(Finding.warning(Reason.BOOKIE_NEARLY_FULL, "disk 86% full")
                        .ofBookie("b1"));
        assertThat(ofBookie(BookieSignals.Status.AWAY, 0)).map(Finding::reason).containsExactly(Reason.BOOKIE_DOWN);
    }
}
