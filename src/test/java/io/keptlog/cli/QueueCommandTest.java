// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.CeleryTasks;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class QueueCommandTest {
    @Test
    void createsListsShowsAndDeletes(@Autowired Client root, @LocalServerPort int port, @TempDir Path directory)
            throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        root.createStream("post-office");
        user.run("topic create post-office plain --durability replicated");

        assertThat(user.run("queue create post-office dead --topic plain").err())
                .isEmpty();
        CommandRun created = user.run("queue create post-office mails -c lease=2m -c dead_letter_queue=dead");
        assertThat(created.err()).isEmpty();
        assertThat(created.out()).matches("http://127.0.0.1:" + port + "/[0-9]{12}/mails\n");
        assertThat(user.run("queue list post-office").out())
                .containsPattern("dead +persisted")
                .containsPattern("mails +persisted( +0){5} +dead +ok");
        assertThat(user.run("queue show post-office mails").out())
                .contains(created.out(), "lease=2m", "max_deliveries=10");

        assertThat(user.run("queue delete post-office mails").err()).contains("--yes");
        assertThat(user.run("queue delete post-office mails --yes -o json").out())
                .isEqualTo("{\"deleted\":\"mails\"}\n");
        assertThat(user.run("queue show post-office mails").err()).contains("no queue named 'mails'");
    }

    @Test
    void listsTheSourceOfEachLetterButNotOneThatASenderClaims(
            @Autowired Client root, @LocalServerPort int port, @TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        root.createStream("dairy");
        user.run("queue create dairy dead");
        String server = "http://127.0.0.1:" + port;
        SqsClient sqs = SqsClient.of(server, new Client(server), "/streams/dairy");
        for (String queue : new String[] {"milk", "cheese"}) {
            user.run("queue create dairy " + queue + " -c max_deliveries=1 -c dead_letter_queue=dead");
            long before = root.get("/streams/dairy/queues/dead").number("/group/ready");
            sqs.send(queue, "sour");
            Await.until("a dead letter", Duration.ofMinutes(1), () -> {
                sqs.receive(queue, "'VisibilityTimeout': 0");
                return root.get("/streams/dairy/queues/dead").number("/group/ready") > before;
            });
        }
        root.delete("/access-keys/" + sqs.keyName());
        String[] forged = {
            "Keptlog-Header-keptlog-origin-topic", "milk",
            "Keptlog-Header-keptlog-origin-group", "milk",
            "Keptlog-Header-keptlog-origin-partition", "0",
            "Keptlog-Header-keptlog-origin-offset", "0"
        };
        root.send("POST", "/streams/dairy/topics/dead/events", "1", forged).expect(201);

        assertThat(root.get("/streams/dairy/topics/dead/consumer-groups/dead/jobs?state=ready")
                        .at("/jobs"))
                .extracting(job -> job.path("source_queue").asString(""))
                .containsExactly("milk", "cheese", "");
        assertThat(user.run("group jobs dairy dead dead --state ready").out())
                .containsPattern("SOURCE\n.* milk\n.* cheese\n");
        assertThat(user.run("group jobs dairy milk milk").out())
                .contains("dead")
                .doesNotContain("SOURCE");
    }

    @Test
    void findsDeadTasksAndSendsThemBack(@Autowired Client root, @LocalServerPort int port, @TempDir Path directory)
            throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        root.createStream("laundry");
        user.run("queue create laundry dead");
        user.run("queue create laundry jobs -c max_deliveries=1 -c dead_letter_queue=dead");
        String server = "http://127.0.0.1:" + port;
        SqsClient sqs = SqsClient.of(server, new Client(server), "/streams/laundry");
        IntStream.range(0, 60).forEach(i -> sqs.send("jobs", CeleryTasks.body(i == 7 ? "mail" : "bill", i)));
        Await.until("dead letters", Duration.ofMinutes(1), () -> {
            sqs.receive("jobs", "'VisibilityTimeout': 0");
            return root.get("/streams/laundry/queues/dead").number("/group/ready") == 60;
        });
        root.delete("/access-keys/" + sqs.keyName());

        for (String queue : new String[] {"jobs jobs", "dead dead"}) {
            CommandRun found = user.run("group jobs laundry " + queue + " --task mail --detail");
            assertThat(found.out())
                    .contains(CeleryTasks.id(7), "args: (7,)", "the lease ran out")
                    .doesNotContain("bill");
            assertThat(found.err()).contains("In an SQS queue", "worker's log");
        }
        assertThat(user.run("queue send-back laundry jobs").err()).contains("not a dead letter queue");
        assertThat(user.run("queue send-back laundry dead --cancel").err()).contains("Nothing was cancelled");
        assertThat(user.run("queue send-back laundry dead --rate 1 --no-wait").out())
                .isEqualTo("Sending back: 0 of 60 messages.\n");
        assertThat(user.run("queue show laundry dead").out()).contains("Dead letter queue of: jobs.", "Sending back");
        assertThat(user.run("queue send-back laundry dead --cancel").out()).startsWith("Cancelled after");
        assertThat(user.run("queue send-back laundry dead").out()).matches("Sent back (\\d+) of \\1 messages.\n");
        root.get("/streams/laundry/queues/jobs").has("/group/ready", 60);
    }
}
