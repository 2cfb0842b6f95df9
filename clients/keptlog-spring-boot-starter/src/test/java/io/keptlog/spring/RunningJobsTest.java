// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.Job;
import io.keptlog.client.JobEnding;
import io.keptlog.client.JobReport;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.RejectException;
import io.keptlog.client.RunningJob;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** Listeners that store results, report progress and are cancelled. */
class RunningJobsTest extends WithTopic {
    record Photo(String fileName) {}

    record Later(String fileName) {}

    record Unasked(String fileName) {}

    private JobReport ended(long offset) {
        return client.admin().awaitJob("shop", topic, "g", 0, offset, PATIENCE);
    }

    static class Returning {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", storeResult = "true")
        Photo now(Photo photo) {
            return new Photo(photo.fileName().equals("huge") ? "x".repeat(70_000) : "small " + photo.fileName());
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", storeResult = "true")
        CompletableFuture<String> later(Later photo) {
            return CompletableFuture.supplyAsync(photo::fileName);
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        CompletableFuture<String> unasked(Unasked photo) {
            return CompletableFuture.completedFuture("secret");
        }
    }

    @Test
    void aReturnedValueIsStoredWithTheApplicationsMapperOnlyIfTheListenerAsks() {
        client.admin().createGroup("shop", topic, "g", Map.of());
        send(
                template.toMessage(new Photo("cat")).withTask("resize"),
                new Later("dog"),
                new Unasked("owl"),
                new Photo("huge"));

        with(new Returning())
                .withBean(
                        JsonMapper.class,
                        () -> JsonMapper.builder()
                                .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
                                .build())
                .run(context -> {
                    assertThat(ended(0).resultJson()).isEqualTo("{\"file_name\":\"small cat\"}");
                    assertThat(ended(0).task()).isEqualTo("resize");
                    assertThat(ended(1).resultJson()).isEqualTo("\"dog\"");
                    assertThat(ended(2).ending()).isEqualTo(JobEnding.DONE);
                    assertThat(ended(2).resultJson()).isNull();
                    assertThat(ended(3).ending()).isEqualTo(JobEnding.DONE);
                    assertThat(ended(3).resultError()).contains("at most 65536");
                });
    }

    static class LastJobs {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void charge(Photo photo) {
            throw new RejectException("The card was declined.");
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void ship(Unasked photo) {}

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", afterFailures = "true")
        void report(Later photo) {}
    }

    @Test
    void onlyTheMethodThatAsksForItGetsTheLastJobOfAFailedBatch() {
        client.admin().createGroup("shop", topic, "g", Map.of("order", "none"));
        try (Producer producer = client.newProducer().build()) {
            for (Object last : List.of(new Unasked("ship"), new Later("report"))) {
                List<Message> batch = List.of(template.toMessage(new Photo("charge")));
                assertThat(producer.sendWithLast("shop", topic, batch, template.toMessage(last)))
                        .hasSize(2);
            }
        }

        with(new LastJobs()).run(context -> {
            assertThat(ended(1).state()).isEqualTo(Job.State.DEAD);
            assertThat(ended(3).ending()).isEqualTo(JobEnding.DONE);
        });
    }

    class Slow {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", lease = "1h")
        void on(String text, RunningJob job) throws InterruptedException {
            job.setProgress(Map.of("step", text));
            try {
                new CountDownLatch(1).await();
            } finally {
                seen.add(job.isCancelled());
            }
        }
    }

    @Test
    void aListenerReportsProgressUntilItsJobIsCancelled() {
        client.admin().createGroup("shop", topic, "g", Map.of());
        send("download");

        with(new Slow()).run(context -> {
            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(
                                    client.admin().job("shop", topic, "g", 0, 0).progressJson())
                            .isEqualTo("{\"step\":\"download\"}"));
            client.admin().cancelJob("shop", topic, "g", 0, 0);

            assertThat(take(seen, 1)).containsExactly(true);
            assertThat(ended(0).ending()).isEqualTo(JobEnding.SKIPPED);
        });
    }

    static class InBatches {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void on(List<String> texts, List<RunningJob> jobs) {
            for (int i = 0; i < texts.size(); i++) {
                jobs.get(i).setResult(texts.get(i).length());
            }
        }
    }

    @Test
    void aBatchListenerStoresAResultForEachJob() {
        client.admin().createGroup("shop", topic, "g", Map.of());
        send(Message.text("a"), Message.text("bb"));

        with(new InBatches())
                .run(context -> assertThat(List.of(ended(0), ended(1)))
                        .extracting(JobReport::resultJson)
                        .containsExactly("1", "2"));
    }

    static class WithoutAValue {
        @KeptlogListener(stream = "shop", topic = "t", group = "g", storeResult = "true")
        void on(String text) {}
    }

    static class WithOneValueForABatch {
        @KeptlogListener(stream = "shop", topic = "t", group = "g", batch = "true", storeResult = "true")
        int on(List<String> texts) {
            return texts.size();
        }
    }

    static class WithWorkThatIsNotDone {
        @KeptlogListener(stream = "shop", topic = "t", group = "g", storeResult = "true")
        Runnable on(String text) {
            return () -> {};
        }
    }

    static class Broadcast {
        @KeptlogListener(stream = "shop", topic = "t", broadcast = "true")
        void on(String text, RunningJob job) {}
    }

    @Test
    void aListenerThatCannotHaveAResultFailsTheStart() {
        Map.of(
                        new WithoutAValue(), "must return a value",
                        new WithOneValueForABatch(), "no single result",
                        new WithWorkThatIsNotDone(), "after the job is acknowledged",
                        new Broadcast(), "need a group")
                .forEach((listener, why) -> with(listener)
                        .run(context -> assertThat(context).getFailure().hasStackTraceContaining(why)));
    }
}
