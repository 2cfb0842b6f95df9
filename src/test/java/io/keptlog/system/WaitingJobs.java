// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;

/** A batch that is half done and jobs with names, which wait in one partition while its server is killed. */
record WaitingJobs(WorkGroup group) {
    static WaitingJobs leave(Client client) {
        WorkGroup group = WorkGroup.create(client, client.newTopic(1), "'order': 'key'");
        group.fillBatch("a", "b", "last").fillWith("unique=u", 2).fillWith("replace=r", 2);
        group.say(group.claim("max_messages=1"), "ack", "{}").expect(200);
        return new WaitingJobs(group);
    }

    /** Checks that new jobs still meet their namesakes, and that the last job follows its batch. */
    void finish(Client client) {
        WorkGroup after = group.as(client).fillWith("unique=u", 1).fillWith("replace=r", 1);
        Reply others = after.claim("max_messages=10");
        assertThat(WorkGroup.offsets(others)).containsExactly(1L, 3L, 8L);
        after.say(others, "ack", "{}").expect(200);

        Reply last = after.claim("max_messages=10");
        assertThat(WorkGroup.offsets(last)).containsExactly(2L);
        last.has("/batches/0/total", 2).has("/batches/0/failed", 0);
    }
}
