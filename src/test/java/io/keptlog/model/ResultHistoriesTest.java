// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import io.keptlog.model.server.Machine;
import io.keptlog.model.server.Server;
import io.keptlog.model.server.SimulatedServer;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SenderIds;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** When the results of jobs leave the disk, and what a job shows afterwards. */
class ResultHistoriesTest extends WrittenHistory {
    private static final String LARGE = "r".repeat(60_000);

    /** Runs so many jobs, each with a large result, and gives the group time to move the results to their log. */
    private void runWithResults(Group group, int jobs) {
        for (int i = 0; i < jobs; i++) {
            assertThat(runWithResult(group).header("Keptlog-Warning")).isEmpty();
        }
        idle("20s");
    }

    /** Returns the reply to the job's acknowledgement. */
    private Reply runWithResult(Group group) {
        send(group.topic);
        return acknowledgeWith(group, LARGE);
    }

    private Reply acknowledgeWith(Group group, String result) {
        Claim claim = (Claim) Claim.take(group, "");
        Reply reply = model.api
                .http(
                        "POST",
                        claim.path() + "/ack",
                        Map.of(
                                "results",
                                List.of(Map.of("offset", claim.offsets().getFirst(), "result", result))))
                .once();
        claim.jobs().forEach(job -> claim.acknowledged(job, true));
        return reply;
    }

    /** The model does not know the results of these histories, so it must not ask for their jobs at the end. */
    private void delete(Group group) {
        step("delete");
        model.api.http("DELETE", group.path, "").insist();
        group.deleted();
    }

    private boolean hasResult(Group group, long offset) {
        JsonNode job = model.api.get(group.path + "/jobs/0/" + offset);
        assertThat(job.path("state").asString()).isEqualTo("done");
        assertThat(job.has("result_gone"))
                .isNotEqualTo(job.path("result").asString("").equals(LARGE));
        return job.has("result");
    }

    /** Returns the group's findings as JSON, or an empty text if it has none. */
    private String findings(Group group) {
        JsonNode found = show(group).required("attention");
        return found.isEmpty() ? "" : found.toString();
    }

    private Set<String> payloads(Topic topic) {
        return Space.names(model.node().machine.segments(Space.directory(topic)).values());
    }

    private List<Path> filesWithResults(Topic topic) {
        return List.copyOf(Maps.filterValues(
                        model.node().machine.segments(Space.directory(topic)), content -> content.contains(LARGE))
                .keySet());
    }

    @Test
    void resultsLeaveTheDiskWithTheirExpiryOrTheirGroupAndPushNoMessageOut() {
        Topic topic = topic("t0", "max_topic_size", "1MiB", "segment_size", "1MiB");
        Group brief = group(topic, "brief", "result_expiry", "1h");
        runWithResults(brief, 40);
        Group other = group(topic, "other", "start", "now");
        Resets.startHere(other);
        other.jobs().forEach(job -> job.finish(true));
        runWithResults(other, 1);
        assertThat(hasResult(brief, 0)).isTrue();
        assertThat(filesWithResults(topic)).hasSize(2);

        idle("80m");
        assertThat(hasResult(brief, 39)).isFalse();
        assertThat(hasResult(other, 40)).isTrue();
        assertThat(filesWithResults(topic)).hasSize(1);

        delete(other);
        idle("1m");
        assertThat(filesWithResults(topic)).isEmpty();
        delete(brief);
    }

    @Test
    void aResultWithoutItsMessageIsFoundByAnIdThatItsSenderMadeADayBefore() {
        Group queue = queue("q0");
        set(queue, "result_expiry", "30d");
        String id = SenderIds.of(model.now(), 1);
        runWithResults(queue, 1);
        idle("1d");
        step("send");
        Message late = Sends.create(queue.topic, null, 0, false);
        Reply sent = model.api
                .http(
                        "POST",
                        queue.topic.path + "/events",
                        late.payload,
                        "Content-Type",
                        "text/plain",
                        "Keptlog-Message-Id",
                        id)
                .once();
        Sends.record(List.of(late), sent, false);
        acknowledgeWith(queue, LARGE);

        idle("6d");

        for (int search = 0; search < 2; search++) {
            Reply found = model.api
                    .http("POST", queue.path + "/jobs/lookup", Map.of("jobs", List.of(Map.of("id", id))))
                    .once();
            found.has("/jobs/0/offset", 1).has("/jobs/0/result", LARGE);
            assertThat(found.at("/jobs/0").has("text")).isFalse();
        }
        delete(queue);
    }

    @Test
    void aResultOutlastsTheRetentionOfItsQueueButItsPayloadDoesNot() {
        Group queue = queue("q0");
        set(queue, "result_expiry", "30d");
        runWithResults(queue, 1);
        send(queue.topic);
        work(queue);
        String id = model.api.get(queue.path + "/jobs/0/0").path("message_id").asString();

        idle("5d");
        model.node().end(Server.Ending.STOP);
        model.node().start();
        idle("24d");

        assertThat(hasResult(queue, 0)).isTrue();
        assertThat(model.api
                        .get(model.stream + "/jobs?scan=false&id=" + id)
                        .at("/jobs/0/state")
                        .asString())
                .isEqualTo("done");
        assertThat(payloads(queue.topic)).isEmpty();
        assertThat(findings(queue)).isEmpty();

        idle("2d");
        idle("8d");
        assertThat(filesWithResults(queue.topic)).isEmpty();
        delete(queue);
    }

    @Test
    void theResultOfAJobThatWasDelayedBeyondTheRetentionLastsADay() {
        Group group = group(topic("t0", "message_expiry", "60s"), "g", "order", "none");
        send(group.topic, "a", 900);
        idle("16m");
        acknowledgeWith(group, LARGE);

        for (int i = 0; i < 4; i++) {
            idle("350m");
            assertThat(hasResult(group, 0)).isTrue();
        }
        delete(group);
    }

    @Test
    void resultsStayOnAShortDiskIfTheirSpaceWouldNotEndTheShortage() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 80);
        model.node().machine.leaveFree(50 << 20);
        model.disturbed = true;

        idle("2h");

        assertThat(hasResult(group, 0)).isTrue();
        assertThat(findings(group)).isEmpty();
        model.calm();
        delete(group);
    }

    @Test
    void theOldestResultsGoIfThatEndsTheShortageAndAFindingSaysSo() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 20);
        model.node().machine.leaveShortBy(100_000);
        model.disturbed = true;
        idle("5s");
        assertThat(hasResult(group, 0)).isTrue();

        model.calm();
        runWithResults(group, 20);
        model.node().machine.leaveShortBy(100_000);
        model.disturbed = true;
        idle("5s");
        assertThat(hasResult(group, 0)).isFalse();
        assertThat(hasResult(group, 39)).isTrue();

        model.calm();
        model.node().end(Server.Ending.STOP);
        model.node().start();
        assertThat(findings(group)).contains("results_lost", "disk");
        idle("25h");
        assertThat(findings(group)).isEmpty();
        delete(group);
    }

    /** The model knows nothing of these jobs. */
    private void runLargeJobsWithSmallResults(Group group, int jobs) {
        for (int i = 0; i < jobs; i++) {
            model.api
                    .http("POST", group.topic.path + "/events?task=resize", LARGE)
                    .insist();
            JsonNode claim =
                    model.api.http("POST", group.path + "/claims", "").insist().json();
            model.api
                    .http(
                            "POST",
                            group.path + "/claims/" + claim.path("claim_id").asString() + "/ack",
                            Map.of(
                                    "results",
                                    List.of(Map.of(
                                            "offset",
                                            claim.at("/events/0/offset").asLong(),
                                            "result",
                                            1))))
                    .insist();
        }
    }

    @Test
    void retentionNeedsNoRoomForTheJobsOfResults() {
        Group group = group(topic("t0", "message_expiry", "20m"), "g", "order", "none");
        runLargeJobsWithSmallResults(group, 40);
        idle("10m");

        model.node().machine.leaveFree(0);
        model.disturbed = true;
        idle("20m");

        assertThat(filesWithResults(group.topic)).isEmpty();
        assertThat(findings(group)).doesNotContain("results_lost");
        assertThat(model.api.get(group.path + "/jobs/0/0").has("result")).isTrue();
        model.calm();
        delete(group);
    }

    @Test
    void aResultKeepsOnlyTheIdAndTheTaskOfItsJob() {
        Group group = group(topic("t0", "message_expiry", "60s"), "g", "order", "none");
        runLargeJobsWithSmallResults(group, 40);
        var before = new ArrayList<ObjectNode>();
        for (int offset = 0; offset < 40; offset++) {
            before.add(((ObjectNode) model.api.get(group.path + "/jobs/0/" + offset))
                    .retain("partition_id", "offset", "id", "message_id", "task", "state", "result"));
        }
        idle("10m");
        model.server.restart();

        assertThat(filesWithResults(group.topic)).isEmpty();
        List<Map<String, JsonNode>> ids =
                before.stream().map(job -> Map.of("id", job.path("message_id"))).toList();
        assertThat(model.api
                        .http("POST", group.path + "/jobs/lookup", Map.of("jobs", ids, "details", false))
                        .insist()
                        .at("/jobs"))
                .<JsonNode>map(job -> ((ObjectNode) job).without("index"))
                .containsExactlyElementsOf(before);
        String first = group.path + "/jobs/0/0?id=";
        assertThat(model.api
                        .get(first + before.getFirst().path("message_id").asString())
                        .path("task")
                        .asString())
                .isEqualTo("resize");
        assertThat(model.api
                        .http("GET", first + before.getLast().path("message_id").asString(), "")
                        .insist(404)
                        .text())
                .contains("has another id");
        delete(group);
    }

    @Test
    void aTopicAboveItsLimitLosesItsResultsBeforeOlderOnesOfAnotherTopic() {
        Group modest = group(topic("t0"), "g", "order", "none", "result_expiry", "8h");
        runWithResults(modest, 20);
        idle("10m");
        Group greedy = group(
                topic("t1", "max_topic_size", "1MiB", "segment_size", "1MiB"),
                "g",
                "order",
                "none",
                "result_expiry",
                "8h");
        runWithResults(greedy, 20);
        idle("4h");

        model.node().machine.leaveShortBy(100_000);
        model.disturbed = true;
        idle("5s");

        assertThat(hasResult(modest, 0)).isTrue();
        assertThat(hasResult(greedy, 0)).isFalse();
        model.calm();
        delete(modest);
        delete(greedy);
    }

    @Test
    void anotherTopicDoesNotPayWhileTheResultsOfOneAboveItsLimitAreStillTooNewToGo() {
        Group modest = group(topic("t0"), "g", "order", "none", "result_expiry", "8h");
        runWithResults(modest, 20);
        idle("4h");
        Group greedy = group(topic("t1", "max_topic_size", "1MiB", "segment_size", "1MiB"), "g", "order", "none");
        runWithResults(greedy, 80);

        model.node().machine.leaveShortBy(100_000);
        model.disturbed = true;
        idle("2m");

        assertThat(hasResult(modest, 0)).isTrue();
        assertThat(hasResult(greedy, 0)).isFalse();
        model.calm();
        delete(modest);
        delete(greedy);
    }

    @Test
    void aSmallShortageTakesOnlyASmallPartOfALogsResults() {
        Group group = group(topic("t0"), "g", "order", "none");
        for (int i = 0; i < 3; i++) {
            runWithResults(group, 40);
            idle("2m");
        }

        model.node().machine.leaveShortBy(100_000);
        model.disturbed = true;
        idle("5m");

        assertThat(hasResult(group, 0)).isFalse();
        assertThat(hasResult(group, 40)).isTrue();
        model.calm();
        delete(group);
    }

    /** Returns the bytes that the server writes in three hours, in each of which one reminder ends. */
    private long writtenWhileRemindersEnd(String name, String resultExpiry) {
        Group group = group(topic(name, "message_expiry", "10m"), "g", "order", "none", "result_expiry", resultExpiry);
        for (int hour = 1; hour <= 3; hour++) {
            model.api
                    .http("POST", group.topic.path + "/events?deliver_after=" + hour + "h", "reminder")
                    .insist();
        }
        runLargeJobsWithSmallResults(group, 20);
        long before = model.node().machine.writtenBytes();
        for (int hour = 1; hour <= 3; hour++) {
            idle("1h");
            String claim =
                    model.api.http("POST", group.path + "/claims", "").insist().text("/claim_id");
            model.api.http("POST", group.path + "/claims/" + claim + "/ack", "").insist();
        }
        long written = model.node().machine.writtenBytes() - before;
        delete(group);
        return written;
    }

    @Test
    void theBytesWrittenDoNotGrowWithTheExpiryOfResults() {
        long withShortExpiry = writtenWhileRemindersEnd("t0", "1h");

        assertThat(writtenWhileRemindersEnd("t1", "10h")).isLessThan(withShortExpiry + LARGE.length());
    }

    @Test
    void aFullDiskSoonGetsTheSpaceOfALargeSegmentThoughNoNewerResultsFollow() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 80);
        model.node().machine.leaveFree(10 << 20);
        model.disturbed = true;

        idle("2m");

        assertThat(filesWithResults(group.topic)).isEmpty();
        assertThat(hasResult(group, 0)).isFalse();
        assertThat(findings(group)).contains("results_lost");
        model.calm();
        delete(group);
    }

    @Test
    void aFlippedBitCostsOnlyTheResultsBesideIt() {
        Group group = group(topic("t0"), "g", "order", "none");
        for (int i = 0; i < 5; i++) {
            runWithResults(group, 1);
        }
        Path file = filesWithResults(group.topic).getFirst();
        model.node().end(Server.Ending.STOP);
        // The last result lies beside the root of the tree.
        Machine machine = model.node().machine;
        machine.write(file, machine.segments(file.getParent()).get(file).lastIndexOf(LARGE), new byte[] {'s'});
        model.node().start();

        assertThat(LongStream.range(0, 5).mapToObj(offset -> hasResult(group, offset)))
                .containsExactly(true, true, true, true, false);
        assertThat(findings(group)).contains("results_lost", "damaged");
        Disturbances.resolveReports(model);
        runWithResults(group, 20);
        model.node().end(Server.Ending.STOP);
        model.node().start();
        assertThat(LongStream.range(0, 25).filter(offset -> !hasResult(group, offset)))
                .containsExactly(4L);
        delete(group);
    }

    @Test
    void aDamagedResultIsReportedThoughItsTreeIsIntact() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 1);
        runWithResults(group, 1);
        Path file = filesWithResults(group.topic).getFirst();
        model.node().end(Server.Ending.STOP);
        Machine machine = model.node().machine;
        machine.write(file, machine.segments(file.getParent()).get(file).indexOf(LARGE), new byte[] {'s'});
        model.node().start();

        assertThat(hasResult(group, 0)).isFalse();
        assertThat(hasResult(group, 1)).isTrue();
        assertThat(findings(group)).contains("results_lost", "damaged");
        delete(group);
    }

    @Test
    void resultsLeaveTheLastMegabytesOfADiskToClaimsAndAcknowledgements() {
        Group group = group(topic("t0"), "g", "order", "none");
        model.node().machine.leaveFree(20 << 20);
        model.disturbed = true;

        assertThat(runWithResult(group).expect(200).header("Keptlog-Warning"))
                .contains("result_not_kept", "nearly full");
        assertThat(hasResult(group, 0)).isFalse();
        assertThat(findings(group)).contains("results_lost", "disk");

        model.calm();
        runWithResults(group, 1);
        assertThat(hasResult(group, 1)).isTrue();
        delete(group);
    }

    @Test
    void aFullDiskDropsAResultButLetsItsJobFinish() {
        Group group = group(topic("t0"), "g", "order", "none");
        List<Long> offsets = LongStream.range(0, 30).boxed().toList();
        offsets.forEach(offset -> send(group.topic));
        Claim claim = (Claim) Claim.take(group, "max_messages=30");
        model.node().machine.leaveFree(0);
        model.disturbed = true;

        Reply reply = model.api
                .http(
                        "POST",
                        claim.path() + "/ack",
                        Map.of(
                                "results",
                                offsets.stream()
                                        .map(offset -> Map.of("offset", offset, "result", LARGE))
                                        .toList()))
                .once();

        assertThat(reply.expect(200).header("Keptlog-Warning")).contains("result_not_kept", "full");
        claim.jobs().forEach(job -> claim.acknowledged(job, true));
        assertThat(hasResult(group, 29)).isFalse();
        model.calm();
        delete(group);
    }

    @Test
    void afterTheRepairOfADamagedLogItsResultsAreGoneAndNewOnesAreKept() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 3);
        Path file = filesWithResults(group.topic).getFirst();
        model.node().end(Server.Ending.STOP);
        model.node()
                .machine
                .write(
                        file,
                        model.node()
                                .machine
                                .segments(file.getParent())
                                .get(file)
                                .indexOf(LARGE),
                        new byte[] {'!'});
        SimulatedServer.Output repair =
                model.node().repair(model.stream.replace("/streams/", "") + "/t0/2000000", "--cut");
        assertThat(repair.text()).contains("the results of jobs of partition 0");
        model.node().start();
        Disturbances.resolveReports(model);

        runWithResults(group, 3);

        assertThat(LongStream.range(0, 6).mapToObj(offset -> hasResult(group, offset)))
                .containsExactly(false, false, false, true, true, true);
        delete(group);
    }
}
