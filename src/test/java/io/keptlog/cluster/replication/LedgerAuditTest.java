// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** When the copies of a ledger are checked again. */
class LedgerAuditTest {
    private static final QuorumPolicy POLICY = new QuorumPolicy(2, 2, 1);
    private static final Set<String> ALL = Set.of("a", "b");
    private static final long ENTRIES = 10;

    private long nanos;
    private final LedgerAudit copies = new LedgerAudit(() -> nanos, false);
    private final List<Long> asked = new ArrayList<>();
    /** Entries from here on are absent on the second bookie. */
    private long holesFrom = ENTRIES;

    private static LedgerReplication view(long entries, boolean open) {
        return new LedgerReplication(7, POLICY, entries, open, Map.of(0L, List.of("a", "b")));
    }

    /** Four entries at once, one message each. */
    private DepthReport look(EntryPlace from, long entries) {
        asked.add(from.entryId());
        long end = Math.min(entries, from.entryId() + 4);
        var ranges = new ArrayList<DepthRange>();
        for (long e = from.entryId(); e < end; e++) {
            boolean hole = e >= holesFrom;
            ranges.add(new DepthRange(
                    e,
                    e + 1,
                    7,
                    e,
                    e,
                    POLICY,
                    false,
                    hole ? 1 : 2,
                    hole ? 1 : 0,
                    0,
                    0,
                    hole ? Map.of("b", CopyState.ABSENT) : Map.of()));
        }
        return new DepthReport(end - from.entryId(), ranges, null);
    }

    private boolean look(long entries, boolean open, Deadline turn) {
        return copies.check(view(entries, open), from -> look(from, entries), turn);
    }

    private boolean look(long entries, boolean open) {
        return look(entries, open, Deadline.in(Duration.ofMinutes(1)));
    }

    @Test
    void aRepairThatHasRestoredOnlySomeCopiesIsExpectedToGoOn() {
        copies.liveBookies(ALL);
        holesFrom = 2;
        look(ENTRIES, true);

        holesFrom = 6;
        look(ENTRIES, false);
        assertThat(copies.awaitsRepairOn(ALL)).isTrue();

        look(ENTRIES, false);
        assertThat(copies.awaitsRepairOn(ALL)).as("it gets no further").isFalse();
    }

    @Test
    void aCompleteClosedLedgerIsCheckedAgainOnlyWhenABookieLeavesOrReturns() {
        copies.liveBookies(ALL);
        assertThat(copies.due(ENTRIES, false)).isTrue();
        assertThat(look(ENTRIES, false)).isTrue();
        assertThat(asked).containsExactly(0L, 4L, 8L);
        assertThat(copies.counts()).isEqualTo(DepthCounts.full(10));
        copies.liveBookies(ALL);
        assertThat(copies.due(ENTRIES, false)).isFalse();

        copies.liveBookies(Set.of("a"));
        assertThat(copies.due(ENTRIES, false)).as("a bookie is away").isTrue();
        copies.liveBookies(ALL);
        assertThat(copies.due(ENTRIES, false)).as("it is back").isTrue();
        asked.clear();
        look(ENTRIES, false);
        assertThat(asked).as("its ends are enough").containsExactly(0L, 8L);
        assertThat(copies.due(ENTRIES, false)).isFalse();
        assertThat(copies.counts()).isEqualTo(DepthCounts.full(10));

        copies.liveBookies(Set.of("a"));
        copies.liveBookies(ALL);
        holesFrom = 0;
        look(ENTRIES, false);
        assertThat(copies.counts().belowWriteQuorum())
                .as("it is back with an empty disk")
                .isEqualTo(10);
    }

    @Test
    void aBookieThatRestartsWithAnOlderDiskIsNoticed() {
        copies.liveBookies(ALL);
        look(ENTRIES, false);
        holesFrom = 6;
        copies.bookiesChanged(Set.of("c"));
        assertThat(copies.due(ENTRIES, false)).isFalse();
        copies.bookiesChanged(Set.of("b"));
        assertThat(copies.due(ENTRIES, false)).isTrue();
        look(ENTRIES, false);
        assertThat(copies.counts().belowWriteQuorum()).isEqualTo(4);
    }

    @Test
    void anOpenLedgerIsCheckedForNewEntriesAndOnceMoreWhenItIsClosed() {
        copies.liveBookies(ALL);
        assertThat(look(4, true)).isTrue();
        assertThat(copies.due(6, true)).as("not again at once").isFalse();
        nanos += Duration.ofMillis(LedgerAudit.DEPTH_AGAIN_MIN_MILLIS).toNanos();
        assertThat(copies.due(4, true)).isFalse();
        assertThat(copies.due(6, true)).isTrue();
        assertThat(look(6, true)).isTrue();
        assertThat(asked).containsExactly(0L, 4L);
        assertThat(copies.due(6, false)).as("it has ended").isTrue();
        assertThat(look(6, false)).isTrue();
        assertThat(asked).hasSize(2);
        assertThat(copies.due(6, false)).isFalse();
        assertThat(copies.counts()).isEqualTo(DepthCounts.full(6));
    }

    @Test
    void missingCopiesAreCheckedAgainAfterAWhileOrWhenBookiesComeAndGo() {
        holesFrom = 6;
        copies.liveBookies(ALL);
        look(ENTRIES, false);
        assertThat(copies.counts()).isEqualTo(new DepthCounts(10, 4, 4, 0, 0));
        assertThat(copies.missing()).hasSize(4);
        assertThat(copies.due(ENTRIES, false)).as("not again at once").isFalse();
        copies.liveBookies(Set.of("a", "b", "c"));
        assertThat(copies.due(ENTRIES, false))
                .as("a bookie that has nothing of it")
                .isFalse();

        copies.liveBookies(Set.of("a"));
        assertThat(copies.due(ENTRIES, false)).isTrue();
        asked.clear();
        look(ENTRIES, false);
        assertThat(asked).as("what was full may not be any more").startsWith(0L);
        copies.liveBookies(ALL);
        assertThat(copies.due(ENTRIES, false)).isTrue();
        holesFrom = ENTRIES;
        asked.clear();
        look(ENTRIES, false);
        assertThat(asked).as("full as far as it was").startsWith(6L);
        assertThat(copies.counts()).isEqualTo(DepthCounts.full(10));
        assertThat(copies.missing()).isEmpty();
    }

    @Test
    void aCheckMayTakeSeveralTurnsAndTheOldResultCountsUntilItsEnd() {
        holesFrom = 1;
        copies.liveBookies(ALL);
        look(ENTRIES, false);
        assertThat(copies.counts().belowWriteQuorum()).isEqualTo(9);
        holesFrom = ENTRIES;
        copies.liveBookies(Set.of("a"));
        copies.liveBookies(ALL);
        assertThat(look(ENTRIES, false, Deadline.inMillis(0))).isFalse();
        assertThat(copies.due(ENTRIES, false)).isTrue();
        assertThat(copies.counts().belowWriteQuorum())
                .as("half a look says nothing yet")
                .isEqualTo(9);
        assertThat(look(ENTRIES, false)).isTrue();
        assertThat(copies.counts()).isEqualTo(DepthCounts.full(10));
    }

    @Test
    void withListsTheMissingCopiesAreCountedFirstAndThenCountedDownByTheRepair() {
        var listed = new LedgerAudit(() -> nanos, true);
        holesFrom = 1;
        listed.liveBookies(ALL);
        assertThat(listed.onlyLooks()).isTrue();
        listed.check(view(ENTRIES, false), from -> look(from, ENTRIES), Deadline.in(Duration.ofMinutes(1)));
        assertThat(listed.copiesToRestore(bookie -> false)).isEqualTo(9);
        assertThat(listed.due(ENTRIES, false)).as("the repair follows at once").isTrue();
        assertThat(listed.onlyLooks()).isFalse();

        holesFrom = ENTRIES;
        listed.check(view(ENTRIES, false), from -> look(from, ENTRIES), Deadline.inMillis(0));
        assertThat(listed.copiesToRestore(bookie -> false))
                .as("after four of them")
                .isEqualTo(5);
    }

    @Test
    void aBookieIsGoneOnlyWhenItWasAwayForLongEnough() {
        var never = new AwayBookies(Duration.ofMinutes(1));
        never.live(ALL);
        assertThat(never.gone("a")).isFalse();
        never.live(Set.of("b"));
        assertThat(never.gone("a")).as("a rolling restart copies nothing").isFalse();
        var atOnce = new AwayBookies(Duration.ZERO);
        atOnce.live(Set.of("b"));
        assertThat(atOnce.gone("a")).isTrue();
        atOnce.live(ALL);
        assertThat(atOnce.gone("a")).isFalse();
    }
}
