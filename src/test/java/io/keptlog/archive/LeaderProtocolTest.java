// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.LeaderProtocol.BrokerBacklog;
import io.keptlog.archive.LeaderProtocol.Heartbeat;
import io.keptlog.archive.LeaderProtocol.Request;
import io.keptlog.archive.LeaderProtocol.StatusUpdate;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Durability.AtRisk;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** During a rolling upgrade, brokers of the previous release are at the other end. */
class LeaderProtocolTest {
    private static final JsonMapper JSON = JsonMapper.shared();

    @Test
    void aHeartbeatKeepsTheNamesOfItsMembers() {
        var request = new Request(new Heartbeat("a", "t", 1, BrokerBacklog.NOTHING, true, 2), null);

        JsonNode sent = JSON.valueToTree(request);

        assertThat(sent.propertyNames()).containsExactlyInAnyOrder("poll", "write");
        assertThat(sent.get("poll").propertyNames())
                .containsExactlyInAnyOrder("broker", "turn", "version", "share", "reachesStore", "crowdedRound");
        assertThat(JSON.treeToValue(sent, Request.class)).isEqualTo(request);
    }

    @Test
    void aStatusUpdateKeepsTheNamesOfItsMembers() {
        var status = new ArchiveStatus(
                ArchiveStatus.State.RUNNING, AtRisk.NOTHING, null, null, false, false, 0, 0, List.of());
        var update = new StatusUpdate(
                "a", "t", 1, status, Duration.ofDays(1), true, List.of(), new CommitBudget.Quota(1, 2));

        JsonNode sent = JSON.valueToTree(update);

        assertThat(sent.propertyNames())
                .containsExactlyInAnyOrder("broker", "turn", "version", "status", "keep", "all", "ends", "grant");
        assertThat(JSON.treeToValue(sent, StatusUpdate.class)).isEqualTo(update);
    }
}
