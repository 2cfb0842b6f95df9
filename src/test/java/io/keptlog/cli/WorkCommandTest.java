// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.ToIntFunction;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;

@ServerTest
@Timeout(value = 3, unit = TimeUnit.MINUTES)
@Tag("long")
class WorkCommandTest {
    private static final byte[] SECRET = "a secret of at least 24 bytes".getBytes(UTF_8);

    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @TempDir
    private Path directory;

    private CommandUser user;
    private String topic;

    @BeforeEach
    void aTopic() throws IOException {
        user = CommandUser.of(root, port, directory);
        topic = root.newTopic(1);
    }

    private CommandRun work(String group, String rest) {
        return user.run("work " + CommandUser.names(topic) + " --group " + group + " --until-empty " + rest);
    }

    private Path program(String text) throws IOException {
        Path file = Files.writeString(Files.createTempFile(directory, "handle", ".sh"), text);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
    }

    private Path script(String lines) throws IOException {
        return program("#!/bin/sh\ncd " + directory + "\n" + lines + "\n");
    }

    @Test
    void aCommandGetsTheExactPayloadAndTheRestInItsEnvironment() throws IOException {
        byte[] payload = new byte[300_000];
        payload[7] = -1;
        root.send(
                        "POST",
                        topic + "/events?key=%24(touch%20made)",
                        payload,
                        "Content-Type",
                        "image/png",
                        "Keptlog-Header-Trace-Id",
                        "a b")
                .expect(201);
        root.send("POST", topic + "/events?key=a%00b", "x").expect(201);
        Path handler = script("cat > in$KEPTLOG_OFFSET; env > env$KEPTLOG_OFFSET; echo \"$*\" > arguments");

        CommandRun run = work("new", "-o json -- " + handler + " @" + handler + " --help");

        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.err()).contains("Created consumer group new");
        assertThat(run.out()).isEqualTo("{\"done\":2,\"failed\":0,\"rejected\":0}\n");
        assertThat(directory.resolve("in0")).hasBinaryContent(payload);
        assertThat(Files.readAllLines(directory.resolve("env0")))
                .contains(
                        "KEPTLOG_KEY=$(touch made)",
                        "KEPTLOG_CONTENT_TYPE=image/png",
                        "KEPTLOG_HEADER_TRACE_ID=a b",
                        "KEPTLOG_PARTITION=0",
                        "KEPTLOG_DELIVERY_COUNT=1",
                        "KEPTLOG_GROUP=new");
        assertThat(Files.readString(directory.resolve("env1")))
                .contains("KEPTLOG_KEY_BASE64=YQBi")
                .doesNotContain("KEPTLOG_KEY=");
        assertThat(directory.resolve("arguments")).hasContent("@" + handler + " --help");
        assertThat(directory.resolve("made")).doesNotExist();
    }

    @Test
    void theEndOfStandardErrorGoesWithAFailureAndStillReachesTheWorkersOwn() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1, 'on_dead_letter': 'skip'")
                .fill("fails", "rejects", "lingers", "waits");
        Path handler = script("""
                case $KEPTLOG_KEY in
                    fails) seq 100000 >&2; printf '\\033[31mno such table\\033[0m\\n' >&2; exit 1;;
                    rejects) echo 'no address' > /dev/stderr; exit 65;;
                    lingers) (until [ -e go ]; do sleep 0.05; done; echo one >&2; sleep 0.05; echo two >&2; touch alive) & ;;
                    waits) touch go; until [ -e alive ]; do sleep 0.05; done;;
                esac""");

        CommandRun run = work(group.name(), "--timeout 60s -- " + handler);

        assertThat(run.err()).contains("\n50000\n", "no address\n", "one\n", "Deliveries: 2 done");
        assertThat(root.get(group.path() + "/jobs/0/0/failures")
                        .has("/failures/0/reason", "exit code 1")
                        .text("/failures/0/detail"))
                .startsWith("[…]\n99")
                .endsWith("\n100000\nno such table")
                .hasSizeBetween(4_000, 4_200);
        root.get(group.path() + "/jobs/0/1/failures").has("/failures/0/detail", "no address");

        WorkGroup discreet = WorkGroup.create(root, topic, "'max_deliveries': 1, 'on_dead_letter': 'skip'");
        work(discreet.name(), "--no-detail -- " + script("echo secret >&2; exit 1"));
        assertThat(root.get(discreet.path() + "/jobs/0/0/failures").expect(200).at("/failures"))
                .isEmpty();
    }

    @Test
    void theExitCodeDecidesAndAJobMayOutlastItsLease() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'backoff': '10ms', 'max_deliveries': 2, 'lease': '7s'")
                .fill("slow", "flaky", "flaky", "bad", "bad", "broken");
        Path handler = script("""
                echo $KEPTLOG_OFFSET/$KEPTLOG_DELIVERY_COUNT >> $KEPTLOG_KEY
                case $KEPTLOG_KEY$KEPTLOG_OFFSET/$KEPTLOG_DELIVERY_COUNT in
                    slow*/1) sleep 7.5;; flaky1/1 | broken*) exit 3;; bad*) exit 65;;
                esac""");

        CommandRun run = work(group.name(), "--parallel 3 -- " + handler);

        assertThat(run.exitCode()).as(run.err()).isOne();
        assertThat(run.err()).contains("3 messages left, but it is blocked by 2 dead letters");
        assertThat(directory.resolve("slow")).hasContent("0/1");
        assertThat(directory.resolve("flaky")).hasContent("1/1\n1/2\n2/1");
        assertThat(directory.resolve("bad")).hasContent("3/1");
        assertThat(group.get().at("/blocked_messages").findValuesAsString("reason"))
                .containsExactlyInAnyOrder("exit code 65", "exit code 3");
    }

    @Test
    void aDeadLetterDoesNotEndTheWorkWhileJobsWaitForARate() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'rate_limit': '1/5s'").fill("bad", "a");

        CommandRun run = work(group.name(), "-- " + script("[ $KEPTLOG_KEY != bad ] || exit 65"));

        assertThat(run.exitCode()).as(run.err()).isOne();
        assertThat(run.err()).contains("1 done, 0 failed, 1 rejected", "only 1 dead letter left");
    }

    @Test
    void aCommandThatCannotStartCostsNoDelivery() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1").fill("a", "b");

        CommandRun missing = work(group.name(), "-- " + directory.resolve("missing"));
        assertThat(missing.exitCode()).isEqualTo(2);
        assertThat(missing.err()).contains("no such program");
        for (Path broken : List.of(program("#!/no/such/interpreter\n"), script("exec ./missing 2> /dev/null"))) {
            group.post("/reset", "{'to': 'first'}").expect(204);
            CommandRun run = work(group.name(), "--parallel 2 -- " + broken);
            assertThat(run.exitCode()).as(run.err()).isOne();
            assertThat(run.err()).containsPattern("for message 0/[01].*given the message back");
            group.get().has("/dead_letters", 0).has("/open_claims", 0);
        }

        assertThat(root.get(group.path() + "/jobs?state=retrying").text("/jobs/0/reason"))
                .startsWith("exit code 12");
        group.post("/jobs/retry", "{'state': 'retrying'}").expect(200);
        assertThat(group.claim("wait=60s").at("/events/0/delivery_count").asInt())
                .isOne();
    }

    @Test
    void oneJobWhoseProgramIsMissingLetsTheOthersRunAndThenCounts() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1").fill("bad", "a", "b");

        CommandRun run = work(group.name(), "-- " + script("[ $KEPTLOG_KEY != bad ] || exit 127"));

        assertThat(run.err()).contains("message 0/0 was given back", "2 done, 1 failed", "only 1 dead letter left");
        assertThat(group.get().text("/blocked_messages/0/reason")).startsWith("exit code 127");
    }

    @Test
    void helpersThatHaveLeftTheirParentEndWithAFailedCommandOrAtItsTimeout() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1, 'on_dead_letter': 'skip'")
                .fill("done", "failed", "slow");
        Path handler = script("""
                (sleep 100 > /dev/null 2>&1 & echo $! > $KEPTLOG_KEY)
                case $KEPTLOG_KEY in failed) exit 1;; slow) kill -0 $(cat done) && touch spared; sleep 100;; esac""");

        CommandRun run = work(group.name(), "--timeout 8s -- " + handler);

        assertThat(run.err()).contains("1 done, 2 failed");
        assertThat(directory.resolve("spared")).exists();
        for (String job : List.of("done", "failed", "slow")) {
            long helper =
                    Long.parseLong(Files.readString(directory.resolve(job)).strip());
            assertThat(ProcessHandle.of(helper)
                            .flatMap(process -> process.info().command()))
                    .as(job)
                    .isEmpty();
        }
    }

    @Test
    void aCommandThatTakesTooLongIsEndedWithItsChildren() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1, 'on_dead_letter': 'skip'")
                .fill("a");

        CommandRun run = work(group.name(), "--timeout 4s -- " + script("sleep 100 & echo $! > child; wait"));

        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.err()).contains("took longer than 4");
        long child = Long.parseLong(Files.readString(directory.resolve("child")).strip());
        // A process that has ended has no command, even if nobody has collected it.
        assertThat(ProcessHandle.of(child).flatMap(process -> process.info().command()))
                .isEmpty();
    }

    @Test
    void anEndpointGetsSignedMessagesAndItsStatusDecides() throws Exception {
        WorkGroup group =
                WorkGroup.create(root, topic, "'backoff': '10ms', 'max_deliveries': 2, 'on_dead_letter': 'skip'");
        root.send(
                        "POST",
                        topic + "/events?key=m%C3%BC",
                        "204",
                        "Content-Type",
                        "text/plain",
                        "Keptlog-Header-Webhook-Id",
                        "own")
                .expect(201);
        group.fill("422", "307", "410");
        Map<String, Headers> received = new ConcurrentHashMap<>();
        HttpServer endpoint = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        endpoint.createContext("/", exchange -> {
            String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
            Headers headers = exchange.getRequestHeaders();
            received.put(
                    exchange.getRequestURI() + " " + body + "/" + headers.getFirst("Keptlog-Delivery-Count"), headers);
            exchange.getResponseHeaders().add("Location", "/elsewhere");
            exchange.sendResponseHeaders(Integer.parseInt(body), -1);
            exchange.close();
        });
        endpoint.start();
        Path secret = Files.writeString(
                directory.resolve("secret"), "whsec_" + Base64.getEncoder().encodeToString(SECRET) + "\r\n");
        String post =
                "--post-to http://127.0.0.1:" + endpoint.getAddress().getPort() + "/private --secret-file " + secret;
        CommandRun gone;
        try {
            gone = work(group.name(), post);
        } finally {
            endpoint.stop(0);
        }
        CommandRun away = work(group.name(), post + " --retry-for 1s");

        assertThat(gone.exitCode()).as(gone.err()).isOne();
        assertThat(gone.err()).contains("0/1 was rejected", "0/2 failed in delivery 1: HTTP status 307", "410 Gone");
        assertThat(away.exitCode()).as(away.err()).isEqualTo(2);
        assertThat(away.err()).contains("can't be reached", "0 done, 0 failed");
        assertThat(gone.err() + away.err()).doesNotContain("private");
        assertThat(received.keySet()).allMatch(request -> request.startsWith("/private "));
        // The last delivery of the redirected message may still be due, and comes first and alone.
        JsonNode next = group.claim("max_messages=1").at("/events/0");
        if (next.path("offset").asInt() == 2) {
            next = group.claim("max_messages=1").at("/events/0");
        }
        assertThat(next.path("offset").asInt()).isEqualTo(3);
        assertThat(next.path("delivery_count").asInt()).isOne();
        Headers first = received.get("/private 204/1");
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(SECRET, "HmacSHA256"));
        byte[] signed =
                (first.getFirst("webhook-id") + "." + first.getFirst("webhook-timestamp") + ".204").getBytes(UTF_8);
        assertThat(first.getFirst("webhook-signature"))
                .isEqualTo("v1," + Base64.getEncoder().encodeToString(mac.doFinal(signed)));
        assertThat(first.getFirst("webhook-id")).startsWith("msg_");
        assertThat(first.getFirst("Content-Type")).isEqualTo("text/plain");
        assertThat(first.getFirst("Keptlog-Key-Base64")).isEqualTo("bcO8");
        assertThat(first.getFirst("Keptlog-Header-webhook-id")).isEqualTo("own");
    }

    private CommandRun post(WorkGroup group, int endpointPort, String options) throws IOException {
        Path secret = Files.writeString(
                directory.resolve("secret"), "whsec_" + Base64.getEncoder().encodeToString(SECRET));
        return work(group.name(), options + "--post-to http://127.0.0.1:" + endpointPort + " --secret-file " + secret);
    }

    /** Answers each request with the status that the function gives for its headers. */
    private CommandRun post(WorkGroup group, ToIntFunction<Headers> statuses) throws IOException {
        HttpServer endpoint = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        endpoint.createContext("/", exchange -> {
            exchange.getRequestBody().readAllBytes();
            exchange.getResponseHeaders().add("Retry-After", "1");
            exchange.sendResponseHeaders(statuses.applyAsInt(exchange.getRequestHeaders()), -1);
            exchange.close();
        });
        endpoint.start();
        try {
            return post(group, endpoint.getAddress().getPort(), "");
        } finally {
            endpoint.stop(0);
        }
    }

    @Test
    void anEndpointThatIsAwayCostsNoDeliveryAndGetsCloudEventsHeadersByTheirNames() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1, 'backoff': '10ms'");
        root.send("POST", topic + "/events", """
                        {"events": [{"base64": "AA==", "headers": {"ce-subject": "\\"5 €\\" 100%", "ce-source": "a%20b"}}]}""", "Content-Type", "application/vnd.keptlog.events+json")
                .expect(201);
        var statuses = new ConcurrentLinkedQueue<>(List.of(503, 429, 502, 204));
        List<Headers> received = new CopyOnWriteArrayList<>();

        CommandRun run = post(group, headers -> {
            received.add(headers);
            return statuses.remove();
        });

        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.err()).contains("answers with HTTP status 503", "answers again", "1 done, 0 failed");
        assertThat(received).hasSize(4).allSatisfy(headers -> {
            assertThat(headers.getFirst("Keptlog-Delivery-Count")).isEqualTo("1");
            assertThat(headers.getFirst("ce-subject")).isEqualTo("%225%20%E2%82%AC%22%20100%25");
            assertThat(headers.getFirst("ce-source")).isEqualTo("a%20b");
            assertThat(headers.containsKey("Content-Type")).isFalse();
        });
    }

    @Test
    void aMessageThatGetsABadGatewayWhileOthersGetThroughIsADeadLetter() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1, 'on_dead_letter': 'skip'")
                .fill("bad", "good");

        CommandRun run = post(group, headers -> headers.getFirst("Keptlog-Key").equals("bad") ? 502 : 204);

        assertThat(run.err()).contains("0/0 failed in delivery 1: HTTP status 502", "1 done, 1 failed");
    }

    /** It closes only when the next request arrives, which is the worst moment. */
    @Test
    void anEndpointThatClosesItsConnectionsWithoutSayingSoCostsNoDelivery() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'max_deliveries': 1").fill("a", "b", "c", "d", "e", "f");
        try (var endpoint = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            answerOnce(endpoint);

            CommandRun run = post(group, endpoint.getLocalPort(), "--parallel 2 ");

            assertThat(run.err()).isEqualTo("Deliveries: 6 done, 0 failed, 0 rejected.\n");
        }
    }

    /** For requests whose body is one byte. */
    private static void answerOnce(ServerSocket endpoint) {
        Thread.startVirtualThread(() -> {
            try (Socket connection = endpoint.accept()) {
                answerOnce(endpoint);
                var in = new BufferedReader(new InputStreamReader(connection.getInputStream(), UTF_8));
                assertThat(in.lines().takeWhile(line -> !line.isEmpty()).count())
                        .isPositive();
                assertThat(in.read()).isPositive();
                connection.getOutputStream().write("HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n".getBytes(UTF_8));
                var _ = in.read();
            } catch (IOException closed) {
                // The test is over, or the worker has closed the connection.
            }
        });
    }

    @Test
    void untilEmptyWaitsForTheDelayOfItsGroupButNotForAScheduledEvent() {
        WorkGroup delayed = WorkGroup.create(root, topic, "'delay': '3s'").fill("a");
        assertThat(work(delayed.name(), "-- true").err()).contains("1 done");

        root.send("POST", topic + "/events?deliver_after=1d", "b").expect(201);
        CommandRun run = work("plain", "-- true");
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.err()).contains("1 done");
        assertThat(work(delayed.name(), "-- true").exitCode()).isZero();
    }

    @Test
    void wrongArgumentsAndAPausedGroupAreNamed() {
        WorkGroup group = WorkGroup.create(root, topic, "'paused': true").fill("a");

        assertThat(work("g", "--parallel 2").err()).contains("Give a command after --");
        assertThat(work("g", "--parallel 0 -- true").err()).contains("--parallel must be");
        assertThat(work("g", "--post-to http://127.0.0.1:" + port).err()).contains("needs a secret");
        assertThat(CommandRun.of("stream list --url http://shop_keptlog_1:3000").err())
                .contains("name contains '_'");
        assertThat(work("99", "-- true").err()).contains("group 99 not found");
        assertThat(work(group.name(), "-- true").err()).contains("1 message left, but it is paused");
        assertThat(root.get(topic + "/consumer-groups").json()).hasSize(1);
    }

    @Test
    void theOutputOfACommandBecomesItsResult() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "").fill("a", "b", "c", "d", "e", "f", "g", "h");
        Path handler = script("""
                case $KEPTLOG_OFFSET in
                  0) printf '{ "price": 1.10,\\n "id": 123456789012345678901234567890 }\\r\\n';;
                  1) echo 007; echo 'größe "2"' > /dev/stdout;;
                  2) ;;
                  3) sleep 60 2> /dev/null & echo $! > lingering; echo left;;
                  4) head -c 65534 /dev/zero | tr '\\0' x;;
                  5) head -c 65535 /dev/zero | tr '\\0' x;;
                  6) head -c 5000000 /dev/zero;;
                  7) printf '\\377';;
                esac""");

        CommandRun run = work(group.name(), "--result -- " + handler);

        ProcessHandle.of(Long.parseLong(
                        Files.readString(directory.resolve("lingering")).strip()))
                .ifPresent(ProcessHandle::destroy);
        assertThat(run.err()).contains("8 done, 0 failed, 0 rejected.", "results were not kept", "65537 bytes");
        String jobs = topic + "/consumer-groups/" + group.name() + "/jobs/0/";
        assertThat(root.get(jobs + 0).text()).contains("{\"price\":1.10,\"id\":123456789012345678901234567890}");
        root.get(jobs + 1).has("/result", "007\ngröße \"2\"");
        root.get(jobs + 2).has("/result", "");
        root.get(jobs + 3).has("/result", "left");
        assertThat(root.get(jobs + 4).text("/result")).hasSize(65_534);
        assertThat(root.get(jobs + 5).has("/state", "done").text("/result_error"))
                .contains("65537 bytes");
        assertThat(root.get(jobs + 6).text("/result_error")).contains("too much for a result");
        assertThat(root.get(jobs + 7).text("/result_error")).contains("not text in UTF-8");
    }

    @Test
    void theLastJobOfAFailedBatchRunsOnlyIfTheWorkerAsksForIt() throws IOException {
        WorkGroup strict = WorkGroup.create(root, topic, "'order': 'none'");
        String batch = "{\"events\": [{\"data\": \"charge\"}, {\"data\": \"ship\"}]}";
        String type = "application/vnd.keptlog.events+json";
        root.send("POST", topic + "/events?last=true", batch, "Idempotency-Key", "order-7", "Content-Type", type)
                .expect(201);
        Path handler = script("[ $KEPTLOG_OFFSET = 1 ] || exit 65");

        assertThat(work(strict.name(), "-- " + handler).err()).contains("0 done, 0 failed, 2 rejected.");
        root.post(topic + "/consumer-groups/" + strict.name() + "/jobs/retry", "{\"state\": \"dead\"}")
                .expect(200);
        assertThat(work(strict.name(), "--after-failures -- " + handler).err())
                .contains("1 done, 0 failed, 1 rejected.");
    }

    @Test
    void theCommandOfACancelledJobIsEndedAndTheWorkerGoesOn() throws IOException {
        WorkGroup group = WorkGroup.create(root, topic, "'lease': '1h'");
        CommandRun sent =
                user.run("produce " + CommandUser.names(topic) + " --task größe -o json", "{}\n".getBytes(UTF_8));
        root.send("POST", topic + "/events?task=next", "b").expect(201);
        String job = topic + "/consumer-groups/" + group.name() + "/jobs/0/0";
        assertThat(sent.out()).contains(root.get(job).has("/task", "größe").text("/message_id"));
        Path handler = script("""
                if [ $KEPTLOG_OFFSET = 1 ]; then echo $KEPTLOG_TASK > task; exit 0; fi
                trap 'touch ended; exit 1' TERM
                touch started
                sleep 600 & wait""");
        CompletableFuture<Void> cancelled = CompletableFuture.runAsync(() -> {
            Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> Files.exists(directory.resolve("started")));
            root.post(job + "/cancel", "").expect(200);
        });

        CommandRun run = work(group.name(), "-o json -- " + handler);

        cancelled.join();
        assertThat(run.out()).isEqualTo("{\"done\":1,\"failed\":0,\"rejected\":0,\"cancelled\":1}\n");
        assertThat(directory.resolve("ended")).exists();
        assertThat(directory.resolve("task")).hasContent("next");
        root.get(job).has("/state", "skipped");
    }
}
