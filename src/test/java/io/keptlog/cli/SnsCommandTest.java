// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class SnsCommandTest {
    @Test
    void managesTopicsAndShowsWhatEachQueueGot(
            @Autowired Client root, @LocalServerPort int port, @TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        root.createStream("press");
        for (String command : List.of(
                "queue create press all",
                "queue create press paid",
                "sns create press news",
                "sns create press idle.fifo",
                "sns subscribe press news all",
                "sns subscribe press news paid -a FilterPolicy={\"kind\":[\"paid\"]}",
                "sns subscribe press news paid -a RawMessageDelivery=true",
                "queue delete press all --yes")) {
            assertThat(user.run(command).err()).as(command).isEmpty();
        }
        String server = "http://127.0.0.1:" + port;
        SqsClient aws = SqsClient.of(server, new Client(server), "/streams/press");
        new SnsClient(aws).publish("news", "a").expect(200);
        new SnsClient(aws).publish("news", "a", "Subject", "").expect(400);
        root.delete("/access-keys/" + aws.keyName());

        assertThat(user.run("sns show press news").out())
                .containsPattern("news +1 +1 +0 +all")
                .containsPattern("Last refusal: .* Subject must have")
                .containsPattern("all \\(missing\\) +0 +0 +1")
                .containsPattern("paid +0 +1 +0 +FilterPolicy=.*kind.* RawMessageDelivery=true");
        assertThat(user.run("sns list press --queue paid").out())
                .contains("news")
                .doesNotContain("idle");
        assertThat(user.run("sns publish press news a -a kind=free --dry-run").out())
                .contains("Nothing was published.")
                .containsPattern("all +matches, but the queue is missing")
                .containsPattern("paid +filtered out");
        assertThat(user.run("sns publish press news a -a kind=paid -a total:Number=1.50")
                        .out())
                .containsPattern("Published message [0-9a-f-]{36}")
                .containsPattern("paid +matches");
        root.get("/streams/press/topics/paid/events").has("/events/0/headers/total", "1.50");
        assertThat(user.run("sns publish press news a -a total:Number=many").err())
                .contains("not a number");
        String retried = "sns publish press news b -a kind=paid --idempotency-key ";
        String first = user.run(retried + "k").out();
        assertThat(first).contains("Published");
        assertThat(user.run(retried + "k").out()).isEqualTo(first.replace("Published", "Dropped as a duplicate of"));
        root.get("/streams/press/topics/paid").has("/messages_count", 2);
        assertThat(user.run(retried + "é").err()).contains("printable ASCII");
        assertThat(user.run("sns subscribe press news typo").err()).contains("no queue named 'typo'");
        assertThat(user.run("sns subscribe press news paid -a FilterPolicy=paid")
                        .err())
                .contains("not JSON");
        root.put("/streams/press/sns-topics/news/subscriptions/paid", "{'FilterPolicy': '{}'}")
                .expect(400);

        assertThat(user.run("sns unsubscribe press news all").out()).contains("Unsubscribed");
        assertThat(user.run("sns unsubscribe press news all").err()).contains("no subscription");
        assertThat(user.run("sns delete press news").err()).contains("--yes");
        assertThat(user.run("sns delete press news --yes").out()).contains("Deleted");
        root.get("/streams/press/sns-topics/news").expect(404);

        String hundred = IntStream.range(0, 100).mapToObj(i -> "t" + i + ": {}").collect(Collectors.joining(", "));
        root.post("/definitions", "{'text': 'streams: {press: {sns_topics: {%s}}}'}", hundred)
                .expect(200);
        root.get("/streams/press/sns-topics").has("/more", true);
        assertThat(user.run("sns list press").out()).hasLineCount(102).contains("idle.fifo", "t99");
        root.delete("/streams/press").expect(204);
    }
}
