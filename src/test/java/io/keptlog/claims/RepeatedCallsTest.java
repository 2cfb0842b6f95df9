// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.LEASE;
import static io.keptlog.claims.ClaimsNode.USER;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** All attempts of one request get the same claim, and only the last attempt makes a new one. */
class RepeatedCallsTest {
    private static final long TOKEN = 4_711;

    private final ClaimsNode node = new ClaimsNode(1, Durability.PERSISTED, GroupOptions.DEFAULT);

    @AfterEach
    void close() {
        node.close();
    }

    private Grant fill(long attempt) {
        return node.call(new ClaimCall.Fill(USER, 9, 0, Long.MAX_VALUE, LEASE, TOKEN, true, true, attempt));
    }

    private Grant reclaim(long attempt) {
        return node.call(new ClaimCall.Reclaim(USER, TOKEN, attempt, false));
    }

    @Test
    void aClaimComesAgainAfterACrashWithItsMarksAndAWholeLease() {
        node.produce("a", "b");
        node.call(new ClaimCall.Release(USER, node.claim(1).token(), Outcome.REJECT, null, null, "no", null, true));
        node.restart(false);
        Grant first = fill(1);
        node.kill();
        node.claim(1);
        node.passes(LEASE - 1);

        assertThat(reclaim(2)).usingRecursiveComparison().isEqualTo(first);

        assertThat(first.filled().failedForGood()).containsExactly(0L);
        node.passes(LEASE - 1);
        assertThat(node.progress().claimed()).isEqualTo(2);
    }

    private void addPartition() {
        node.catalog.change(state -> new CatalogChange.PartitionsAdded(0, 0, List.of(new PartitionEntry(1, 1, 100))));
    }

    @Test
    void aNewGroupWithSeveralPartitionsTakesOnlyAKnownTokenForARepeat() {
        addPartition();

        assertThat(reclaim(1).repeat()).isNull();
        assertThat(reclaim(2).repeat()).isEqualTo(Grant.Repeat.POSSIBLE);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theRepeatAfterACrashOvertakesTheFirstRequestOfANewGroup(boolean hasSeveralPartitions) {
        if (hasSeveralPartitions) {
            addPartition();
        }
        reclaim(1);
        node.kill();

        assertThat(reclaim(2).repeat()).isEqualTo(Grant.Repeat.POSSIBLE);
        node.produce("a");
        assertThat(fill(1).repeat()).isEqualTo(Grant.Repeat.OVER);
    }

    @Test
    void aGroupWhoseOffsetWasStoredIsNotTakenForNewAfterACrash() {
        addPartition();
        node.call(new ClaimCall.Reclaim(USER, TOKEN + 1, 1, false));
        node.produce("a");
        node.offsets.store(node.spec, ClaimsNode.GROUP, 0);
        reclaim(1);
        node.kill();

        assertThat(reclaim(2).repeat()).isEqualTo(Grant.Repeat.POSSIBLE);
    }

    @Test
    void aGroupThatWasOnlyIdleTakesNoNewTokenForARepeat() {
        node.produce("a");
        node.ack(node.claim(1));
        node.restart(false);
        node.claim(1);
        node.passes(600_000);
        node.tick();

        assertThat(reclaim(1).repeat()).isNull();
    }

    @Test
    void onlyAKnownTokenIsTakenForARepeatOnceTheGroupHasBeenHereForLong() {
        node.produce("z");
        node.ack(node.claim(1));
        node.kill();
        assertThat(node.call(new ClaimCall.Reclaim(USER, TOKEN + 1, 1, false)).repeat())
                .isEqualTo(Grant.Repeat.POSSIBLE);
        node.passes(100_000);

        assertThat(reclaim(1).repeat()).isNull();
        node.passes(89_000);
        assertThat(reclaim(2).repeat()).isEqualTo(Grant.Repeat.POSSIBLE);

        node.produce("a");
        assertThat(fill(1).repeat()).isEqualTo(Grant.Repeat.OVER);
        assertThat(fill(2).offsets()).containsExactly(1);
    }

    @Test
    void anAttemptWhoseReplyFailsDoesNotTakeTheClaimFromItsRepeat() {
        node.produce("a");
        Grant unsent = fill(1);
        fill(2);

        assertThat(node.call(new ClaimCall.Withdraw(TOKEN, unsent.offsets()))).isZero();

        assertThat(node.claim(1).offsets()).isEmpty();
    }

    @Test
    void aRepeatClaimsAnewWhatWasWithdrawnFromTheFirstAttempt() {
        node.produce("a");
        node.call(new ClaimCall.Withdraw(TOKEN, fill(1).offsets()));

        Grant second = fill(2);

        assertThat(second.deliveries()).containsExactly(1);
        assertThat(fill(3)).usingRecursiveComparison().isEqualTo(second);
    }
}
