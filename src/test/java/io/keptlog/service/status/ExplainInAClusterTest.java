// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.status.ExplainService.Failure;
import io.keptlog.service.status.ExplainService.Verdict;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the loss of bookies means for a topic. */
class ExplainInAClusterTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final FakeReplication replication = new FakeReplication();

    @BeforeEach
    void nothingIsMissing() {
        replication.kept = audited(3, 0);
    }

    private List<Failure> failures() {
        return explain().failures();
    }

    private ExplainService.Explanation explain() {
        return new ExplainService(
                        server.catalogStore,
                        server.openLogs,
                        Optional.of(replication),
                        new DiskProbeCache(Optional.empty(), server.clock),
                        anyTopic -> List.of(),
                        ArchiveService.NONE,
                        server.clock)
                .explain(ServiceFixture.id(0), ServiceFixture.id(0));
    }

    private Map<String, Verdict> verdicts() {
        var verdicts = new LinkedHashMap<String, Verdict>();
        for (Failure failure : failures()) {
            verdicts.put(failure.failure(), failure.verdict());
        }
        return verdicts;
    }

    @Test
    void losingFewerThanQaBookiesLosesNothingAndLosingQwLosesAll() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(5, 3, 2));
        assertThat(verdicts())
                .containsEntry("process_crash", Verdict.KEPT)
                .containsEntry("power_loss", Verdict.KEPT)
                .containsEntry("loss_of_1_bookie", Verdict.KEPT)
                .containsEntry("loss_of_2_bookies", Verdict.MAY_BE_LOST)
                .containsEntry("loss_of_3_bookies", Verdict.LOST)
                .doesNotContainKey("loss_of_4_bookies")
                .doesNotContainKey("device_loss");
    }

    @Test
    void theLedgerWithTheWeakestPolicyDecides() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(2, 2, 1));
        replication.ledgers.add(new QuorumPolicy(3, 3, 3));
        assertThat(verdicts())
                .containsEntry("loss_of_1_bookie", Verdict.MAY_BE_LOST)
                .containsEntry("loss_of_2_bookies", Verdict.LOST);
    }

    @Test
    void aBookieThatMayNotSyncMayLoseMessagesInAPowerFailure() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(QuorumPolicy.DEFAULT);
        replication.bookies.add(FakeReplication.bookie("one", true, JournalSync.SYNCED));
        assertThat(verdicts()).containsEntry("power_loss", Verdict.KEPT);
        replication.bookies.add(FakeReplication.bookie("two", true, JournalSync.UNVERIFIED));
        assertThat(verdicts()).containsEntry("power_loss", Verdict.MAY_BE_LOST);
    }

    @Test
    void whileABookieIsAwayNothingIsPromisedThatNobodyHasChecked() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(3, 3, 2));
        replication.ensemble.addAll(List.of("one", "two", "three"));
        for (String bookie : replication.ensemble) {
            replication.bookies.add(FakeReplication.bookie(bookie, true, JournalSync.SYNCED));
        }
        assertThat(verdicts()).containsEntry("loss_of_1_bookie", Verdict.KEPT);
        assertThat(explain().problems()).isEmpty();
        replication.bookies.removeLast();
        assertThat(explain().problems()).containsExactly("Bookie three is away, and holds copies of this topic.");
        assertThat(verdicts())
                .containsEntry("loss_of_1_bookie", Verdict.UNKNOWN)
                .containsEntry("loss_of_2_bookies", Verdict.MAY_BE_LOST)
                .containsEntry("loss_of_3_bookies", Verdict.LOST);
    }

    @Test
    void theCopiesThatTheAuditFoundDecide() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(3, 3, 2));
        replication.kept = audited(1, 1);
        assertThat(verdicts())
                .containsEntry("loss_of_1_bookie", Verdict.MAY_BE_LOST)
                .containsEntry("loss_of_2_bookies", Verdict.LOST);
        replication.kept = audited(1, 0);
        assertThat(verdicts()).containsEntry("loss_of_1_bookie", Verdict.LOST);
    }

    @Test
    void partitionsWithEnoughCopiesAreNotCountedAsAtRisk() {
        server.aTopic(2, Map.of());
        server.produce("has all copies");
        replication.ledgers.add(new QuorumPolicy(3, 3, 2));
        replication.keptOf.put(1, audited(1, 1));

        assertThat(failures())
                .extracting(Failure::failure, Failure::verdict, failure -> failure.atRisk()
                        .messages())
                .contains(
                        tuple("loss_of_1_bookie", Verdict.MAY_BE_LOST, 0L),
                        tuple("loss_of_2_bookies", Verdict.LOST, 1L));
    }

    @Test
    void nothingIsPromisedBeforeTheOwnerHasCheckedTheCopiesOrWhileItDoesNotAnswer() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(3, 3, 2));
        replication.kept = KeptDepth.NOTHING;
        assertThat(verdicts()).containsEntry("loss_of_1_bookie", Verdict.UNKNOWN);
        replication.kept = null;
        assertThat(verdicts()).containsEntry("loss_of_1_bookie", Verdict.UNKNOWN);
    }

    @Test
    void manyHarmlessRangesDoNotHideOneWithASingleCopy() {
        server.aTopic(1, Map.of());
        replication.ledgers.add(new QuorumPolicy(3, 3, 2));
        var ranges = new ArrayList<>(Collections.nCopies(
                DepthReport.DEPTH_KEPT_RANGES_MAX, audited(2, 0).ranges().getFirst()));
        ranges.addAll(audited(1, 0).ranges());
        replication.kept = new KeptDepth(false, DepthCounts.NONE, ranges, List.of(), 0, Instant.EPOCH);
        assertThat(verdicts()).containsEntry("loss_of_1_bookie", Verdict.LOST);
    }

    private static KeptDepth audited(int present, int unreachable) {
        var range =
                new DepthRange(0, 1, 0, 0, 0, new QuorumPolicy(3, 3, 2), false, present, 0, unreachable, 0, Map.of());
        return new KeptDepth(false, DepthCounts.of(range), List.of(range), List.of(), 0, Instant.EPOCH);
    }
}
