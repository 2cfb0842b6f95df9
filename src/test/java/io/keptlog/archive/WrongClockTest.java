// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.commit.Cleaner;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores by time, and the clean-up, when a clock is or was wrong. */
class WrongClockTest {
    private static final Duration YEAR = Duration.ofDays(365);

    private final MemoryStore store = MemoryStore.initialised();
    private final Machine machine = new Machine(store);

    @BeforeEach
    void createAPartition() {
        machine.create();
    }

    @AfterEach
    void close() throws IOException {
        machine.close();
    }

    private void work(int commits, Duration each) throws IOException {
        for (int i = 0; i < commits; i++) {
            machine.pass(each);
            machine.append(0, 1);
            machine.commit();
        }
    }

    private long restoredCommit(Instant until) throws IOException {
        return new Restore(store, new SimulatedFiles(2), machine.clock, Machine.until(until), Restore.Listener.NONE)
                .run()
                .commit();
    }

    private long oldest() throws IOException {
        return new Commits(store).span().oldest();
    }

    @Test
    void untilLooksPastCommitsThatWereMadeUnderAClockThatWasAhead() throws IOException {
        work(1, Duration.ZERO);
        Instant first = machine.now.get();
        machine.pass(YEAR);
        work(6, Duration.ZERO);
        machine.pass(YEAR.negated());
        work(1, Duration.ZERO);
        Instant eighth = machine.now.get();
        work(2, Duration.ZERO);

        assertThat(restoredCommit(machine.now.get())).isEqualTo(10);
        assertThat(restoredCommit(eighth)).isEqualTo(8);
        assertThatThrownBy(() -> restoredCommit(first.plusSeconds(10)))
                .hasMessageContainingAll("A clock was wrong", "commit 1 ", "commit 7 ", "--commit");
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT30M", "P365D"})
    void untilDoesNotSilentlyLeaveOutTheNewestCommitsBecauseOfTheirDate(Duration ahead) throws IOException {
        work(1, Duration.ZERO);
        machine.pass(ahead);
        work(4, Duration.ZERO);
        Instant fifth = machine.now.get();
        work(5, Duration.ZERO);
        machine.pass(ahead.negated());

        assertThat(restoredCommit(machine.now.get())).isEqualTo(10);
        assertThat(restoredCommit(machine.now.get().plusSeconds(600))).isEqualTo(10);
        assertThatThrownBy(() -> restoredCommit(machine.now.get().minusSeconds(1)))
                .hasMessageContainingAll("commit 1 ", "commit 10 ");
        assertThat(restoredCommit(fifth)).as("a date from the listing").isEqualTo(5);
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT10M", "P900D"})
    void untilDoesNotTakeALaterCommitThatWasMadeUnderAClockThatWasBehind(Duration behind) throws IOException {
        work(2, Duration.ZERO);
        Instant second = machine.now.get();
        work(1, Duration.ZERO);
        machine.pass(behind.negated());
        work(4, Duration.ZERO);
        machine.pass(behind);
        work(2, Duration.ZERO);

        assertThatThrownBy(() -> restoredCommit(second)).hasMessageContainingAll("commit 2 ", "commit 7 ");
        assertThat(restoredCommit(machine.now.get().minusSeconds(1))).isEqualTo(8);
    }

    @Test
    void aCommitIsChosenByItsNumberWhateverItsDate() throws IOException {
        work(1, Duration.ZERO);
        work(1, YEAR.multipliedBy(100));
        Machine.Contents second = Machine.Contents.of(machine.node);
        work(1, YEAR.multipliedBy(-100));

        assertThat(Machine.restored(store, new RestoreRequest(Machine.DATA, null, 2L, null, false, false)))
                .isEqualTo(second);
        assertThatThrownBy(
                        () -> Machine.restored(store, new RestoreRequest(Machine.DATA, null, 4L, null, false, false)))
                .hasMessage("The archive has no commit 4, only 1 to 3.");
    }

    @Test
    void theCleanUpGoesOnPastCommitsThatAreDatedInTheFutureAndNamesThem() throws IOException {
        work(1, Duration.ZERO);
        machine.pass(YEAR);
        work(8, Duration.ofHours(2));
        machine.pass(YEAR.negated());
        work(1, Duration.ZERO);
        Instant now = machine.now.get();
        assertThat(machine.committer.clean(Throttle.NONE, now, now).problems())
                .singleElement()
                .asString()
                .startsWith("Commits from 2 to 9 are dated in the future");

        work(4, Duration.ofDays(1));
        machine.committer.clean(Throttle.NONE);
        assertThat(oldest()).isEqualTo(11);
        assertThat(Machine.restored(store)).isEqualTo(Machine.Contents.of(machine.node));
    }

    @Test
    void startsUnderAClockThatIsAheadDeleteNothingEarly() throws IOException {
        work(18, Duration.ofHours(2));
        machine.pass(YEAR);
        for (int start = 0; start < 3; start++) {
            machine.restart();
            work(2, Duration.ofHours(6));
            Instant now = machine.now.get();
            Cleaner.Result result = machine.committer.clean(Throttle.NONE, now, now);
            assertThat(result.deletedObjects() + machine.committer.clean(Throttle.NONE))
                    .isZero();
            assertThat(result.problems()).singleElement().asString().contains("In case the clock has jumped ahead");
        }

        work(8, Duration.ofHours(6));
        Instant now = machine.now.get();
        assertThat(machine.committer.clean(Throttle.NONE, now, now).problems()).isEmpty();
        assertThat(oldest()).as("they are old by any clock now").isGreaterThanOrEqualTo(18);
    }

    @Test
    void aJumpThatNoCommitHasSeenYetDeletesNothingEither() throws IOException {
        work(5, Duration.ofHours(2));
        machine.pass(YEAR);
        Instant now = machine.now.get();
        assertThat(machine.committer.clean(Throttle.NONE, now, now).deletedObjects())
                .isZero();
        assertThat(store.keys(Commit.PREFIX)).hasSize(5);
    }

    @Test
    void backupsOnRequestExpireOneRunLater() throws IOException {
        for (int day = 1; day <= 8; day++) {
            machine.pass(Duration.ofDays(1));
            machine.restart();
            work(1, Duration.ZERO);
            machine.committer.clean(Throttle.NONE);
        }
        assertThat(store.keys(Commit.PREFIX)).hasSizeBetween(5, 6);
    }
}
