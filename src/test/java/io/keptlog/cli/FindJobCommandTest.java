// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.terminal.Output;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class FindJobCommandTest {
    private static final String ID = "01a3f2c4-9b10-4003-8d5e-2f6a7c1e90b4";

    @TempDir
    Path directory;

    @Test
    void tellsTheWayOfAJobAndSaysWhenThereIsNone(@Autowired Client root, @LocalServerPort int port) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '0s'").fill("a");
        group.say(group.claim(""), "release", "{'reason': 'time\\u001bout', 'detail': 'at line 7'}")
                .expect(200);
        Reply claim = group.claim("");
        String id = claim.text("/events/0/id");
        String[] path = group.topic().split("/", -1);

        assertThat(user.run("job " + id + " --stream " + path[2]).out())
                .contains("message 0/0: running", "is running it");
        group.say(claim, "ack", "").expect(200);

        assertThat(user.run("job " + id).out())
                .containsSubsequence(
                        "Group " + group.name(),
                        "0/0: done",
                        "It was sent at",
                        "It failed at",
                        "time\\x1bout",
                        "A worker of the user " + Client.USERNAME + " acknowledged it at",
                        "deliveries is 2");
        assertThat(user.run("job " + id + " --stream " + path[2] + " -o json").out())
                .contains("\"state\":\"done\"");
        assertThat(user.run("job unknown --stream " + path[2]).err())
                .contains("No group that you may poll has a job", "Retention", "filter");
        assertThat(user.run("group jobs " + path[2] + " " + path[4] + " " + group.name() + " --state done")
                        .out())
                .containsPattern("0/0 +done +a +2 ");
        assertThat(user.run("group retry " + path[2] + " " + path[4] + " " + group.name() + " --state done")
                        .err())
                .contains("it must be");
    }

    @Test
    void saysWhichJobAJobGaveWayToAndCancelsAName(@Autowired Client root, @LocalServerPort int port)
            throws IOException {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fillWith("replace=doc-7&task=reindex", 2);
        String[] path = group.topic().split("/", -1);
        CommandUser user = CommandUser.of(root, port, directory);
        String cancel = "group cancel " + path[2] + " " + path[4] + " " + group.name() + " --name doc-7";
        String id = root.get(group.path() + "/jobs/0/0").text("/message_id");

        assertThat(user.run(cancel).out()).contains("Cancelled 0 waiting jobs", "add --task");
        assertThat(user.run(cancel + " --task reindex").out()).isEqualTo("Cancelled 1 waiting job.\n");
        assertThat(user.run("job " + id + " --stream " + path[2]).out())
                .containsSubsequence("0/0: skipped", "gave way to the job 0/1");
        assertThat(user.run(cancel.replace("cancel", "named") + " --task reindex")
                        .out())
                .contains("0/1: skipped");
        assertThat(user.run("job " + id + " --wait 5s --stream " + path[2]).out())
                .contains("0/1: skipped");
    }

    @Test
    void countsTheBatchOfALastJobAndNamesTheLetterThatHoldsIt(@Autowired Client root, @LocalServerPort int port)
            throws IOException {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fillBatch("a", "b", "b", "b", "last");
        group.say(group.claim(""), "ack", "").expect(200);
        group.rejectNext();
        String id = root.get(group.path() + "/jobs/0/4").text("/message_id");

        assertThat(CommandUser.of(root, port, directory)
                        .run("job " + id + " --stream " + group.topic().split("/", -1)[2])
                        .out())
                .containsSubsequence("0/4: held", "the dead letter 0/1 holds up", "1 done, 1 failed, 2 open");
        assertThat(CommandUser.of(root, port, directory)
                        .run("job " + id + " --cancel --stream " + group.topic().split("/", -1)[2])
                        .out())
                .containsSubsequence("0/4: skipped", "1 done, 3 failed, 0 open");
    }

    @Test
    void showsProgressAndResultsAndWaitsForOrCancelsTheJobOfOneGroup(@Autowired Client root, @LocalServerPort int port)
            throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        String topic = root.newTopic(1);
        WorkGroup first = WorkGroup.create(root, topic, "");
        WorkGroup second = WorkGroup.create(root, topic, "");
        String id = root.send("POST", topic + "/events?task=resize", "a").text("/confirmations/0/message_id");
        String job = "job " + id + " --stream " + topic.split("/", -1)[2];
        String ofFirst = job + " --group " + first.name();
        String ofSecond = job + " --group " + second.name();

        assertThat(user.run(job + " --cancel").err()).contains("2 jobs", first.name(), second.name(), "--group");
        assertThat(user.run(job + " --group absent").err()).contains("Its jobs are in", first.name());
        CommandRun late = user.run(ofFirst + " --wait 10ms");
        assertThat(late.exitCode()).isOne();
        assertThat(late.err()).contains("Its state is ready");

        Reply claim = first.claim("");
        first.say(claim, "extend", "{'progress': [{'offset': 0, 'progress': {'step': 2}}]}")
                .expect(200);
        assertThat(user.run(ofFirst).out())
                .contains("task resize", "It started at", "progress is: {\"step\":2}")
                .doesNotContain(second.name());
        CommandRun cancelled = user.run(ofFirst + " --cancel");
        assertThat(cancelled.exitCode()).as(cancelled.err()).isZero();
        assertThat(cancelled.out()).contains("running", "It is cancelled");

        first.say(claim, "ack", "{'results': [{'offset': 0, 'result': [1.10, '\\u001b\\u009b']}]}")
                .expect(200);
        CommandRun done = user.run(ofFirst + " --wait 1m");
        assertThat(done.exitCode()).isZero();
        assertThat(done.out()).contains("Its result is: [1.10,").doesNotContain("\u001b", "\u009b");
        assertThat(user.run(job).out()).contains("Its result is: [1.10,", "It waits for a worker");
        assertThat(user.run(job + " -o json").out()).contains("\"result\":[1.10,");
        assertThat(user.run(ofFirst + " --cancel").err()).contains("was not stopped", "done");
        root.post(first.path() + "/reset", "{'to': '%s'}", Instant.now()).expect(204);
        assertThat(user.run(ofFirst).out()).contains("Its result is: [1.10,");

        CommandRun skipped = user.run(ofSecond + " --cancel --wait 1m -o json");
        assertThat(skipped.exitCode()).isZero();
        assertThat(skipped.out()).contains("\"state\":\"skipped\"", "\"group\":\"" + second.name());
    }

    @Test
    void scansOnlyTheStreamThatHasTheMessageAndPrintsItsJobBeforeThat() throws IOException {
        try (var server = new ThreeStreams(true)) {
            CommandRun run = server.run(ID);

            assertThat(server.searches).containsExactly("a hint", "b hint", "b scan", "c hint");
            assertThat(run.out()).containsOnlyOnce("message 0/7").containsOnlyOnce("message 0/8");
            assertThat(Output.JSON.readTree(server.run(ID + " -o json").out()).findValuesAsString("stream"))
                    .containsExactly("b", "b");

            server.failsScans = true;
            assertThat(server.run(ID).out()).contains("message 0/7").doesNotContain("message 0/8");
        }
    }

    @Test
    void scansEveryStreamIfNoneHasTheMessageOrTheTextMayBeTheIdOfATask() throws IOException {
        for (boolean hintFinds : List.of(false, true)) {
            try (var server = new ThreeStreams(hintFinds)) {
                assertThat(server.run(hintFinds ? "followup-" + ID : ID).out()).containsOnlyOnce("message 0/7");
                assertThat(server.searches).containsOnlyOnce("a scan", "b scan", "c scan");
            }
        }
    }

    /** A server with the streams a, b and c, of which b has the message at offset 7 and a copy at offset 8. */
    private final class ThreeStreams implements AutoCloseable {
        private static final String JOB =
                "{'topic': 't', 'group': 'g', 'partition_id': 0, 'offset': %d, 'state': 'done'}";

        final List<String> searches = new CopyOnWriteArrayList<>();
        volatile boolean failsScans;
        private final HttpServer http =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);

        ThreeStreams(boolean hintFinds) throws IOException {
            http.createContext("/", exchange -> {
                String[] path = exchange.getRequestURI().getPath().split("/", -1);
                int status = 200;
                String body = "[{'id': 'a', 'name': 'a'}, {'id': 'b', 'name': 'b'}, {'id': 'c', 'name': 'c'}]";
                if (path.length > 2) {
                    boolean hint = exchange.getRequestURI().getQuery().contains("scan=false");
                    searches.add(path[2] + (hint ? " hint" : " scan"));
                    String jobs = !path[2].equals("b") || (hint && !hintFinds)
                            ? ""
                            : JOB.formatted(7) + (hint ? "" : ", " + JOB.formatted(8));
                    body = "{'complete': " + !hint + ", 'jobs': [" + jobs + "]}";
                    if (!hint && failsScans) {
                        status = 500;
                    }
                }
                byte[] bytes = body.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
                exchange.sendResponseHeaders(status, bytes.length);
                exchange.getResponseBody().write(bytes);
                exchange.close();
            });
            http.start();
        }

        CommandRun run(String arguments) throws IOException {
            return CommandRun.of("job " + arguments + " --url http://127.0.0.1:"
                    + http.getAddress().getPort() + " --token-file "
                    + Files.writeString(directory.resolve("token"), "token"));
        }

        @Override
        public void close() {
            http.stop(0);
        }
    }
}
