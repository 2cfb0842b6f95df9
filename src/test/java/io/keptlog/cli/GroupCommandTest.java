// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cli.terminal.Output;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;

@ServerTest
class GroupCommandTest {
    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    private CommandUser user;
    private WorkGroup group;
    private String names;

    @BeforeEach
    void aGroup(@TempDir Path directory) throws IOException {
        user = CommandUser.of(root, port, directory);
        group = new WorkGroup(root, root.newTopic(1), "billing");
        names = CommandUser.names(group.topic());
        assertThat(done("create", "-c max_deliveries=5")).startsWith("Created group billing of ");
    }

    private CommandRun run(String verb, String rest) {
        return user.run(("group " + verb + " " + names + " billing " + rest).strip());
    }

    private String done(String verb, String rest) {
        CommandRun run = run(verb, rest);
        assertThat(run.exitCode()).as(run.err()).isZero();
        return run.out();
    }

    @Test
    void theIdThatShowPrintsNamesNoOtherJobAfterAPurge() {
        group.fill("a").rejectNext();
        String id = root.get(group.path() + "/jobs/0/0").text("/message_id");
        assertThat(done("show", "")).containsPattern("0/0 .* " + id);
        root.delete(group.topic() + "/purge").expect(204);
        group.fill("a").rejectNext();

        assertThat(run("skip", id).err()).contains("no unfinished job with the ID");

        group.get().has("/dead", 1);
    }

    @Test
    void showsTheFiguresOfEachTaskAndTheReasonsOfOne() {
        assertThat(done("tasks", "")).startsWith("No job of such a task has run since ");
        group.fillWith("task=ocr", 2).rejectNext();
        group.say(group.claim(""), "ack", "").expect(200);

        assertThat(done("tasks", ""))
                .containsPattern("ocr +1 +1 +1 .* 50\\.0% ")
                .contains("Counted since ")
                .doesNotContain("REASON");
        assertThat(done("tasks", "--task ocr")).containsPattern("1 +0/0 +no such customer");
    }

    @Test
    void showsWhatBlocksAndRetriesOrSkipsIt() {
        group.fill("a%1B%0A", "a%1B%0A", "a%1B%0A").rejectNext();
        group.claim("").expect(204);

        assertThat(done("show", ""))
                .contains(": blocked", "max_deliveries=5")
                .containsPattern("0/0 +a\\\\x1b\\\\x0a +1 +no such customer")
                .containsPattern("WAITING\n0/0 +\\S+ +2");
        assertThat(user.run("status").out())
                .containsPattern("critical +blocked +group billing of \\S+ +blocked by 1 dead letter, with 2 jobs held")
                .contains("What to do:", "\nblocked: Retry or skip each dead letter.");
        assertThat(done("retry", "0/0 -o json")).isEqualTo("{\"retried\":\"0/0\"}\n");
        group.rejectNext();
        done("skip", "0/0");
        assertThat(done("clear-lost", "")).isEqualTo("Cleared 0 lost messages.\n");
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(1L);
        assertThat(run("skip", "0/2").exitCode()).isOne();
        assertThat(run("skip", "2").err()).contains("PARTITION/OFFSET");
        assertThat(Output.JSON
                        .readTree(done("show", "-o json"))
                        .path("open_claims")
                        .asInt())
                .isOne();
    }

    @Test
    void listsRetriesAndSkipsJobsByTheirState() {
        group.fill("a%1B", "b", "c", "d");
        IntStream.range(0, 4).forEach(job -> group.rejectNext());
        root.send("POST", group.topic() + "/events?key=later&deliver_after=1h", "x")
                .expect(201);
        group.claim("").expect(204);

        assertThat(done("show", "")).contains("Jobs: 1 scheduled, 4 dead.");
        assertThat(done("jobs", "--state dead --reason customer"))
                .containsPattern("0/0 +dead +a\\\\x1b +1 +- +no such customer")
                .hasLineCount(5);
        assertThat(run("jobs", "--limit 2").err()).contains("Raise --limit");
        assertThat(Output.JSON.readTree(done("jobs", "--key later -o json")).findValuesAsString("state"))
                .containsExactly("scheduled");
        for (String misuse :
                List.of("", "0/1 0/2", "--key b", "0/1 --state dead", "--state dead", "--state dead --yes --key=")) {
            assertThat(run("skip", misuse).exitCode()).as(misuse).isEqualTo(2);
        }
        assertThat(done("skip", "--state dead --dry-run")).isEqualTo("Would skip 4 jobs.\n");
        assertThat(done("skip", "0/4 --yes -o json")).isEqualTo("{\"skipped\":\"0/4\"}\n");
        assertThat(done("skip", "--state dead --key b --yes")).isEqualTo("1 job skipped.\n");
        assertThat(run("skip", "0/1 0/2 --yes").err()).contains("the other messages are");
        assertThat(done("retry", "--state dead -o json")).isEqualTo("{\"count\":2}\n");
        group.get().has("/dead", 0).has("/scheduled", 0).has("/lag_messages", 2);
        assertThat(WorkGroup.offsets(group.claim("max_messages=10"))).containsExactly(0L, 3L);
    }

    @Test
    void skipsJustTheJobsOfATaskThatItHasCounted() {
        for (String task : List.of("mail", "mail_digest", "mail")) {
            root.send("POST", group.topic() + "/events?task=" + task, "x").expect(201);
        }
        assertThat(done("jobs", "--exact-task mail")).contains("0/0", "0/2").doesNotContain("0/1");
        String bound = Output.JSON
                .readTree(done("skip", "--state ready --task mail --dry-run -o json"))
                .path("bound")
                .asString();
        root.send("POST", group.topic() + "/events?task=mail", "x").expect(201);

        assertThat(done("skip", "--state ready --task mail --yes --bound " + bound))
                .isEqualTo("2 jobs skipped.\n");
        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(1L, 3L);
    }

    @Test
    void skipsABacklogButNoJobForLater() {
        group.fill("a", "b", "c");
        root.send("POST", group.topic() + "/events?deliver_after=1h", "x").expect(201);

        for (String misuse : List.of(
                "--before now",
                "--before-offset 1 --yes",
                "--before now --before-offset 0/1 --yes",
                "0/1 --before now --yes")) {
            assertThat(run("skip", misuse).exitCode()).as(misuse).isEqualTo(2);
        }
        assertThat(run("skip", "--before= --yes").exitCode()).isNotZero();
        assertThat(done("skip", "--before 1h --dry-run")).isEqualTo("Would skip 0 jobs.\n");
        assertThat(done("skip", "--before-offset 0/1 --yes")).isEqualTo("1 job skipped.\n");
        assertThat(done("skip", "--before now --yes")).isEqualTo("2 jobs skipped.\n");
        group.get().has("/scheduled", 1).has("/lag_messages", 0);
    }

    @Test
    void anIdNamesItsJobAndNoneAfterAPurge() {
        group.fill("a");
        String purged = root.get(group.path() + "/jobs/0/0").text("/message_id");
        root.delete(group.topic() + "/purge").expect(204);
        group.fill("b", "c").rejectNext();

        assertThat(run("skip", purged + " --yes").err()).contains("has no unfinished job with the ID");
        group.get().has("/dead", 1);
        assertThat(done("retry", root.get(group.path() + "/jobs/0/0").text("/message_id")))
                .contains("0/0");
        assertThat(done("skip", root.get(group.path() + "/jobs/0/1").text("/message_id") + " --yes"))
                .contains("0/1");
        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(0L);
    }

    @Test
    void consumeAndOffsetLeaveTheJobsOfAGroupThatHasClaimed() {
        group.claim("").expect(204);
        group.fill("a", "b");

        for (String command : List.of("consume " + names, "offset set " + names + " last", "offset delete " + names)) {
            CommandRun refused = user.run(command + " --group billing");
            assertThat(refused.exitCode()).as(command).isOne();
            assertThat(refused.out()).isEmpty();
            assertThat(refused.err()).contains("keptlog tail", "group reset", "group skip");
        }
        group.get().has("/lag_messages", 2);
    }

    @Test
    void listsTheLagOfGroupsAndPlainConsumers() {
        group.fill("a", "b", "c");
        root.storeOffset(group.topic(), 0, "reader", 0);

        assertThat(user.run("group list " + names).out())
                .containsPattern("billing +group +3 +\\d+ \\w+ +0 +0 +0 +0 +ok")
                .containsPattern("reader +consumer +2 ");
        JsonNode ofStream = Output.JSON.readTree(
                user.run("group list " + names.split(" ")[0] + " -o json").out());
        assertThat(ofStream).hasSize(1);
        assertThat(ofStream.at("/0/lag_messages").asInt()).isEqualTo(3);
        assertThat(user.run("group list nowhere").exitCode()).isOne();
        assertThat(CommandRun.of("complete -- group show " + user.connection() + " " + names + " bi")
                        .out())
                .isEqualTo("billing\n");
    }

    @Test
    void changesPausesResetsAndDeletes() {
        group.fill("a", "b");

        done("update", "-c lease=2m --reset max_deliveries");
        done("pause", "");
        group.get()
                .has("/options/lease/value", "2m")
                .has("/options/max_deliveries/value", "10")
                .has("/paused", true);
        assertThat(run("update", "-c lease=5").err()).contains("with its unit");
        assertThat(done("pause", "--for 1h")).contains(" until 2");
        assertThat(done("show", "")).contains("paused until 2");
        done("resume", "");
        assertThat(run("reset", "--to first").exitCode()).isEqualTo(2);
        assertThat(run("reset", "--to now --yes").err()).contains("keptlog group skip --before");
        group.get().has("/paused", false).has("/lag_messages", 2);
        done("skip", "--before now --yes");
        done("reset", "--to first --yes");
        group.get().has("/lag_messages", 0);
        done("reset", "--to first --include-skipped --yes");
        group.get().has("/lag_messages", 2);
        assertThat(run("delete", "").exitCode()).isEqualTo(2);
        done("delete", "--yes");
        root.get(group.path()).expect(404);
    }

    @Test
    void showsReadyJobsAndTheDetailsOfAFailure() {
        var claim = group.fill("a", "b").claim("");
        group.say(claim, "release", "{'outcome': 'reject', 'reason': 'boom', 'detail': 'Trace\\r\\nline \\u001b2'}")
                .expect(200);

        assertThat(run("jobs", "").err()).contains("1 ready job, which --state ready lists");
        assertThat(done("jobs", "--state ready")).containsPattern("0/1 +ready +b .* [0-9a-f-]{36}");
        assertThat(done("jobs", "--id " + claim.text("/events/0/id")))
                .contains("0/0 failed at ")
                .endsWith(": boom\n    Trace\n    line \\x1b2\n");
        assertThat(Output.JSON
                        .readTree(done("jobs", "--detail -o json"))
                        .at("/0/failures/0/detail")
                        .asString())
                .startsWith("Trace");
    }
}
