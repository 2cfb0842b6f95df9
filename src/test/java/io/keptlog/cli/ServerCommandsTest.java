// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** What commands send and print, against a server with prepared replies. */
@Timeout(value = 3, unit = TimeUnit.MINUTES)
class ServerCommandsTest {
    /** Instead of a status: the server closes the connection, or never replies. */
    private static final int BREAK = 0;

    private static final int SILENCE = -1;
    /** No server listens on this port. */
    private static final String REFUSING = "http://127.0.0.1:1";

    private static final String FOLLOW = "consume shop orders --consumer c --follow --count ";
    private static final String BUSY = "{'code': 'transient_not_accepted', 'reason': 'No owner.'}";
    private static final String NOT_FOUND = "{\"id\":20,\"code\":\"not_found\",\"reason\":\"No such thing.\"}";
    private static final String DAMAGED = "{'code': 'partition_damaged', 'reason': 'offset 5 cannot be read'}";
    private static final String NEWEST =
            "{'current_offset': 4, 'messages': [{'header': {'offset': 4, 'timestamp': 0}, 'payload': 'cmFpbg=='}]}";
    private static final String EMPTY = "{'current_offset': 4, 'messages': []}";
    private static final String CUT =
            "{'messages': [], 'gap': {'from_offset': 2, 'to_offset': 5, 'reason': 'recovery'}}";

    private record Reply(int status, String body) {}

    private record Run(int exitCode, String out, String err) {}

    private final Map<String, Reply> replies = new LinkedHashMap<>();
    private final List<Map.Entry<String, Reply>> singleReplies = new CopyOnWriteArrayList<>();
    private final List<JsonNode> sent = new CopyOnWriteArrayList<>();
    private final List<String> warnings = new CopyOnWriteArrayList<>();
    private HttpServer server;
    private Path directory;

    @BeforeEach
    void start(@TempDir Path temporary) throws IOException {
        directory = temporary;
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::answer);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.start();
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 1}");
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @Test
    void tailSaysWhereAPartitionEndsWhenItStartsBeyond() throws IOException {
        reply("kind=last", 200, NEWEST);
        reply("wait=", 403, "{}");
        reply("kind=offset", 200, EMPTY);
        assertThat(run("tail shop orders --from 100 --no-follow"))
                .isEqualTo(new Run(0, "", "Partition 0 has nothing from 100 on: it ends at offset 4.\n"));
        assertThat(run("tail shop orders --from 100").err()).contains("it ends at offset 4. Waiting for");
        reply("kind=last", 200, "{'current_offset': 0, 'messages': []}");
        assertThat(run("tail shop orders --from 100 --no-follow").err()).contains("it is empty");
    }

    @Test
    void aListOfTopicsWarnsOfThoseWithAnOpenReport() throws IOException {
        reply("/topics$", 200, "[{'id': 0, 'name': 'sound'}, {'id': 1, 'name': 'orders'}]");
        reply("/streams/shop$", 200, "{'id': 4}");
        reply(
                "/recovery",
                200,
                "[{'open': true, 'stream_id': 4, 'topic_id': 1}, {'open': true, 'stream_id': 5, 'topic_id': 0},"
                        + " {'open': false, 'stream_id': 4, 'topic_id': 0}]");

        assertThat(run("topic list shop").err())
                .startsWith("PROBLEM: Topic orders has")
                .hasLineCount(1);
    }

    @Test
    void tailTakesADateOrATimeWithoutAZoneAsUtc() throws IOException {
        reply("kind=timestamp&value=86400000000\\b", 200, NEWEST);
        for (String from : List.of("1970-01-02", "1970-01-02T00:00", "1970-01-02T01:00:00+01:00")) {
            assertThat(run("tail shop orders --count 1 --from " + from).out()).isEqualTo("rain\n");
        }
    }

    @Test
    void aReaderSaysByNameThatItsTopicIsGone() throws IOException {
        reply("kind=(last|next)", 200, NEWEST);
        for (String command : List.of("tail shop orders", FOLLOW + 9)) {
            Run run = run(command);
            assertThat(run.exitCode()).isOne();
            assertThat(run.err()).contains("Partition 0 of shop/orders is gone").hasLineCount(1);
        }
    }

    @Test
    @Tag("long")
    void clusterStatusSucceedsOnlyIfANodeCouldBeLostAndWaitsForThat() throws IOException {
        String atRisk =
                "{'redundant': false, 'reasons': ['Two is away.'], 'nodes': [{'name': 'two:3100', 'zookeeper': 'down', 'bookie': 'down', 'broker': 'down'}]}";
        reply("/cluster/status", 200, atRisk);
        for (String command : List.of("cluster status", "cluster status --wait 10ms")) {
            Run run = run(command);
            assertThat(run.exitCode()).isOne();
            assertThat(run.out()).containsPattern("two:3100 +down +down +down").endsWith("  Two is away.\n");
        }

        replyOnce("/cluster/status", 502, "{}");
        replyOnce("/cluster/status", 200, atRisk);
        reply("/cluster/status", 200, "{'redundant': true}");
        Run waited = run("cluster status --wait");
        assertThat(waited.exitCode()).isZero();
        assertThat(waited.err()).endsWith("Waiting: Two is away.\n");

        reply("/cluster/status", 403, "{}");
        assertThat(run("cluster status --wait").exitCode()).isOne();
    }

    @Test
    void aStreamCanBeRenamed() throws IOException {
        reply("/streams/shop$", 200, "{}");
        assertThat(run("stream update shop --name store").out()).isEqualTo("Renamed stream shop to store.\n");
        assertThat(sent).containsExactly(json("{'name': 'store'}"));
    }

    @Test
    void aPurgeNeedsAConfirmation() throws IOException {
        reply("/streams/shop/topics/orders/purge$", 200, "");

        assertThat(run("topic purge shop orders").err()).contains("Add --yes");
        assertThat(run("topic purge shop orders --yes")).isEqualTo(new Run(0, "Purged topic shop/orders.\n", ""));
    }

    @Test
    void readingUpToDamageFailsAfterTheOtherPartitionsAreRead() throws IOException {
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 2}");
        reply("kind=(last|next)", 200, NEWEST);
        reply("partition_id=0&kind=offset", 500, DAMAGED);
        reply("value=5", 200, NEWEST.replace('4', '5'));
        reply("value=6", 200, EMPTY);
        String why = "partition_damaged (500): offset 5 cannot be read\n";
        assertThat(run("tail shop orders --no-follow")).isEqualTo(new Run(1, "rain\nrain\n", why));
        assertThat(run("consume shop orders --consumer c --no-store")).isEqualTo(new Run(1, "rain\n".repeat(3), why));
    }

    @Test
    void consumeContinuesAfterAReplyWithOnlyAGap() throws IOException {
        reply("kind=next", 200, "{'messages': [], 'gap': {'from_offset': 3, 'to_offset': 4, 'reason': 'damage'}}");
        reply("value=4", 200, NEWEST);
        reply("value=5", 200, EMPTY);
        assertThat(run("consume shop orders --consumer c --no-store"))
                .isEqualTo(new Run(0, "rain\n", "Partition 0 is missing offset 3 (damage)\n"));
    }

    @Test
    @Tag("long")
    void aFollowingConsumerOutlastsAnOutageAndMentionsItOnce() throws IOException {
        replyOnce("kind=next", 503, BUSY);
        for (int i = 0; i < 3; i++) {
            replyOnce("kind=next", BREAK, "{}");
        }
        replyOnce("kind=next", 504, BUSY);
        replyOnce("kind=next", 502, "{}");
        reply("kind=next", 200, NEWEST);
        reply("value=5", 200, EMPTY);
        reply("/consumer-offsets$", 200, "{}");
        Run run = run(FOLLOW + 1);
        assertThat(run.out()).isEqualTo("rain\n");
        assertThat(run.err())
                .containsOnlyOnce("No owner. Retrying")
                .endsWith("Reading again.\n")
                .hasLineCount(2);
        assertThat(storedOffsets()).containsExactly("0/4");
    }

    @Test
    void aFollowingConsumerRetriesItsFirstRequestsAndTheStoringOfItsOffset() throws IOException {
        replyOnce("orders$", 503, BUSY);
        replyOnce("/consumer-offsets\\?", 503, BUSY);
        replyOnce("/consumer-offsets$", 504, BUSY);
        reply("/consumer-offsets\\?", 200, "{'stored_offset': 3}");
        reply("/consumer-offsets$", 200, "{}");
        reply("value=4", 200, NEWEST);
        reply("value=5", 200, NEWEST.replace('4', '5'));
        reply("value=6", 200, EMPTY);
        assertThat(run(FOLLOW + 2)).returns(0, Run::exitCode).returns("rain\nrain\n", Run::out);
        assertThat(storedOffsets()).containsExactly("0/4", "0/4", "0/5");
    }

    @Test
    @Timeout(60)
    void aPartitionThatFailsOverDoesNotHoldUpTheOthers() throws IOException {
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 3}");
        reply("partition_id=0", 503, BUSY);
        reply("partition_id=1", SILENCE, "{}");
        reply("kind=next", 200, NEWEST);
        reply("value=5", 200, NEWEST.replace('4', '5'));
        reply("value=6", 200, EMPTY);
        reply("/consumer-offsets$", 200, "{}");
        assertThat(run(FOLLOW + 2)).returns(0, Run::exitCode).returns("rain\nrain\n", Run::out);
        assertThat(storedOffsets()).containsExactly("2/4", "2/5");
    }

    @Test
    void partitionsThatShareACountStoreExactlyWhatWasPrinted() throws IOException {
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 100}");
        reply("kind=next", 200, "{'messages': [{'header': {'offset': 0}}, {'header': {'offset': 1}}]}");
        reply("value=", 200, EMPTY);
        reply("/consumer-offsets$", 200, "{}");
        assertThat(run(FOLLOW + 151).out()).hasSize(151);
        assertThat(sent.stream()
                        .mapToInt(body -> body.path("offset").asInt() + 1)
                        .sum())
                .isEqualTo(151);
    }

    @Test
    void anOffsetIsNotStoredAgainAfterARecoveryHasRemovedItsMessage() throws IOException {
        reply("kind=next", 200, NEWEST);
        replyOnce("/consumer-offsets$", 503, BUSY);
        reply("/consumer-offsets$", 200, "{}");
        replyOnce("value=5", 200, EMPTY);
        reply("value=5", 200, CUT);
        reply("value=2", 200, NEWEST.replace('4', '2'));
        reply("value=3", 200, EMPTY);
        assertThat(run(FOLLOW + 2).exitCode()).isZero();
        assertThat(storedOffsets()).containsExactly("0/4", "0/2");
    }

    @Test
    void anOffsetIsNotStoredIfARecoveryHasRemovedItsMessageWhileItWasPrinted() throws IOException {
        reply("kind=next", 200, NEWEST);
        reply("value=5", 200, CUT);
        reply("/consumer-offsets$", 200, "{}");
        assertThat(run("consume shop orders --consumer c --count 1").exitCode()).isZero();
        assertThat(storedOffsets()).isEmpty();
    }

    @Test
    void anOffsetIsStoredEvenIfTheNextMessageIsDamaged() throws IOException {
        reply("kind=next", 200, NEWEST);
        reply("value=5", 500, DAMAGED);
        reply("/consumer-offsets$", 200, "{}");
        assertThat(run("consume shop orders --consumer c").exitCode()).isOne();
        assertThat(storedOffsets()).containsExactly("0/4");
    }

    @Test
    void aConsumerWaitsForMessagesOnlyWithTheEpochOfAnEarlierReply() throws IOException {
        reply("/consumer-offsets\\?", 200, "{'stored_offset': 3}");
        reply("epoch=7.*wait=", 200, NEWEST);
        reply("wait=", 403, "{}");
        reply("value=", 200, "{'epoch': 7, 'messages': []}");
        assertThat(run(FOLLOW + "1 --no-store")).isEqualTo(new Run(0, "rain\n", ""));
    }

    @Test
    void afterARecoveryAReaderContinuesAtTheCut() throws IOException {
        reply("kind=last", 200, NEWEST);
        replyOnce("value=5", 200, CUT);
        reply("value=2", 200, NEWEST.replace('4', '2'));
        assertThat(run("tail shop orders --count 2"))
                .isEqualTo(new Run(0, "rain\nrain\n", "Partition 0 is missing offsets 2 to 4 (recovery)\n"));
    }

    private List<String> storedOffsets() {
        return sent.stream()
                .map(body -> body.path("partition_id") + "/" + body.path("offset"))
                .toList();
    }

    @Test
    void requestsGoToTheFirstOfSeveralServersThatAcceptsTheConnection() throws IOException {
        reply("/streams$", 200, "{'name': 'shop'}");
        reply("/liveness", 200, "{}");
        for (String command : List.of("topic show shop orders", "stream create shop", "health")) {
            assertThat(run(command, REFUSING + "," + url()).exitCode())
                    .as(command)
                    .isZero();
        }
        assertThat(sent).hasSize(1);
        assertThat(run("stream list", REFUSING + ",http://127.0.0.1:2").err())
                .contains(REFUSING + ": connection refused", "127.0.0.1:2: connection refused")
                .containsOnlyOnce("Is the server running?");
        assertThat(run("stream list", url() + ",").err()).contains("Invalid server URL ''");
    }

    @Test
    void aWriteThatMayHaveBeenStoredIsNotSentToTheNextServer() throws IOException {
        reply("/streams$", BREAK, "{}");
        assertThat(run("stream create shop", url() + "," + url()).err()).startsWith("No reply from");
        assertThat(sent).hasSize(1);
    }

    @Test
    void aSafeRetryGoesToTheNextServer() throws IOException {
        reply("^/cut-off/", 503, BUSY);
        reply("^/dying/", BREAK, "{}");
        reply("^/streams/.*/messages", 201, "{}");
        String servers = url() + "/cut-off," + url() + "/dying," + url();
        assertThat(run("produce shop orders --partition 0 --retry-for 2m " + file("x"), servers)
                        .exitCode())
                .isZero();
    }

    @Test
    void aNewUserIsCheckedBeforeThePasswordIsAskedFor() throws IOException {
        reply("/users/ada", 200, "{'id': 1}");
        reply("/users/bob", 403, "{'code': 'unauthorized'}");
        assertThat(run("user create ab").err()).contains("3 to 50 bytes");
        assertThat(run("user create ada").err()).contains("already exists");
        assertThat(run("user create bob").err()).contains("unauthorized");
        assertThat(run("user create eve --permissions " + file("{\"streams\": {\"shpo\": {}}}"))
                        .err())
                .contains("'shpo'");
        assertThat(run("user create eve").err()).contains("No password for the new user");
    }

    @Test
    void aPasswordIsResetFromAFileAndIsNotPrinted() throws IOException {
        reply("/users/ada$", 200, "{'id': 1, 'username': 'ada'}");
        reply("/users/ada/password/reset$", 200, "{}");
        assertThat(run("user reset-password ada").err()).contains("Use --new-password-file");
        assertThat(run("user reset-password bob --new-password-file " + file("a new word"))
                        .exitCode())
                .isNotZero();
        assertThat(sent).isEmpty();

        Run reset = run("user reset-password ada --new-password-file " + file("a new word\n"));
        assertThat(reset.out()).contains("Reset the password of user ada.").doesNotContain("a new word");
        assertThat(sent).containsExactly(json("{'new_password': 'a new word'}"));
    }

    @Test
    void explainSaysThatNothingIsAtRiskOnlyWhenItKnows() throws IOException {
        String explained = "{'failures': [{'failure': 'power_loss', 'verdict': 'may_be_lost', 'at_risk':"
                + " {'messages': %d, 'bytes': 0}}], 'partitions': [{'state': '%s'}]}";
        reply("/durability", 200, explained.formatted(0, "open"));
        assertThat(run("explain shop orders").out()).containsPattern("power loss +nothing to lose right now");
        reply("/durability", 200, explained.formatted(3, "open"));
        assertThat(run("explain shop orders").out()).containsPattern("may be lost +3");
        reply("/durability", 200, explained.formatted(0, "unavailable"));
        assertThat(run("explain shop orders").out()).contains("may be lost");
    }

    @Test
    void produceTakesARetryThatTheServerCannotCompareAsSuccess() throws IOException {
        String error = "{'code': 'sequence_not_compared', %s}";
        reply("/messages", 409, error.formatted("'confirmations': [{'base_offset': 0, 'end_offset': 2}]"));
        String produce = "produce shop orders --partition 0 " + file("rain\nsun\n");
        assertThat(run(produce).out()).contains("2 messages stored");
        reply("/messages", 409, error.formatted("'expected_sequence': 1"));
        assertThat(run(produce).exitCode()).isOne();
    }

    @Test
    void produceAddsHeadersToEveryLineAlsoWithTheSameName() throws IOException {
        reply("/messages", 201, "{'confirmations': [{'base_offset': 0, 'end_offset': 2}]}");
        String produce = "produce shop orders -H a=b=c --header a=e ";
        assertThat(run(produce + "--partition 1 " + file("rain\nsun\n")).out()).contains("offsets 0 to 1");
        String headers = "'user_headers': [{'key': %s, 'value': %s}, {'key': %s, 'value': %s}]"
                .formatted(text("YQ=="), text("Yj1j"), text("YQ=="), text("ZQ=="));
        assertThat(sent)
                .containsExactly(json("{'partitioning': {'kind': 'partition_id', 'value': 'AQAAAA=='}, 'messages': ["
                        + "{'payload': 'cmFpbg==', " + headers + "}, {'payload': 'c3Vu', " + headers + "}]}"));

        assertThat(run(produce + file("rain\n\nsun\n")).err()).contains("Stored: 0.", "Line 2 of", "is empty");
        sent.clear();
        assertThat(run(produce + "--key k "
                                + file("y".repeat(1_100_000) + "\n" + "x\n".repeat(20_000) + "z".repeat(800_000)
                                        + "\n"))
                        .out())
                .startsWith("20002 messages");
        assertThat(sent.removeFirst()).as("the question for the server's limit").isEqualTo(json("{'events': []}"));
        assertThat(sent).allSatisfy(body -> {
            assertThat(body.path("partitioning")).isEqualTo(json("{'kind': 'messages_key', 'value': 'aw=='}"));
            assertThat(body.toString().length()).isLessThan(2_000_000);
        });
    }

    @Test
    void theFullFormatShowsHeaders() throws IOException {
        String headers = "'user_headers': [{'key': %s, 'value': %s}, {'key': %s, 'value': %s}], 'payload'"
                .formatted(text("YQ=="), text("Yg=="), text("bg=="), "{'kind': 'int16', 'value': '/v8='}");
        reply("/messages", 200, NEWEST.replace("'payload'", headers));
        assertThat(run("tail shop orders --count 1 --format full").out())
                .isEqualTo("0/4  1970-01-01T00:00:00Z  [a=b, n=-2]  rain\n");
    }

    @Test
    void theDownloadOfTheConsoleHasTheMembersOfTail() throws IOException {
        reply("/messages", 200, NEWEST);
        String script = Files.readString(Path.of("src/main/resources/console/assets/message.js"));
        assertThat(Pattern.compile("(?m)^    (\\w+)[:,]")
                        .matcher(script.substring(script.indexOf("function messageJson")))
                        .results()
                        .map(member -> member.group(1)))
                .containsExactlyElementsOf(
                        json(run("tail shop orders --count 1 -o json").out()).propertyNames());
    }

    @Test
    void reportsAndPermissionsShowTheNamesThatStillExist() throws IOException {
        String report = "{'id': 1, 'time': '2026-01-01T00:00:00Z', 'stream_id': 4, 'topic_id': %d, 'partition_id': 0}";
        reply("/recovery", 200, "[" + report.formatted(2) + "," + report.formatted(3) + "]");
        reply("/streams/4$", 200, "{'name': 'shop'}");
        reply("/streams/4/topics/2$", 200, "{'name': 'orders'}");
        assertThat(run("recovery list").out())
                .containsPattern("shop/orders +4/2/0")
                .containsPattern("- +4/3/0");
        reply("/users/ada", 200, "{'permissions': {'streams': {'4': {'topics': {'2': {}, '3': {}}}}}}");
        assertThat(run("user show ada").out()).contains("Stream 4 (shop):", "Topic 2 (orders):", "Topic 3:");
    }

    @Test
    void permissionsMayNameStreamsAndTopics() throws IOException {
        reply("/streams/shop$", 200, "{'id': 4}");
        reply("/streams/4/topics/orders$", 200, "{'id': 2}");
        reply("/users", 200, "{}");
        String permissions = "{'streams': {'%s': {'topics': {'%s': {'read_topic': true}, '7': {}}}, '9': {}}}";
        Path named = file(json(permissions.formatted("shop", "orders")).toString());
        run("user permissions ada " + named);
        run("user create ada --new-password-file " + named + " --permissions " + named);
        assertThat(sent).hasSize(2).allSatisfy(body -> assertThat(body.path("permissions"))
                .isEqualTo(json(permissions.formatted("4", "2"))));
        assertThat(run("user permissions ada " + file("{\"streams\": {\"shpo\": {}}}"))
                        .err())
                .contains("'shpo'");
        assertThat(run("user permissions ada " + file("{\"streams\": {\"shop\": {}, \"4\": {}}}"))
                        .err())
                .contains("more than once");
    }

    @Test
    void eachWarningOfTheServerIsShownOnceOnStandardError() throws IOException {
        warnings.addAll(List.of("odd; reason=\"One, two.\", other; reason=\"Three.\"", "ack_quorum_one"));
        reply("kind=", 200, NEWEST);
        reply("/streams$", 200, "[]");
        Run tail = run("tail shop orders --from first --count 2");
        assertThat(tail.out()).isEqualTo("rain\nrain\n");
        for (Run one : List.of(tail, run("stream list -o json"), run("stream create shop"))) {
            assertThat(one.err())
                    .contains("Warning: One, two. (odd)\n", "Warning: Three. (other)\n", "Warning: One bookie's copy")
                    .hasLineCount(3);
        }
    }

    @Test
    void anEmptyPermissionFileIsRefusedBeforeAnythingIsSent() throws IOException {
        assertThat(run("user permissions alice " + file("")).err()).contains("must contain a JSON object");
        assertThat(sent).isEmpty();
    }

    @Test
    void aSlashBetweenStreamAndTopicIsExplained() throws IOException {
        for (String command : List.of(
                "tail shop/orders",
                "topic show shop/orders",
                "offset set shop/orders 5 --consumer c",
                "produce shop/orders lines.txt")) {
            assertThat(run(command).err()).as(command).contains("two arguments: shop orders");
        }
        assertThat(run("topic show shop absent").err()).doesNotContain("two arguments");
    }

    @Test
    void withJsonAnErrorIsOneObject() throws IOException {
        assertThat(run("topic show shop absent -o json")).isEqualTo(new Run(1, "", NOT_FOUND + "\n"));
        assertThat(run("produce shop orders --output=json " + file("x\n")))
                .isEqualTo(new Run(1, "{\"messages\":0}\n", NOT_FOUND + "\n"));
        for (String command : List.of("tail shop --format json", "topic delete shop orders -ojson")) {
            assertThat(json(run(command).err().replace("'", "")).path("code").asString())
                    .isEqualTo("invalid_arguments");
        }
        assertThat(runAlone("verify -o json --data-dir " + directory).err())
                .startsWith("{\"code\":\"command_failed\",\"reason\":\"Can't verify")
                .hasLineCount(1);
    }

    @Test
    void aTopicWithoutPartitionsPointsToTheCommandThatAddsThem() throws IOException {
        reply("/topics$", 200, "{'partitions_count': 0}");
        reply("/partitions$", 200, "{}");
        assertThat(run("topic create shop orders -p 0").err()).contains("keptlog topic add-partitions");
        assertThat(run("topic add-partitions shop orders 5 --dry-run").out()).startsWith("Would add 5 partitions");
        assertThat(run("topic add-partitions shop orders 2").out()).startsWith("Added 2 partitions to topic");
        assertThat(run("topic add-partitions shop orders 0").err()).contains("at least 1");
        assertThat(sent).endsWith(json("{'partitions_count': 2}"));
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 0}");
        for (String command : List.of("tail shop orders", FOLLOW + 1)) {
            assertThat(run(command))
                    .returns(1, Run::exitCode)
                    .extracting(Run::err)
                    .asString()
                    .contains("has no partitions");
        }
    }

    /** The first pattern that is found in a request decides its reply. */
    private void reply(String pattern, int status, String body) {
        replies.put(pattern, new Reply(status, json(body).toString()));
    }

    /** Takes precedence over {@link #reply}, for one request. */
    private void replyOnce(String pattern, int status, String body) {
        singleReplies.add(Map.entry(pattern, new Reply(status, json(body).toString())));
    }

    private synchronized Reply replyTo(String request) {
        var found = Stream.concat(singleReplies.stream(), replies.entrySet().stream())
                .filter(one -> Pattern.compile(one.getKey()).matcher(request).find())
                .findFirst();
        found.ifPresent(singleReplies::remove);
        return found.map(Map.Entry::getValue).orElse(new Reply(404, NOT_FOUND));
    }

    private void answer(HttpExchange exchange) throws IOException {
        String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
        if (body.startsWith("{")) {
            sent.add(Output.JSON.readTree(body));
        }
        Reply reply = replyTo(exchange.getRequestURI().toString());
        if (reply.status() == SILENCE) {
            return;
        }
        if (reply.status() != BREAK) {
            warnings.forEach(one -> exchange.getResponseHeaders().add("Keptlog-Warning", one));
            exchange.sendResponseHeaders(reply.status(), 0);
            exchange.getResponseBody().write(reply.body().getBytes(UTF_8));
        }
        exchange.close();
    }

    private static JsonNode json(String text) {
        return Output.JSON.readTree(text.replace('\'', '"'));
    }

    private static String text(String base64) {
        return "{'kind': 'string', 'value': '" + base64 + "'}";
    }

    private Path file(String content) throws IOException {
        return Files.writeString(Files.createTempFile(directory, "file", null), content);
    }

    private String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private Run run(String command) throws IOException {
        return run(command, url());
    }

    private Run run(String command, String url) throws IOException {
        return runAlone(command + " --token-file " + file("token") + " --url " + url);
    }

    private static Run runAlone(String command) {
        CommandRun run = CommandRun.of(command);
        return new Run(run.exitCode(), run.out(), run.err());
    }
}
