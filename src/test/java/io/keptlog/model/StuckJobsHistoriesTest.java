// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Server.Ending;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A job that may run does run, and one that is stuck is reported. */
class StuckJobsHistoriesTest extends WrittenHistory {
    @Test
    void aPeriodicWorkerOfAFairGroupGetsAJobThatHasFailedThreeTimes() {
        Group group = group(topic("t0"), "g", "fair", "true", "order", "none");

        GroupLimits.failBesideABusyKey(group, () -> idle("7m"));

        Job quiet = group.jobs().findFirst().orElseThrow();
        assertThat(quiet.deliveries).isEqualTo(4);
    }

    @Test
    void aPeriodicWorkerGetsAJobThatWasPutOffBeforeTheClockWasSetBack() {
        Group queue = queue("t0");
        Message message = send(queue.topic);
        Workers.poll(queue, 1).retryIn(1_200);
        idle("7m");
        Disturbances.setClockBack(model, Duration.ofDays(2));

        assertThat(work(queue)).isEmpty();
        idle("7m");
        assertThat(work(queue)).isEmpty();
        idle("9m");
        assertThat(work(queue)).containsExactly(message);
    }

    @Test
    void aWaitDoesNotBeginAgainAtEachRestartAfterTheClockWasSetBack() {
        Group queue = queue("t0");
        Message message = send(queue.topic);
        Workers.poll(queue, 1).retryIn(240);
        model.node().end(Ending.KILL);
        Disturbances.setClockBack(model, Duration.ofDays(2));
        model.node().start();
        assertThat(work(queue)).isEmpty();
        idle("3m");

        model.node().end(Ending.KILL);
        model.node().start();
        idle("2m");

        assertThat(work(queue)).containsExactly(message);
    }

    @Test
    void aJobWhoseKeyIsFilledByAMessageThatWasPutOffNeedsAttention() {
        Group queue = queue("t0");
        set(queue, "max_in_flight_per_key", "1");
        GroupLimits.send(queue, "busy", 3);
        Workers.poll(queue, 1).retryIn(3_600);

        idle("7m");

        assertThat(Workers.poll(queue, 1)).isNull();
        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void messagesThatWerePutOffAndFillTheLimitNeedAttention() {
        Group queue = queue("t0");
        set(queue, "max_in_flight", "2");
        for (int i = 0; i < 3; i++) {
            send(queue.topic);
        }
        Workers.poll(queue, 2).retryIn(3_600);

        idle("7m");

        assertThat(Workers.poll(queue, 1)).isNull();
        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void anEventThatHasJustBecomeDueDoesNotHideTheOlderJobsBehindIt() {
        Group queue = queue("t0");
        send(queue.topic, null, 400);
        send(queue.topic);

        idle("7m");

        assertThat(model.api.get("/attention").at("/findings/0/reason").asString(""))
                .isEqualTo("no_worker");
    }

    @Test
    void aDeadLetterQueueReportsTheLettersOfAPurgedSource() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        failAll(source);

        Resets.purge(source);
        idle("7m");

        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void aLetterThatIsNotDueDoesNotHideAnotherMessageInItsQueue() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(queue.topic);
        Queues.delay(queue, 900);
        send(source.topic);
        failAll(source);
        idle("7m");

        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void aJobKeepsItsAgeWhenTheClockCatchesUpWithItsDate() {
        Group queue = queue("t0");
        send(queue.topic);
        Disturbances.setClockBack(model, Duration.ofSeconds(400));
        assertThat(show(queue).path("attention")).isEmpty();
        idle("7m");

        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void aJobDoesNotAgeWhenAClockThatWasBehindIsCorrected() {
        Group queue = queue("t0");
        send(queue.topic);
        Disturbances.setClockBack(model, Duration.ofHours(2));
        assertThat(show(queue).path("attention")).isEmpty();
        model.node().machine.setClockBy(Duration.ofHours(2));

        assertThat(show(queue).path("attention")).isEmpty();
        idle("7m");
        assertThat(show(queue).path("attention")).isNotEmpty();
    }

    @Test
    void anEventForLaterAtTheStartOfAGroupDoesNotHideTheJobsBehindIt() {
        Topic topic = topic("t0");
        send(topic);
        group(topic, "g", "start", "now");
        send(topic, null, 3_600);
        send(topic);
        idle("7m");

        assertThat(model.api.get("/attention").at("/findings/0/reason").asString(""))
                .isEqualTo("no_worker");
    }

    @Test
    void aJobThatWasRunBeforeTheDelayOfItsGroupCountsAsWaiting() {
        Group group = group(topic("t0"), "g", "delay", "1h");
        send(group.topic);
        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(show(group).path("attention")).isEmpty();
        Decisions.byState(group, "retry", "scheduled");

        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(show(group).at("/attention/0/reason").asString("")).isEqualTo("no_worker");
    }

    @Test
    void aJobWithAWrongDateThatWasRunBeforeTheDelayOfItsGroupCountsAsWaiting() {
        Group group = group(topic("t0"), "g", "delay", "1h");
        send(group.topic);
        Disturbances.setClockBack(model, Duration.ofDays(2));
        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(show(group).path("attention")).isEmpty();
        Decisions.byState(group, "retry", "scheduled");

        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(show(group).at("/attention/0/reason").asString("")).isEqualTo("no_worker");
        assertThat(show(group).path("lag_seconds").asDouble()).isGreaterThanOrEqualTo(120);
    }

    @Test
    void aScheduledJobThatWasRunEarlyDoesNotHideThatJobsWait() {
        Group group = group(topic("t0"), "g");
        send(group.topic, "a", 172_800);
        Decisions.byState(group, "retry", "scheduled");
        send(group.topic, "b", 0);

        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(show(group).at("/attention/0/reason").asString("")).isEqualTo("no_worker");
    }

    @Test
    void aScheduledJobThatWasRunEarlyKeepsItsAgeWhenItsTimeComes() {
        Group group = group(topic("t0"), "g");
        send(group.topic, "a", 400);
        Decisions.byState(group, "retry", "scheduled");
        assertThat(show(group).path("attention")).isEmpty();

        idle("7m");

        assertThat(show(group).at("/attention/0/reason").asString("")).isEqualTo("no_worker");
    }

    @Test
    void jobsThatTwoGroupsHaveRunEarlyKeepTheirAges() {
        List<Group> groups = twoGroupsWithTwoScheduledJobs();
        for (int i = 0; i < groups.size(); i++) {
            retry(groups.get(i), i);
            assertThat(show(groups.get(i)).path("attention")).isEmpty();
        }

        idle("7m");

        assertThat(groups).allSatisfy(group -> assertThat(readyAge(group)).isBetween(420.0, 425.0));
    }

    @Test
    void jobsThatWereRunEarlyAndReturnedAreStillReportedWhenTheirTimeComes() {
        List<Group> groups = twoGroupsWithTwoScheduledJobs();
        for (int i = 0; i < groups.size(); i++) {
            retry(groups.get(i), i);
            ((Claim) Workers.poll(groups.get(i), 1)).giveBack();
            assertThat(show(groups.get(i)).path("attention")).isEmpty();
        }

        idle("7m");

        assertThat(groups).allSatisfy(group -> assertThat(readyAge(group)).isGreaterThanOrEqualTo(420));
    }

    @Test
    void aJobThatIsRunEarlyWaitsFromThenOn() {
        Group group = group(topic("t0"), "g");
        send(group.topic, "a", 3_000);
        send(group.topic, "b", 3_000);
        retry(group, 0);
        assertThat(show(group).path("attention")).isEmpty();
        assertThat(work(group)).hasSize(1);
        idle("7m");

        retry(group, 1);

        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        model.node().end(Ending.KILL);
        model.node().start();
        assertThat(readyAge(group)).isBetween(120.0, 125.0);
    }

    @Test
    void aScheduledJobThatIsGivenBackDoesNotHideAnOlderJob() {
        Group group = group(topic("t0"), "g");
        send(group.topic, "a", 400);
        send(group.topic, "b", 0);
        idle("7m");

        ((Claim) Workers.poll(group, 1)).giveBack();

        assertThat(readyAge(group)).isBetween(420.0, 425.0);
    }

    @Test
    void aRetriedDeadLetterWaitsFromItsRetryOn() {
        Group group = group(topic("t0"), "g", "max_deliveries", "1");
        send(group.topic);
        failAll(group);
        idle("1h");

        decide(group, "retry");

        assertThat(show(group).path("attention")).isEmpty();
        idle("2m");
        assertThat(readyAge(group)).isBetween(120.0, 125.0);
    }

    @Test
    void aJobThatWasDueBeforeTheClockWasSetBackIsStillReported() {
        Group group = group(topic("t0"), "g", "max_deliveries", "1");
        send(group.topic);
        failAll(group);
        decide(group, "retry");
        Disturbances.setClockBack(model, Duration.ofDays(2));
        assertThat(show(group).path("attention")).isEmpty();

        idle("7m");

        assertThat(show(group).at("/attention/0/reason").asString("")).isEqualTo("no_worker");
    }

    private List<Group> twoGroupsWithTwoScheduledJobs() {
        Topic topic = topic("t0");
        List<Group> groups = List.of(group(topic, "a"), group(topic, "b"));
        send(topic, "a", 400);
        send(topic, "b", 400);
        return groups;
    }

    private void retry(Group group, long offset) {
        group.jobs().forEach(Job::mayBeRetried);
        model.api
                .http(
                        "POST",
                        group.path + "/jobs/retry",
                        Map.of("jobs", List.of(Map.of("partition_id", 0, "offset", offset))))
                .insist();
    }

    private double readyAge(Group group) {
        return show(group).required("ready_age_seconds").asDouble();
    }

    @Test
    void carriedJobsOfAGroupThatHasNeverClaimedCountAsWaiting() {
        Topic topic = topic("t0", "message_expiry", "60s");
        send(topic, null, 20);
        group(topic, "g", "start", "now");

        idle("7m");

        assertThat(model.api.get("/attention").at("/findings/0/reason").asString(""))
                .isEqualTo("no_worker");
    }

    @Test
    void eventsThatAGroupKeepsFromBeforeItsStartCountAsWaiting() {
        Topic topic = topic("t0");
        send(topic);
        send(topic, null, 20);
        group(topic, "g", "start", "now");

        idle("7m");

        assertThat(model.api.get("/attention").at("/findings/0/reason").asString(""))
                .isEqualTo("no_worker");
    }
}
