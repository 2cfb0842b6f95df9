// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.Archive.Admission;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** The budget, and its division between topics. */
class CommitBudgetTest {
    private static final long MB = 1_000_000;
    private static final long SECOND = 1_000_000_000;

    private Instant now = Instant.EPOCH;
    private final CommitBudget budget = new CommitBudget(Duration.ofSeconds(30), 0, () -> now);
    private final TopicQuotas shares = new TopicQuotas(budget::quota);
    private int partition;

    private Admission admit(int topic, long bytes) {
        return shares.admit(new PartitionRef(0, topic, partition++), bytes, Deadline.inNanos(0));
    }

    /** How many of 1,000 batches of 1 MB get in. */
    private int flood(int topics) {
        int admitted = 0;
        for (int i = 0; i < 1_000; i++) {
            admitted += admit(1 + i % topics, MB) == null ? 0 : 1;
        }
        return admitted;
    }

    private void grant100Megabytes() {
        budget.writeWaits();
        budget.uploaded(20 * MB, SECOND);
        budget.nextRound();
    }

    @Test
    void writesAreLimitedOnlyWhileArchivedWritesAreInUse() {
        assertThat(flood(1)).isEqualTo(1_000);
        grant100Megabytes();
        assertThat(flood(1)).isEqualTo(50);
        now = now.plus(CommitBudget.IN_USE_FOR);
        assertThat(flood(1)).isEqualTo(1_000);
    }

    @Test
    void neitherManyTopicsNorAHugeBatchTakeTheRoomOfAQuietTopic() {
        grant100Megabytes();
        assertThat(flood(500)).isBetween(90, 100);
        assertThat(admit(0, 1_000)).isNotNull();

        budget.nextRound();
        assertThat(admit(1, 500 * MB)).isNotNull();
        assertThat(flood(1)).isZero();
        assertThat(admit(0, 1_000)).isNotNull();
    }

    @Test
    void aCommitIsAskedForBeforeAWriterHasToWait() {
        grant100Megabytes();
        assertThat(admit(1, 20 * MB)).isNotNull();
        assertThat(shares.congestedRound()).isZero();
        assertThat(admit(1, 10 * MB)).isNotNull();
        assertThat(shares.congestedRound()).isEqualTo(budget.quota().round());
    }

    @Test
    void aBatchThatWasNotStoredGivesItsRoomBackToItsOwnRound() {
        grant100Megabytes();
        Admission earlier = admit(1, 10 * MB);
        budget.nextRound();
        admit(1, 20 * MB).giveBack();
        earlier.giveBack();
        assertThat(flood(1)).isEqualTo(50);
    }

    @Test
    void theBudgetFollowsASlowerStoreButNotTheLatencyOfSmallUploads() {
        grant100Megabytes();
        budget.uploaded(100, 10 * SECOND);
        assertThat(budget.quota().bytes()).isEqualTo(100 * MB);
        for (int i = 0; i < 5; i++) {
            budget.uploaded(16 * MB, 8 * SECOND);
        }
        assertThat(budget.quota().bytes()).isBetween(10 * MB, 12 * MB);
    }

    @Test
    void writersGoOnFreelyDuringAnOutageAndSlowlyWhileItsBacklogIsUploaded() {
        grant100Megabytes();
        budget.suspend();
        assertThat(flood(1)).isEqualTo(1_000);
        for (int i = 0; i < 3; i++) {
            budget.uploaded(200 * MB, 10 * SECOND);
            assertThat(flood(1)).isEqualTo(50);
        }
    }
}
