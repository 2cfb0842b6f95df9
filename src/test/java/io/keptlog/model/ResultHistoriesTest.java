// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import io.keptlog.model.server.Server;
import io.keptlog.model.server.SimulatedServer;
import io.keptlog.system.harness.Reply;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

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
        Claim claim = (Claim) Claim.take(group, "");
        Reply reply = model.api
                .http(
                        "POST",
                        claim.path() + "/ack",
                        Map.of(
                                "results",
                                List.of(Map.of("offset", claim.offsets().getFirst(), "result", LARGE))))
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
    void onAShortDiskTheOldestResultsGoFirst() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 20);
        model.node().machine.leaveFree(50 << 20);
        idle("5s");
        assertThat(hasResult(group, 0)).isTrue();

        runWithResults(group, 20);
        assertThat(hasResult(group, 0)).isFalse();
        assertThat(hasResult(group, 39)).isTrue();
        delete(group);
    }

    @Test
    void aShortDiskSoonGetsTheSpaceOfALargeSegmentThoughNoNewerResultsFollow() {
        Group group = group(topic("t0"), "g", "order", "none");
        runWithResults(group, 80);
        model.node().machine.leaveFree(50 << 20);
        model.disturbed = true;

        idle("2m");

        assertThat(filesWithResults(group.topic)).isEmpty();
        assertThat(hasResult(group, 0)).isFalse();
        model.calm();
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
