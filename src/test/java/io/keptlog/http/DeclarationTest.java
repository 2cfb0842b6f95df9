// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;

/** What a worker's start does. The model's DeploymentHistoriesTest has what takes time. */
@ServerTest
class DeclarationTest {
    private static final String START = "{'mode': 'start', 'tasks': {}}";
    private static final String NIGHTLY = "'schedules': {'nightly': {'cron': '@yearly', 'task': 't', 'payload': '{}'}}";

    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    private String stream;

    @BeforeEach
    void createStream() {
        stream = root.newStream();
    }

    /** Returns the path for the declarations of a new queue. */
    private String queue(String name, String options) {
        root.post(stream + "/queues", "{'name': '%s', 'options': {%s}}".formatted(name, options))
                .expect(200);
        return pathOf(name);
    }

    private String pathOf(String queue) {
        return stream + "/topics/" + queue + "/consumer-groups/" + queue + "/declare";
    }

    private Client mayOnlyWork() {
        return root.login(root.newUser("{'global': {'poll_messages': true}}"), "a word");
    }

    private static List<String> changed(Reply reply) {
        return reply.expect(200).at("/changes").findValuesAsString("name");
    }

    private static List<String> warnings(Reply reply) {
        return reply.expect(200)
                .at("/warnings")
                .valueStream()
                .map(JsonNode::asString)
                .toList();
    }

    @Test
    void oneRequestSetsWhatDiffersAndNamesEachChange() {
        queue("dead", "");
        String path = queue("mails", "'lease': '1m', 'max_in_flight': 2");
        String body = "{'mode': 'start', 'options': {'lease': '60s', 'rate_limit': '30 per minute',"
                + " 'dead_letter_queue': 'dead', 'max_deliveries': 3}, " + NIGHTLY + "}";

        Reply first = root.post(path, body);

        assertThat(changed(first)).containsExactly("max_deliveries", "rate_limit", "dead_letter_queue", "nightly");
        first.has("/changes/1/from", "").has("/changes/1/to", "30/1m").has("/options/dead_letter_queue", "dead");
        assertThat(changed(root.post(path, body))).isEmpty();
        assertThat(warnings(root.post(path, "{'mode': 'start', 'tasks': {}, 'options': {'max_deliveries': 3}}")))
                .satisfiesExactly(
                        text -> assertThat(text).contains("schedules that the code does not declare: nightly"),
                        text -> assertThat(text).endsWith("does not name: max_in_flight=2 rate_limit=30/1m"));
    }

    @Test
    void aTaskWorkerGivesAQueueFromAFileTheDefaultsThatNobodyHasSet() {
        String name = Client.freshName("declared");
        stream = "/streams/" + name;
        String file = "streams: {%s: {queues: {mails: {backoff: 5s}, steps.fifo: {}}}}".formatted(name);
        root.post("/definitions", "{'text': '%s'}", file).expect(200);

        Reply mails = root.post(pathOf("mails"), START)
                .has("/options/max_deliveries", "10")
                .has("/options/backoff", "5s");

        assertThat(mails.at("/task_defaults")).isEmpty();
        assertThat(warnings(mails)).isEmpty();
        root.post(pathOf("steps.fifo"), START).has("/options/fair", "true").has("/options/backoff", "1s");
        root.put(stream + "/topics/mails/schedules/broken", "{'every': '1h', 'task': 't', 'payload': '{'}")
                .refused(400);
    }

    @Test
    void theWorkerCountsTheTriesIfItMayNotSetTheDefaultsOrTheQueueIsFromSqs() {
        String server = "http://127.0.0.1:" + port;
        SqsClient.of(server, new Client(server), stream).create("sqs", "").expect(200);

        for (Reply reply : List.of(mayOnlyWork().post(queue("mails", ""), START), root.post(pathOf("sqs"), START))) {
            assertThat(changed(reply)).isEmpty();
            assertThat(warnings(reply)).isEmpty();
            reply.has("/options/max_deliveries", "0")
                    .has("/task_defaults/max_deliveries", "10")
                    .has("/task_defaults/backoff", "1s");
        }
        Reply unlimited = root.post(queue("endless", "'max_deliveries': 0"), START);
        assertThat(unlimited.at("/task_defaults")).isEmpty();
        assertThat(warnings(unlimited)).singleElement().asString().contains("retried for ever");
    }

    @Test
    void aTaskRaisesOnlyALimitThatNobodyHasNamed() {
        String patient = "{'mode': 'start', 'tasks': {'t': {'max_deliveries': 15, 'on_dead': true}}}";
        root.post(
                        stream + "/queues",
                        "{'name': 'sent', 'options': {'max_deliveries': 10, 'backoff': '1s'}, 'tags': {'%s': '%s'}}",
                        "keptlog-task-payload",
                        "json-object")
                .expect(200);

        assertThat(mayOnlyWork().post(pathOf("sent"), patient).refused(400).text("/reason"))
                .contains("needs 16 deliveries");
        root.post(pathOf("sent"), patient).has("/options/max_deliveries", "16");
        root.post(pathOf("sent"), START)
                .has("/options/max_deliveries", "16")
                .has("/task_defaults/max_deliveries", "10");

        root.put(pathOf("sent").replace("/declare", ""), "{'options': {'max_deliveries': 10}}")
                .expect(204);
        root.post(pathOf("sent"), patient).refused(400);
        root.post(queue("named", "'max_deliveries': 10"), patient).refused(400);
    }

    @Test
    void aUserWhoMayChangeNothingStartsUnlessALimitOrAScheduleIsMissing() {
        Client worker = mayOnlyWork();
        String path = queue("mails", "'max_in_flight': 2");

        assertThat(worker.post(path, "{'mode': 'start', 'options': {'rate_limit': '1/s'}}")
                        .refused(403)
                        .text("/reason"))
                .contains("lacks the limit rate_limit");
        assertThat(worker.post(path, "{'mode': 'start', %s}".formatted(NIGHTLY))
                        .refused(403)
                        .text("/reason"))
                .contains("lacks the schedule 'nightly'");
        root.post(path, "{'mode': 'start', %s}".formatted(NIGHTLY)).expect(200);
        assertThat(warnings(worker.post(path, "{'mode': 'start', %s}".formatted(NIGHTLY))))
                .isEmpty();

        Reply differing = worker.post(
                path,
                "{'mode': 'start', 'options': {'max_in_flight': 1}, %s}".formatted(NIGHTLY.replace("yearly", "daily")));
        assertThat(changed(differing)).isEmpty();
        assertThat(warnings(differing))
                .satisfiesExactly(
                        text -> assertThat(text).endsWith("max_in_flight from 2 to 1."),
                        text -> assertThat(text).contains("'nightly'", "may not set it"));
    }

    @Test
    void aDryRunListsTheDifferencesAndARefusalChangesNothing() {
        String path = queue("mails", "'lease': '1m'");
        Map<String, List<String>> differing = Map.of(
                "'lease': 'PT1M', 'start': 'now', 'rate_limit': 'off', 'dead_letter_topic': 'none'", List.of(),
                "'lease': '2m', 'order': 'key'", List.of("lease", "order"));

        root.post(
                        path,
                        "{'mode': 'start', 'options': {'lease': '2m'}, %s}"
                                .formatted(NIGHTLY.replace("@yearly", "never")))
                .refused(400);

        differing.forEach((options, keys) -> assertThat(
                        changed(mayOnlyWork().post(path, "{'dry_run': true, 'options': {%s}}".formatted(options))))
                .isEqualTo(keys));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
                    {'mode': 'again'}                                    | 'mode' can only be
                    {'mode': 'start', 'dry_run': true}                   | 'dry_run' works only
                    {'schedules': {'a': {}}}                             | Only a worker declares
                    {'mode': 'start', 'schedules': {'a': null}}          | must be an object
                    {'mode': 'start', 'schedules': {'a': {'paused': 1}}} | paused
                    {'tasks': {'t': {'max_deliveries': 0}}}              | must be from 1
                    {'options': {'leas': '1m'}}                          | Unsupported option key
                    {'options': {'lease': 'long'}}                       | 'lease' must be
                    """)
    void badInputNamesItsCause(String body, String cause) {
        assertThat(root.post(queue("mails", ""), body).refused(400).text("/reason"))
                .contains(cause);
    }
}
