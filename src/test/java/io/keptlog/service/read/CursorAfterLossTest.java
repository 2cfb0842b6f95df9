// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.service.read.EventCursor.Position;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Cursors as a reader has them when the server has lost events that it had read. */
@ServerTest
class CursorAfterLossTest {
    @Autowired
    Client root;

    /** The cursor of a topic with one partition, moved to another epoch and offset. */
    private String cursor(String topic, long epochsEarlier, long offset) {
        EventCursor cursor = EventCursor.decode(root.get(topic + "/events").text("/cursor"));
        cursor.positions().replaceAll((id, at) -> new Position(at.incarnation(), at.epoch() - epochsEarlier, offset));
        return cursor.encode();
    }

    @Test
    void eventsThatTookTheOffsetsOfLostOnesFollowAGap() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a", "b", "c");
        Reply page = root.get(topic + "/events?cursor=" + cursor(topic, 1, 2));
        page.has("/gaps/0/reason", "recovery")
                .has("/gaps/0/from_offset", 0)
                .has("/gaps/0/to_offset", 2)
                .has("/events/0/text", "a");
        assertThat(root.get(topic + "/events?cursor=" + page.text("/cursor")).at("/gaps"))
                .isEmpty();
    }

    @Test
    void aCursorBeyondTheEndContinuesAtTheEnd() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a");
        Reply page = root.get(topic + "/events?cursor=" + cursor(topic, 0, 9));
        page.has("/gaps/0/reason", "recovery").has("/gaps/0/from_offset", 1).has("/gaps/0/to_offset", 9);
        root.produce(topic, 0, "b");
        root.get(topic + "/events?cursor=" + page.text("/cursor")).has("/events/0/text", "b");
    }
}
