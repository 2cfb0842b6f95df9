// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The tasks, results, progress and cancelling of jobs, as senders and handlers in Java see them. */
@Tag("long")
class ClientRunningJobTest extends ClientFixture implements WorkerListener {
    private static final String GROUP = "resizer";

    private final Queue<String> heard = new ConcurrentLinkedQueue<>();
    private final CountDownLatch release = new CountDownLatch(1);

    @BeforeEach
    void aGroupWithALongLease() {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("lease", "1h"));
    }

    @AfterEach
    void letGo() {
        release.countDown();
    }

    @Override
    public void onFailure(Event event, Throwable failure) {
        heard.add("failed " + event.offset());
    }

    @Override
    public void onCancelled(Event event) {
        heard.add("cancelled " + event.offset());
    }

    @Override
    public void onResultNotKept(String why) {
        heard.add("not kept");
    }

    @Override
    public void onUnconfirmed(List<Event> events, KeptlogException why) {
        heard.add(why.getMessage());
    }

    private Worker.Builder worker() {
        return client.newWorker(stream, TOPIC, GROUP).listener(this);
    }

    private void storeJobs(int count) {
        store(IntStream.range(0, count)
                .mapToObj(i -> Message.text("job").withKey("k" + i % 7))
                .toList());
    }

    private JobReport job(long offset) {
        return direct.admin().job(stream, TOPIC, GROUP, 0, offset);
    }

    private JobReport ended(long offset) {
        return direct.admin().awaitJob(stream, TOPIC, GROUP, 0, offset, PATIENCE);
    }

    /** Lets the proxy refuse every request whose body fits, and pass the others. */
    private void refuse(String uriPart, Predicate<String> byBody, int status, String error) {
        FaultyProxy.Fault fault = (exchange, body) -> {
            if (byBody.test(new String(body, UTF_8))) {
                reply(exchange, status, error);
            } else {
                proxy.pass(exchange, body);
            }
        };
        proxy.next(uriPart, Collections.nCopies(2_000, fault).toArray(FaultyProxy.Fault[]::new));
    }

    private static void reply(HttpExchange exchange, int status, String body) throws IOException {
        exchange.sendResponseHeaders(status, body.length());
        exchange.getResponseBody().write(body.getBytes(UTF_8));
    }

    private void refuseAsTooLarge(String uriPart, String member) {
        refuse(uriPart, body -> body.contains('"' + member + '"'), 413, "Request Entity Too Large");
    }

    @Test
    void aLastJobReadsItsBatchAndIsRejectedUntilTheDeadJobHasRunAgain() {
        try (Producer producer = direct.newProducer().build()) {
            List<Message> jobs = List.of(Message.text("1.10"), Message.text("nothing"), Message.text("3"));
            assertThat(producer.sendWithLast(stream, TOPIC, jobs, Message.text("sum")))
                    .hasSize(4);
        }
        assertThat(job(3).batch()).isEqualTo(new JobReport.BatchCounts(0, 0, 3));
        // The first reply lacks one job and has a passing error for another, so the handler must ask again for both.
        proxy.next(
                "/jobs/lookup",
                (exchange, body) -> reply(
                        exchange,
                        200,
                        "{\"jobs\":[{\"index\":1,\"state\":\"done\"},{\"index\":0,\"error\":{\"status\":503}}],\"more\":true}"));
        var isFixed = new AtomicBoolean();
        Queue<String> seen = new ConcurrentLinkedQueue<>();
        try (Worker _ = worker().afterFailures(true).start(event -> {
            JobBatch batch = event.job().batch();
            if (batch != null) {
                seen.add(batch.failed() + " of " + batch.total() + " "
                        + batch.statuses().stream().map(JobReport::ending).toList());
                event.job().setResultJson(batch.resultsJson().toString());
            } else if (event.offset() == 2 && !isFixed.get()) {
                throw new RejectException("not yet");
            } else if (event.offset() != 1) {
                event.job().setResultJson(event.text());
            }
        })) {
            assertThat(ended(3).reason()).contains("not done", "offset=2");
            assertThat(job(3).batch()).isEqualTo(new JobReport.BatchCounts(2, 1, 0));
            isFixed.set(true);
            direct.admin().retryJobs(stream, TOPIC, GROUP, JobFilter.in(Job.State.DEAD));
            assertThat(ended(3).resultJson()).isEqualTo("[1.10,null,3]");
        }
        assertThat(seen).containsExactly("1 of 3 [DONE, DONE, null]", "0 of 3 [DONE, DONE, DONE]");
    }

    @Test
    void aSenderNamesATaskAndGetsTheResultWithAllItsDigitsByTheIdOfItsReceipt() {
        String exact = "{\"price\":1.10,\"huge\":" + "9".repeat(2_000) + ",\"tiny\":1e-400,\"text\":\"größe 😀\"}";
        Receipt receipt;
        try (Producer producer = direct.newProducer().build()) {
            Message message =
                    Message.text("a").withTask("old").withTask("resize").withIdempotencyKey("k");
            receipt = producer.send(stream, TOPIC, message).join();
            assertThat(producer.send(stream, TOPIC, message).join().messageId()).isEqualTo(receipt.messageId());
            assertThat(producer.send(stream, TOPIC, message.withTask("crop")))
                    .failsWithin(PATIENCE)
                    .withThrowableThat()
                    .withMessageContaining("idempotency_key_reused");
        }
        store("null", "nothing");
        worker().start(event -> {
            if ("resize".equals(event.task())) {
                event.job().setResultJson(" " + exact.replace(",", ",\n"));
            } else if (event.text().equals("null")) {
                event.job().setResult(null);
            }
        });

        JobReport found = direct.admin()
                .findJobs(stream, String.valueOf(receipt.messageId()))
                .getFirst();
        JobReport done = direct.admin().awaitJob(stream, found, PATIENCE);
        assertThat(done.task()).isEqualTo("resize");
        assertThat(done.resultJson()).isEqualTo(exact);
        assertThat(ended(1).resultJson()).isEqualTo("null");
        assertThat(ended(2).resultJson()).isNull();
        assertThatThrownBy(() -> stored().getFirst().job()).isInstanceOf(IllegalStateException.class);
        assertThatThrownBy(() -> Message.text("a").withTask("a\n")).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void theIdOfEveryReceiptLeadsToItsJobWithoutAScan() throws Exception {
        try (Producer producer = direct.newProducer().build()) {
            var sent =
                    IntStream.range(0, 20).mapToObj(i -> send(producer, "job")).toList();
            for (CompletableFuture<Receipt> one : sent) {
                String search = "/streams/" + stream + "/jobs?scan=false&id="
                        + one.join().messageId();
                assertThat(call("GET", search, "").at("/jobs/0/offset").asLong(-1))
                        .isEqualTo(one.join().offset());
            }
        }
    }

    @Test
    void aReportNeverLeadsToTheMessageThatHasTakenItsOffset() throws Exception {
        store("first");
        JobReport first = job(0);
        call("DELETE", "~/purge", "");
        store("second");

        assertThatThrownBy(() -> direct.admin().cancelJob(stream, first)).hasMessageContaining("404");
        assertThatThrownBy(() -> direct.admin().awaitJob(stream, first, Duration.ZERO))
                .hasMessageContaining("404");
        assertThat(direct.admin().cancelJob(stream, job(0)).ending()).isEqualTo(JobEnding.SKIPPED);
    }

    @Test
    void prefetchedJobsAreAcknowledgedTogetherWithTheirResults() {
        int jobs = 300;
        storeJobs(jobs);
        worker().concurrency(4).start(event -> event.job().setResult(List.of(event.offset())));

        for (int offset = 0; offset < jobs; offset++) {
            assertThat(ended(offset).resultJson()).isEqualTo("[" + offset + "]");
        }
        assertThat(proxy.count("prefetch")).isPositive();
        assertThat(heard).isEmpty();
    }

    @Test
    void theLargestResultsOfABatchTakeSeveralRequestsAlsoBehindAProxyWithALowerLimit() {
        int jobs = 40;
        String largest = "x".repeat((64 << 10) - 2);
        var longestBody = new AtomicInteger();
        refuse(
                FaultyProxy.REPORT,
                body -> longestBody.accumulateAndGet(body.length(), Math::max) > 0 && body.length() > 400_000,
                413,
                "Too large");
        storeJobs(jobs);
        worker().startBatch(events -> events.forEach(event -> event.job().setResult(largest)));

        for (int offset = 0; offset < jobs; offset++) {
            assertThat(ended(offset).resultJson()).hasSize(64 << 10);
        }
        assertThat(longestBody).hasValueBetween(400_001, 1 << 20);
        assertThat(heard).isEmpty();
    }

    @Test
    void aResultThatCannotBeStoredLeavesItsJobDone() {
        store("large", "wrapped", "broken", "deep");
        worker().maxMessages(4).start(event -> {
            Runnable tooLarge = () -> event.job().setResult("ö".repeat(32 << 10));
            switch (event.text()) {
                case "large" -> tooLarge.run();
                case "wrapped" -> CompletableFuture.runAsync(tooLarge).join();
                case "deep" -> event.job().setResultJson("[".repeat(101) + "]".repeat(101));
                default -> event.job().setResultJson("{} {}");
            }
        });

        for (int offset = 0; offset < 4; offset++) {
            JobReport done = ended(offset);
            assertThat(done.ending()).isEqualTo(JobEnding.DONE);
            assertThat(done.isResultGone()).isTrue();
            assertThat(done.resultError())
                    .contains(List.of("65538 bytes", "65538 bytes", "more than one value", "100 levels")
                            .get(offset));
        }
        until(() -> !heard.isEmpty());
        assertThat(heard).containsExactly("not kept");
    }

    @Test
    void theResultOfABatchThatHasFailedIsNotStored() {
        store("a", "b");
        worker().startBatch(events -> {
            if (events.size() > 1) {
                events.getFirst().job().setResult("rolled back");
                throw new IllegalStateException("Says the test.");
            }
        });

        assertThat(ended(0).ending()).isEqualTo(JobEnding.DONE);
        assertThat(ended(0).resultJson()).isNull();
    }

    @Test
    void onlyTheHandlerOfTheCancelledJobIsInterruptedLongBeforeItsLeaseEnds() {
        store("cancelled", "other");
        worker().concurrency(2).start(event -> {
            event.job().setProgress(Map.of("step", event.text()));
            event.job().setProgress("x".repeat(2_000));
            release.await();
            event.job().setResult("finished");
        });
        until(() -> job(0).progressJson() != null && job(1).progressJson() != null);
        assertThat(job(1).progressJson()).isEqualTo("{\"step\":\"other\"}");
        assertThat(job(1).started()).isNotNull();

        assertThat(direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 0).isCancelled())
                .isTrue();

        assertThat(ended(0).ending()).isEqualTo(JobEnding.SKIPPED);
        release.countDown();
        assertThat(ended(1).resultJson()).isEqualTo("\"finished\"");
        assertThat(heard).containsExactly("cancelled 0");
    }

    @Test
    void aCancelledJobThatWaitsInAClaimIsNotStarted() {
        store("first", "cancelled", "last");
        var handled = new ConcurrentLinkedQueue<String>();
        worker().maxMessages(3).start(event -> {
            handled.add(event.text());
            if (event.offset() == 0) {
                direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 1);
                // The worker sends an extension only after it has read the reply to the one before.
                long before = proxy.count(FaultyProxy.EXTENSION);
                until(() -> proxy.count(FaultyProxy.EXTENSION) >= before + 2);
            }
        });

        assertThat(ended(2).deliveries()).hasValue(1);
        assertThat(ended(1).ending()).isEqualTo(JobEnding.SKIPPED);
        assertThat(handled).containsExactly("first", "last");
    }

    @Test
    void aBatchHandlerSeesThatAJobIsCancelledButIsNotInterrupted() {
        store("a", "b");
        worker().startBatch(events -> {
            direct.admin().cancelJob(stream, TOPIC, GROUP, 0, 0);
            until(() -> events.getFirst().job().isCancelled());
            events.getFirst().job().setResult(events.getLast().job().isCancelled());
        });

        assertThat(ended(0).resultJson()).isEqualTo("false");
        assertThat(ended(1).ending()).isEqualTo(JobEnding.DONE);
        assertThat(heard).isEmpty();
    }

    @Test
    void aProxysOwnBadRequestIsAnOutageAndCostsNoResult() {
        FaultyProxy.Fault page = (exchange, body) -> reply(exchange, 400, "<html>Bad Request</html>");
        proxy.next(FaultyProxy.REPORT, page, page, page);
        store("a");
        worker().start(event -> event.job().setResult(1));

        assertThat(ended(0).resultJson()).isEqualTo("1");
        assertThat(heard).isEmpty();
    }

    @Test
    void aProxyThatRefusesProgressCostsNoLeaseAndOneThatRefusesResultsFailsNoJob() {
        refuseAsTooLarge(FaultyProxy.EXTENSION, "progress");
        refuseAsTooLarge(FaultyProxy.REPORT, "result");
        store("a", "b", "c");
        worker().start(event -> {
            event.job().setProgress(1);
            if (event.offset() == 0) {
                until(() -> proxy.count(FaultyProxy.EXTENSION) >= 2);
            }
            event.job().setResult(1);
        });

        for (int offset = 0; offset < 3; offset++) {
            JobReport done = ended(offset);
            assertThat(done.ending()).isEqualTo(JobEnding.DONE);
            assertThat(done.resultError()).contains("The result was refused", "413");
        }
        until(() -> !heard.isEmpty());
        assertThat(heard).containsExactly("not kept");
    }
}
