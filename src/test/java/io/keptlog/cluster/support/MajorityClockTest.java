// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.support.ClockWitnesses.Reading;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MajorityClockTest {
    private static final long DAYS = 172_800;

    private long nanos;
    private long aheadSeconds;
    private int storeReadings;
    private List<Reading> witnessedByOthers = List.of();

    /** For so long the machine was paused, with both of its clocks. */
    private long pausedSeconds;

    /** Null if ZooKeeper shares this machine's clock. */
    private Long storeAheadSeconds;

    private final MajorityClock clock = new MajorityClock(
            () -> truth().plusSeconds(aheadSeconds), () -> nanos, this::askStore, () -> witnessedByOthers);

    private Optional<Reading> askStore() {
        storeReadings++;
        return Optional.of(
                new Reading(truth().plusSeconds(Objects.requireNonNullElse(storeAheadSeconds, aheadSeconds)), nanos));
    }

    private Instant truth() {
        return Instant.parse("2027-01-01T00:00:00Z").plusNanos(nanos).plusSeconds(pausedSeconds);
    }

    /** The first answer is this machine's, and the others' clocks are ahead by so many seconds. */
    private void ask(int voters, long... others) {
        clock.learn(
                LongStream.concat(LongStream.of(aheadSeconds), LongStream.of(others))
                        .mapToObj(ahead -> new Reading(truth().plusSeconds(ahead), nanos))
                        .toList(),
                voters);
        nanos += Duration.ofSeconds(1).toNanos();
    }

    @ParameterizedTest
    @ValueSource(longs = {DAYS, -DAYS, 31, -31})
    void notEvenTheFirstReadingAfterAJumpIsWrong(long jump) {
        ask(3, 0, 0);

        aheadSeconds = jump;
        assertThat(clock.instant()).isEqualTo(truth());
        assertThat(clock.error()).contains(Duration.ofSeconds(jump));
        ask(3, 0, 0);
        assertThat(clock.instant()).isEqualTo(truth());

        aheadSeconds = 0;
        assertThat(clock.error()).isEmpty();
    }

    @Test
    void theLastAgreementStandsWhileANodeIsAway() {
        ask(3, 0, 0);
        ask(3);
        assertThat(clock.isConfirmed()).isTrue();

        aheadSeconds = DAYS;
        ask(3, 0);
        assertThat(clock.instant()).isEqualTo(truth());
    }

    @Test
    void aNodeThatStartsWithAWrongClockIsNotConfirmedByItself() {
        aheadSeconds = DAYS;
        ask(3);
        ask(3, 0);
        assertThat(clock.isConfirmed()).isFalse();

        ask(3, 0, 0);
        assertThat(clock.error()).contains(Duration.ofSeconds(DAYS));
    }

    @Test
    void allClocksMayBeSetTogether() {
        ask(3, 0, 0);
        aheadSeconds = DAYS;
        ask(3, DAYS, 0);
        assertThat(clock.error()).isEmpty();
        assertThat(clock.instant()).isEqualTo(truth().plusSeconds(DAYS));
    }

    @Test
    void aBrokerThatIsAloneBelievesAMachineThatWasSetTogetherWithZooKeepers() {
        ask(1);
        aheadSeconds = DAYS;
        ask(1);
        assertThat(clock.isConfirmed()).isTrue();
        assertThat(clock.instant()).isEqualTo(truth().plusSeconds(DAYS));
    }

    @ParameterizedTest
    @ValueSource(longs = {DAYS, -DAYS})
    void aBrokerThatIsAloneIgnoresAJumpUntilZooKeeperFollows(long jump) {
        storeAheadSeconds = 0L;
        ask(1);

        aheadSeconds = jump;
        assertThat(clock.instant()).isEqualTo(truth());
        ask(1);
        ask(1);
        assertThat(clock.instant()).isEqualTo(truth());
        assertThat(clock.error()).contains(Duration.ofSeconds(jump));

        storeAheadSeconds = jump;
        ask(1);
        assertThat(clock.error()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(longs = {DAYS, -DAYS, 31, -31})
    void aBrokerThatStartsAloneNeedsZooKeepersClock(long error) {
        storeAheadSeconds = 0L;
        aheadSeconds = error;
        ask(1);
        assertThat(clock.isConfirmed()).isFalse();
        assertThat(clock.isFarBehindStore()).isEqualTo(error == -DAYS);

        aheadSeconds = 0;
        ask(1);
        assertThat(clock.isConfirmed()).isTrue();
    }

    @Test
    void aClockThatStartedBehindAnotherGivesNoEarlyDateWhenThatOneLeaves() {
        storeAheadSeconds = 0L;
        aheadSeconds = -120;
        ask(2, 0);
        ask(1);

        assertThat(clock.isConfirmed()).isFalse();
        assertThat(clock.instant()).isEqualTo(truth());
    }

    @Test
    void zooKeeperIsNotAskedWhileTheMachineMatchesAnAgreement() {
        storeAheadSeconds = DAYS;
        ask(2, 0);
        ask(1);
        ask(1);

        assertThat(storeReadings).isZero();
        assertThat(clock.isConfirmed()).isTrue();
        assertThat(clock.instant()).isEqualTo(truth());
    }

    @Test
    void aBrokerThatHasStartedAloneStopsBelievingItsMachineWhenTheNextOneDiffers() {
        aheadSeconds = DAYS;
        ask(1);
        ask(2);
        assertThat(clock.isConfirmed()).as("the other one is still starting").isTrue();

        ask(2, 0);
        assertThat(clock.isConfirmed()).isFalse();

        aheadSeconds = 0;
        ask(2, 0);
        ask(2, DAYS);
        assertThat(clock.isConfirmed()).as("it has had a witness").isTrue();
    }

    @ParameterizedTest
    @ValueSource(longs = {DAYS, -DAYS})
    void theLastAgreementStandsWhenTheOnlyOtherBrokerRestartsWithAWrongClock(long error) {
        ask(2, 0);
        ask(1);
        ask(1);

        ask(2);
        ask(2, error);

        assertThat(clock.isConfirmed()).isTrue();
        assertThat(clock.error()).isEmpty();
    }

    @Test
    void aClockThatWasSetWhileItsBrokerWasAloneHasNoWitness() {
        ask(2, 0);
        ask(1);
        aheadSeconds = DAYS;
        ask(1);
        ask(1);

        ask(2, 0);

        assertThat(clock.isConfirmed()).isFalse();
    }

    @Test
    void aClockThatStartedAheadOfAnotherIsNotBelievedWhenThatOneLeaves() {
        aheadSeconds = DAYS;
        ask(2, 0);

        ask(2);
        ask(1);
        ask(1);
        assertThat(clock.isConfirmed()).isFalse();
        ask(2);
        assertThat(clock.isConfirmed()).as("the other one is starting again").isFalse();

        aheadSeconds = 0;
        ask(1);
        assertThat(clock.isConfirmed()).as("it has been set").isTrue();
    }

    @Test
    void aClockIsBelievedWhenALaterOneLeaves() {
        ask(2, DAYS);
        ask(1);

        assertThat(clock.isConfirmed()).isTrue();
    }

    @Test
    void anEarlierClockIsForgottenOnceAMajorityAgrees() {
        ask(2, -DAYS);
        ask(2, 0);
        ask(1);
        aheadSeconds = DAYS;
        ask(1);

        assertThat(clock.error()).as("it is alone, and believes its machine").isEmpty();
    }

    @Test
    void aClockThatWasFoundWrongIsNotBelievedWhenTheOtherBrokersLeave() {
        ask(2, 0);
        aheadSeconds = DAYS;
        ask(2, 0);

        ask(1);
        ask(1);
        assertThat(clock.instant()).isEqualTo(truth());
        assertThat(clock.error()).contains(Duration.ofSeconds(DAYS));

        aheadSeconds = 0;
        ask(1);
        ask(1);
        aheadSeconds = DAYS;
        ask(1);
        assertThat(clock.error()).as("it was right again, and is alone").isEmpty();
    }

    @Test
    void aClockAtTheLimitDoesNotChangeItsVerdictEverySecond() {
        aheadSeconds = 29;
        ask(3, 0, 0);
        assertThat(clock.error()).isEmpty();
        aheadSeconds = 31;
        ask(3, 0, 0);
        aheadSeconds = 29;
        ask(3, 0, 0);
        assertThat(clock.error()).isPresent();
    }

    private void pause(long seconds) {
        pausedSeconds += seconds;
        aheadSeconds -= seconds;
    }

    @Test
    void aPausedMachineGivesNoEarlyDateInItsNextSession() {
        storeAheadSeconds = 0L;
        ask(2, 0);
        pause(80);

        clock.checkForPause(askStore().orElseThrow().time());
        assertThat(clock.instant()).isEqualTo(truth());
        ask(1);
        assertThat(clock.isConfirmed()).isFalse();
        assertThat(clock.instant()).isEqualTo(truth());

        aheadSeconds = 0;
        ask(1);
        assertThat(clock.isConfirmed()).isTrue();
    }

    @Test
    void theAgreedTimeOutlastsASessionWithoutAPause() {
        storeAheadSeconds = 0L;
        ask(3, 0, 0);
        aheadSeconds = DAYS;

        clock.checkForPause(askStore().orElseThrow().time());

        assertThat(clock.instant()).isEqualTo(truth());
    }

    /** So it is with the second of three nodes, whose session may outlast the pause. */
    @Test
    void aPausedMachineTakesTheAgreedTimeOfAnotherBroker() {
        ask(3, 0, 0);
        pause(80);
        witnessedByOthers = List.of(new Reading(truth(), nanos));

        ask(3, 0);

        assertThat(clock.instant()).isEqualTo(truth());
        assertThat(clock.error()).contains(Duration.ofSeconds(-80));
    }

    @Test
    void theAgreedTimeOfAPausedBrokerIsNotTaken() {
        ask(3, 0, 0);
        witnessedByOthers = List.of(new Reading(truth().minusSeconds(80), nanos));

        ask(3, -80);

        assertThat(clock.error()).isEmpty();
        assertThat(clock.witnessedTime()).contains(truth());
    }

    @Test
    void aBrokerThatWasAloneKeepsTheAgreedTimeWhenARightOneJoins() {
        storeAheadSeconds = 0L;
        ask(1);
        aheadSeconds = DAYS;
        ask(1);

        ask(2, 0);

        assertThat(clock.instant()).isEqualTo(truth());
    }

    @Test
    void aClockThatWasFoundAheadTogetherWithZooKeepersIsNotBelievedInTheNextSession() {
        ask(2, 0);
        aheadSeconds = DAYS;
        ask(2);
        ask(1);

        clock.checkForPause(askStore().orElseThrow().time());
        ask(1);
        ask(1);
        assertThat(clock.isConfirmed()).isFalse();

        aheadSeconds = 0;
        ask(1);
        assertThat(clock.isConfirmed()).as("both have been set").isTrue();
    }

    /** Idempotency keys and leases would end at once, and scheduled jobs would come. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aLeaderThatIsKnownToBeAheadDoesNotEndTheAgreedTime(boolean thirdNodeWasThere) {
        storeAheadSeconds = DAYS;
        ask(3, 0, 0);
        if (thirdNodeWasThere) {
            ask(3, DAYS, 0);
        } else {
            witnessedByOthers = List.of(new Reading(truth(), nanos));
            ask(3, DAYS);
        }
        ask(3);

        clock.checkForPause(askStore().orElseThrow().time());
        assertThat(clock.isConfirmed()).isTrue();

        pause(80);
        clock.checkForPause(askStore().orElseThrow().time());
        assertThat(clock.isConfirmed()).as("a pause still shows").isFalse();
    }

    @Test
    void theLeaderItselfKeepsTheAgreedTimeThatAnotherBrokerHasMatched() {
        ask(2, 0);
        aheadSeconds = DAYS;
        ask(2, 0);
        ask(1);

        clock.checkForPause(askStore().orElseThrow().time());
        ask(1);

        assertThat(clock.instant()).isEqualTo(truth());
        assertThat(clock.error()).contains(Duration.ofSeconds(DAYS));
    }

    @Test
    void aBrokerThatIsAheadOfAPausedOneDoesNotHideThePause() {
        storeAheadSeconds = 0L;
        ask(2, 0);
        pause(80);
        ask(2, 0);

        clock.checkForPause(askStore().orElseThrow().time());

        assertThat(clock.instant()).isEqualTo(truth());
    }
}
