// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;

@ServerTest
class DurabilityControllerTest {
    @Autowired
    Client root;

    @Autowired
    RecoveryReports reports;

    @ParameterizedTest
    @ValueSource(strings = {"replicated", "persisted"})
    void aBarrierReturnsHowFarEverythingIsPersisted(String durability) {
        String topic = root.newTopic(2, "durability", durability);
        root.produce(topic, 1, "a", "b", "c");
        Reply barrier = root.post(topic + "/partitions/1/flush", "")
                .expect(200)
                .hasMembers("", "partition_id", "end_offset", "persisted_end_offset", "epoch")
                .has("/partition_id", 1)
                .has("/end_offset", 3);
        assertThat(barrier.number("/persisted_end_offset")).isGreaterThanOrEqualTo(3);
        root.post(topic + "/partitions/5/flush", "").refused(404, 3007, "partition_not_found");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/messages", "/events", "/partitions/0/flush"})
    void withoutAnArchiveTheDurabilityArchivedIsRefusedAndNothingIsStored(String path) {
        String topic = root.newTopic(1);
        root.send(
                        "POST",
                        topic + path,
                        "a",
                        "Content-Type",
                        "application/octet-stream",
                        "Keptlog-Durability",
                        "archived")
                .refused(400)
                .has("/field", "Keptlog-Durability");
        assertThat(root.readAll(topic, 0)).isEmpty();
    }

    @Test
    void aTopicsDurabilityNamesEachFailureAndHowMuchIsAtRisk() {
        String topic = root.newTopic(1, "durability", "persisted");
        root.produce(topic, 0, "a");
        Reply explained = root.get(topic + "/durability")
                .expect(200)
                .has("/durability", "persisted")
                .has("/consumer_offset_durability", "replicated")
                .has("/failures/1/at_risk/messages", 0)
                .has("/failures/2/at_risk/messages", 1)
                .has("/partitions/0/state", "open")
                .has("/partitions/0/end_offset", 1);
        assertThat(explained.at("/failures").valueStream())
                .extracting(f ->
                        f.path("failure").asString() + " " + f.path("verdict").asString())
                .containsExactly("process_crash kept", "power_loss kept", "device_loss lost");
        root.get(root.newTopic(1) + "/durability").has("/failures/1/verdict", "may_be_lost");
        root.get("/streams/absent/topics/t/durability").refused(404, 404, "not_found");
    }

    @Test
    void theServersDurabilityDescribesItsDisk() {
        Reply now = root.get("/durability")
                .expect(200)
                .hasMembers(
                        "",
                        "disk",
                        "at_risk",
                        "partitions",
                        "faults",
                        "fault_reasons",
                        "open_reports",
                        "quarantine_bytes");
        String verdict = now.text("/disk/verdict");
        assertThat(verdict).isIn("plausible", "doubtful", "volatile");
        assertThat(now.text("/disk/file_system")).isNotBlank();
        assertThat(now.number("/disk/sync/samples")).isGreaterThanOrEqualTo(3);
        assertThat(now.at("/disk/sync/p50_micros").asDouble()).isPositive();
        assertThat(now.number("/at_risk/messages")).isNotNegative();
        root.get(root.newTopic(1) + "/durability").has("/device/verdict", verdict);
        root.get("/actuator/health").has("/components/disk/details/verdict", verdict);
    }

    @Test
    void aReportIsOpenUntilSomebodyResolvesIt() {
        reports.add(new RecoveryReport(
                Instant.EPOCH,
                new PartitionRef(9, 9, 9),
                1,
                RecoveryReport.Found.TORN_TAIL,
                RecoveryReport.Action.CUT,
                4,
                5,
                -1,
                -1,
                true,
                "quarantine/of-no-partition",
                "made by a test"));
        JsonNode made = lastReport();
        assertThat(made.path("open").asBoolean()).isTrue();
        assertThat(made.path("resolved").isNull()).isTrue();
        String report = "/recovery/" + made.path("id");
        String inHealth = "/components/recovery/details/reports/" + made.path("id");
        assertThat(root.get("/actuator/health").text(inHealth)).contains("made by a test");
        root.post(report + "/resolve?delete_quarantined=maybe", "").refused(400, 3, "invalid_command");
        root.post("/recovery/x/resolve", "").refused(400, 4, "invalid_format");
        root.post("/recovery/123456789/resolve", "").refused(404, 404, "not_found");
        Reply resolved = root.post(report + "/resolve?delete_quarantined=true", "")
                .expect(200)
                .has("/open", false);
        assertThat(resolved.text("/resolved")).isNotBlank();
        assertThat(lastReport().path("open").asBoolean(true)).isFalse();
        assertThat(root.get("/actuator/health").at(inHealth).isMissingNode()).isTrue();
    }

    private JsonNode lastReport() {
        JsonNode all = root.get("/recovery").expect(200).json();
        return all.path(all.size() - 1);
    }

    @Test
    void aPollWithTheEpochThatItHasSeenIsToldOfACut() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a", "b");
        long epoch = root.poll(topic, "value=0").number("/epoch");
        Reply next = root.poll(topic, "value=1&visibility=topic&epoch=" + epoch).has("/count", 1);
        assertThat(next.json().has("gap")).isFalse();
        root.poll(topic, "value=7&epoch=0").has("/gap/reason", "recovery");
        root.get(topic + "/messages?value=1&epoch=-1").refused(400, 4, "invalid_format");
    }
}
