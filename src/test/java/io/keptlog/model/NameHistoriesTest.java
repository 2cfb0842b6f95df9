// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Server;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Jobs of one name meet across a power cut, across retention and in a later group, which random histories seldom arrange. */
class NameHistoriesTest extends WrittenHistory {
    private Message send(Topic topic, String name, boolean replaces, int delaySeconds, boolean persisted) {
        step("send");
        Message message = Sends.create(topic, null, delaySeconds, false);
        message.jobName = new Names.Name(name, replaces);
        Names.send(List.of(message), persisted);
        return message;
    }

    @Test
    void aPowerCutNeverTakesAJobThatHasReplacedAnother() {
        Topic topic = topic("t0", "durability", "replicated", "consumer_offset_durability", "persisted");
        Group group = group(topic, "g0", "max_deliveries", "3");
        work(group);
        for (String name : List.of("a", "b", "c", "d")) {
            Message older = send(topic, name, true, 3_600, true);
            send(topic, name, true, 3_600, false);
            assertThat(model.api
                            .get(group.path + "/jobs/0/" + older.offset)
                            .path("skip_reason")
                            .asString(""))
                    .isEqualTo("gave_way");
            model.node().end(Server.Ending.POWER_CUT);
            model.node().start();
        }
    }

    @Test
    void aNameIsOneJobAtATimeThroughAFailureARestartAndAReset() {
        Topic topic = topic("t0");
        Group group = group(topic, "g0", "order", "none", "backoff", "1s");
        send(topic, "a", true, 0, true);
        Message holder = send(topic, "b", false, 0, true);
        Delivery running = Workers.poll(group, 10);
        Message replacing = send(topic, "a", true, 0, true);
        Message behind = send(topic, "b", false, 0, true);
        send(topic, "b", false, 0, true);

        model.server.restart();
        assertThat(work(group)).isEmpty();
        running.retryIn(1);
        idle("2s");
        assertThat(work(group)).containsExactly(holder, replacing, behind);
        Resets.back(group, 0);
        assertThat(work(group)).containsExactly(holder, replacing);
    }

    @Test
    void aLaterGroupDecidesBetweenTheJobsThatItFinds() {
        Topic topic = topic("t0");
        send(topic, "a", true, 0, true);
        Message last = send(topic, "a", true, 0, true);
        Group group = group(topic, "g0");
        States.check(group, new Dice(1));

        assertThat(work(group)).containsExactly(last);
    }

    @Test
    void aJobThatHasOutlastedRetentionStillMeetsItsNamesakes() {
        Topic topic = topic("t0", "message_expiry", "1h");
        Group group = group(topic, "g0", "max_deliveries", "3");
        Message unique = send(topic, "a", false, 86_400, true);
        send(topic, "b", true, 86_400, true);
        idle("12h");
        model.server.restart();
        send(topic, "a", false, 86_400, true);
        Message replacing = send(topic, "b", true, 86_400, true);
        idle("2d");

        assertThat(work(group)).containsExactly(unique, replacing);
    }
}
