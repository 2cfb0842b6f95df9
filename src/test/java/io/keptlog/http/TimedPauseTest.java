// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.TimedPause;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** A pause of a group that ends by itself. */
@ServerTest
class TimedPauseTest {
    @Autowired
    Client root;

    private WorkGroup groupWithAJob() {
        return WorkGroup.create(root, root.newTopic(1), "").fill("job");
    }

    private static String pause(WorkGroup group, String duration) {
        return group.post("/pause", "{'duration': '" + duration + "'}")
                .expect(200)
                .text("/paused_until");
    }

    @Test
    void aWaitingWorkerGetsItsJobWhenThePauseEnds() {
        WorkGroup group = groupWithAJob();

        Instant end = Instant.parse(pause(group, "300ms"));

        group.claim("wait=20s").expect(200);
        assertThat(Instant.now()).isAfterOrEqualTo(end);
        assertThat(group.get().has("/paused", false).at("/paused_until").isNull())
                .isTrue();
    }

    @Test
    void aShorterPauseLiftsNoOtherPauseButResumingLiftsBoth() {
        WorkGroup group = groupWithAJob();
        String end = pause(group, "1h");

        assertThat(pause(group, "1ms")).isEqualTo(end);
        group.set("'lease': '1m'").expect(204);
        group.claim("wait=50ms").expect(204);
        group.get().has("/paused_until", end);

        group.set("'paused': false").expect(204);
        group.set("'paused': true").expect(204);
        pause(group, "1ms");
        group.claim("wait=50ms").expect(204);

        group.set("'paused': false").expect(204);
        group.claim("").expect(200);
    }

    @Test
    void aWorkerMayPauseForATimeButAReaderMayNot() {
        WorkGroup group = groupWithAJob();

        group.as(userWith("read_streams")).post("/pause", "{'duration': '1s'}").refused(403);
        WorkGroup worker = group.as(userWith("poll_messages"));
        pause(worker, "1h");
        worker.set("'paused': false").refused(403);
        worker.claim("").expect(204);
    }

    private Client userWith(String permission) {
        return root.login(root.newUser("{'global': {'" + permission + "': true}}"), "a word");
    }

    @Test
    void aPauseNeedsADurationOfAtMostADay() {
        WorkGroup group = groupWithAJob();

        for (String body : List.of("{}", "{'duration': '30'}", "{'duration': '0s'}", "{'duration': '25h'}")) {
            group.post("/pause", body).refused(400).has("/field", "duration");
        }
        group.claim("").expect(200);
    }

    @Test
    void aClockThatIsSetBackDoesNotProlongAPauseByHours() {
        long start = Duration.ofDays(10).toMillis();
        var pause = new TimedPause(start, start + 30_000);

        assertThat(pause.lastsAt(start - 2_000)).isTrue();
        assertThat(pause.lastsAt(start - Duration.ofHours(1).toMillis())).isFalse();
    }
}
