// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.ledgers.ScrubRecords.Progress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.QuorumPolicy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Each ledger takes two reads. */
class ScrubTest {
    private static final Duration EVERY = Duration.ofDays(7);

    private final TreeSet<Long> ledgers = new TreeSet<>(List.of(3L, 8L));
    private final List<String> read = new ArrayList<>();
    private Instant now = Instant.parse("2027-01-01T00:00:00Z");
    private Progress stored = Progress.NONE;

    private Scrub owner() {
        return new Scrub(stored, EVERY, () -> now, progress -> stored = progress);
    }

    private DepthReport read(EntryPlace from) {
        read.add(from.ledgerId() + ":" + from.entryId());
        return new DepthReport(5, List.of(), from.entryId() == 0 ? new EntryPlace(from.ledgerId(), 5) : null);
    }

    private static DepthReport readWithoutThird(EntryPlace from) {
        var range = new DepthRange(
                0,
                5,
                from.ledgerId(),
                0,
                4,
                QuorumPolicy.THREE_COPIES,
                false,
                2,
                0,
                1,
                0,
                Map.of("third", CopyState.UNREACHABLE));
        return new DepthReport(5, List.of(range), null);
    }

    private void finishPass(Scrub scrub) {
        assertThat(scrub.isDue()).isTrue();
        scrub.run(ledgers, this::read, Deadline.in(Duration.ofMinutes(1)));
    }

    @Test
    void ownersThatChangeAfterEachStepStillReadEverything() {
        long began = now.toEpochMilli();
        for (int owners = 0; owners < 5; owners++) {
            assertThat(stored.checkedMillis()).isZero();
            owner().run(ledgers, this::read, Deadline.inMillis(0));
            ledgers.add(ledgers.last() + 1);
            now = now.plusSeconds(60);
        }
        assertThat(read).containsExactly("3:0", "3:5", "8:0", "8:5");
        assertThat(stored).isEqualTo(new Progress(began, null));
    }

    @Test
    void aPassBeginsWhenTheLastIsOldOrDatedAheadAndWhenABookieHasStarted() {
        Scrub scrub = owner();
        finishPass(scrub);
        now = now.plus(EVERY).minusSeconds(1);
        assertThat(scrub.isDue()).isFalse();
        now = now.plusSeconds(1);
        finishPass(scrub);
        now = now.minus(Duration.ofDays(2));
        finishPass(scrub);
        assertThat(scrub.isDue()).isFalse();

        scrub.bookieStarted();
        scrub.run(ledgers, this::read, Deadline.inMillis(0));
        scrub.bookieStarted();
        finishPass(scrub);
        read.clear();
        finishPass(scrub);
        assertThat(read).as("what it had read before the second start").contains("3:0");
        assertThat(scrub.isDue()).isFalse();
    }

    @Test
    void copiesThatCouldNotBeReadDoNotCountAsChecked() {
        Scrub scrub = owner();
        scrub.run(ledgers, from -> from.ledgerId() == 8 ? null : read(from), Deadline.in(Duration.ofMinutes(1)));
        assertThat(scrub.checkedMillis()).isZero();
        read.clear();
        scrub.run(ledgers, this::read, Deadline.in(Duration.ofMinutes(1)));
        assertThat(read).containsExactly("8:0", "8:5");
    }

    @Test
    void aPassWithoutOneOfTheBookiesDoesNotCountAndIsRepeatedWhenItIsBack() {
        Scrub scrub = owner();
        scrub.run(ledgers, ScrubTest::readWithoutThird, Deadline.in(Duration.ofMinutes(1)));
        assertThat(scrub.checkedMillis()).isZero();
        assertThat(scrub.isDue()).isFalse();

        scrub.bookieStarted();
        finishPass(scrub);
        assertThat(scrub.checkedMillis()).isEqualTo(now.toEpochMilli());
    }

    @Test
    void suchAPassDoesNotCountEitherIfAnotherOwnerFinishesIt() {
        finishPass(owner());
        long complete = now.toEpochMilli();
        now = now.plus(EVERY);
        owner().run(ledgers, ScrubTest::readWithoutThird, Deadline.inMillis(0));

        Scrub next = owner();
        read.clear();
        finishPass(next);
        assertThat(read).containsExactly("8:0", "8:5");
        assertThat(next.checkedMillis()).isEqualTo(complete);
        finishPass(next);
        assertThat(next.checkedMillis()).isEqualTo(now.toEpochMilli());
    }
}
