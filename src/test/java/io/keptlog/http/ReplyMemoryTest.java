// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ReplyMemory;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** What a user gets whose earlier replies are still unread. The test holds their memory in the clients' place. */
@ServerTest
class ReplyMemoryTest {
    private static final int JOBS = 8;
    private static final String ALL = "{'jobs': [{'partition_id': 0, 'offset': 0, 'count': " + JOBS + "}]}";

    @Autowired
    Client root;

    @Autowired
    RequestBudget budget;

    private WorkGroup ofRoot;
    private Client user;
    private ReplyMemory unread;

    @BeforeEach
    void finishJobsWithLargeResults() {
        ofRoot = WorkGroup.create(root, root.newTopic(1), "'order': 'none'").fillWith("", JOBS);
        for (int offset = 0; offset < JOBS; offset++) {
            String result = "{'results': [{'offset': %d, 'result': '%s'}]}".formatted(offset, "r".repeat(60_000));
            ofRoot.say(ofRoot.claim(""), "ack", result).expect(200);
        }
        String name =
                root.newUser("{'global': {'manage_streams': true, 'poll_messages': true, 'send_messages': true}}");
        user = root.login(name, "a word");
        unread = budget.replies()
                .forRequestOf(root.get("/users/" + name).at("/id").asInt());
    }

    @AfterEach
    void readThem() {
        unread.close();
    }

    private Reply lookUp() {
        return ofRoot.as(user).post("/jobs/lookup", ALL);
    }

    @Test
    void aLookupEndsEarlyOnlyForThatUser() {
        long held = 0;
        for (long room = unread.growTowards(1L << 40); room > held; room = unread.growTowards(1L << 40)) {
            held = room;
        }

        assertThat(lookUp().expect(200).has("/more", true).at("/jobs")).hasSizeBetween(1, JOBS - 1);
        assertThat(ofRoot.post("/jobs/lookup", ALL).has("/more", false).at("/jobs"))
                .hasSize(JOBS);
        unread.close();
        assertThat(lookUp().has("/more", false).at("/jobs")).hasSize(JOBS);
    }

    @Test
    void aUserWithoutRoomGetsOnlyShortRepliesAndCanStillWork() {
        String schedule = ofRoot.topic() + "/schedules/large";
        root.put(schedule, "{'cron': '@yearly', 'payload': '" + "p".repeat(30_000) + "'}")
                .expect(200);
        List<Supplier<Reply>> longReplies = List.of(
                this::lookUp,
                () -> user.get(ofRoot.path() + "/jobs/0/0"),
                () -> user.get(schedule),
                () -> user.get(ofRoot.topic() + "/schedules"));
        unread.holdAnyway(Long.MAX_VALUE);

        for (Supplier<Reply> call : longReplies) {
            Reply refused = call.get().refused(503);
            assertThat(refused.header("Retry-After")).contains("1");
            assertThat(refused.text()).contains("no memory for this reply");
        }
        user.get(ofRoot.topic()).expect(200);
        ofRoot.as(user).fillWith("", 1).claim("").expect(200);
        root.get(schedule).expect(200);

        unread.close();
        longReplies.forEach(call -> call.get().expect(200));
    }
}
