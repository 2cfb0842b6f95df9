// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientAdminTest extends ClientFixture {
    @Test
    void createsOnceAlsoAfterALostReplyAndExplains() {
        Admin admin = client.admin();
        proxy.next("/topics", proxy::pass, proxy.loseReply());
        TopicInfo created = admin.createTopic(stream, "a b?", 3, Map.of("durability", "persisted"));
        assertThat(created.durability()).isEqualTo(Durability.PERSISTED);
        assertThat(admin.createTopic(stream, "a b?", 1, Map.of()).partitions()).isEqualTo(3);
        admin.updateTopic(stream, "a b?", Map.of("message_expiry", "1 day"));
        assertThat(admin.topic(stream, "a b?").orElseThrow().options()).isNotEqualTo(created.options());
        assertThat(admin.streams()).contains(stream);
        assertThat(admin.explain(stream, "a b?").failures())
                .extracting(Explanation.Failure::name)
                .contains("power_loss");

        admin.deleteTopic(stream, "a b?");
        admin.deleteTopic(stream, "a b?");
        assertThat(admin.topics(stream)).containsExactly(TOPIC);
        assertThat(admin.topic("no-" + stream, TOPIC)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "durability, Replicated, persisted",
        "message_expiry, 1 month 1.5h, 30d",
        "message_expiry, never, 1y",
        "message_expiry, P1M1DT1M, P1M1DT1S",
        "max_topic_size, 1.5 TiB, 1.5 TB",
        "max_topic_size, 0, 10Gi",
        "segment_size, 0, 3 MiB",
        "idempotency_window, 1500ms, 3s",
        "preallocate_segments, off, yes",
        "replication_factor, 1, 2"
    })
    void aTopicMustHaveTheOptionsThatTheCallNames(String option, String value, String other) {
        Admin admin = client.admin();
        TopicInfo created = admin.createTopic(stream, "named", 1, Map.of(option, value));

        assertThat(admin.createTopic(stream, "named", 1, Map.of(option, value)).options())
                .isEqualTo(created.options());
        assertThatThrownBy(() -> admin.createTopic(stream, "named", 1, Map.of(option, other)))
                .hasMessageContainingAll(option, other)
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo("options_differ"));
        assertThat(admin.createTopic(stream, "named", 1, Map.of()).options()).isEqualTo(created.options());
    }

    @ParameterizedTest
    @CsvSource({
        "order, None, key",
        "lease, 120 seconds, 3m",
        "backoff, 0, 1s",
        "backoff_max, PT1H, 1d",
        "delay, 1500us, 1ms",
        "result_expiry, 1 week, 1d",
        "max_deliveries, 03, 4",
        "fair, on, false",
        "rate_limit, 0.5/s, 1/s",
        "rate_limit, none, 5/s",
        "rate_limit_per_key, 5 per minute, 10/2m",
        "dead_letter_topic, dead, Dead",
        "dead_letter_topic, 1, 0"
    })
    void aGroupMustHaveTheOptionsThatTheCallNamesExceptItsStart(String option, String value, String other) {
        Admin admin = client.admin();
        admin.createTopic(stream, "dead", 1, Map.of());
        GroupInfo created = admin.createGroup(stream, TOPIC, "mail", Map.of(option, value));

        assertThat(admin.createGroup(stream, TOPIC, "mail", Map.of(option, value, "start", "now"))
                        .options())
                .isEqualTo(created.options());
        assertThatThrownBy(() -> admin.createGroup(stream, TOPIC, "mail", Map.of(option, other)))
                .isInstanceOf(KeptlogException.class)
                .hasMessageContaining("exists with other options: " + option);
    }

    @Test
    void aQueueMustHaveTheDeadLetterQueueThatTheCallNames() {
        Admin admin = client.admin();
        admin.createTopic(stream, "dead", 1, Map.of());
        admin.createGroup(stream, "dead", "g", Map.of("queue", "failed"));
        admin.createGroup(stream, TOPIC, "g", Map.of("queue", "mails", "dead_letter_queue", "failed"));

        assertThatThrownBy(() -> admin.createGroup(stream, TOPIC, "g", Map.of("dead_letter_queue", "dead")))
                .hasMessageContaining("dead_letter_queue is 'failed', not 'dead'");
    }

    @Test
    void aJobThatGaveWayLeadsToItsSurvivorAndItsNameCanBeCancelled() {
        Admin jobs = direct.admin();
        jobs.createGroup(stream, TOPIC, "named", Map.of("lease", "1h"));
        store(List.of(
                Message.text("first").withUnique("a"), Message.text("second").withUnique("a")));
        JobReport second = jobs.job(stream, TOPIC, "named", 0, 1);

        assertThat(second.skipReason()).isEqualTo("gave_way");
        assertThat(second.gaveWayTo()).hasValue(0);
        JobReport survivor = jobs.awaitJob(stream, second, Duration.ofMillis(20));
        assertThat(survivor).returns(0L, JobReport::offset).returns(Job.State.READY, JobReport::state);
        assertThat(survivor.event())
                .returns(second.gaveWayToId(), Event::messageId)
                .returns(null, Event::key);
        assertThat(jobs.cancelWaitingJobs(stream, TOPIC, "named", "other", "a")).isZero();
        assertThat(jobs.cancelWaitingJobs(stream, TOPIC, "named", null, "a")).isOne();
        assertThat(jobs.awaitJob(stream, TOPIC, "named", 0, 1, Duration.ofMinutes(5)))
                .returns(0L, JobReport::offset)
                .returns(JobEnding.SKIPPED, JobReport::ending)
                .returns(null, JobReport::skipReason);
    }

    @Test
    void listsScheduledJobsPageByPageAndCancelsOrHastensThem() {
        Admin admin = client.admin();
        admin.createGroup(stream, TOPIC, "mail", Map.of());
        Instant friday = Instant.now().plus(Duration.ofDays(3)).truncatedTo(ChronoUnit.MILLIS);
        store(IntStream.range(0, 250)
                .mapToObj(i -> Message.text("m" + i).withKey("order & " + i).withDeliverAt(friday))
                .toList());
        JobFilter scheduled = JobFilter.in(Job.State.SCHEDULED);

        assertThat(admin.skipJobs(stream, TOPIC, "mail", scheduled.withKey("order & 7")))
                .isOne();
        assertThat(admin.skipJobs(stream, TOPIC, "mail", JobFilter.at(0, 8))).isOne();
        assertThat(admin.skipJobs(stream, TOPIC, "mail", JobFilter.at(0, 8))).isZero();
        assertThat(admin.jobs(stream, TOPIC, "mail", scheduled))
                .hasSize(248)
                .allMatch(job ->
                        friday.equals(job.due()) && friday.equals(job.event().deliverAt()))
                .map(job -> job.event().text())
                .contains("m249")
                .doesNotContain("m7", "m8");
        assertThat(admin.jobs(stream, TOPIC, "mail", scheduled.withKey("order & 9")))
                .hasSize(1);

        assertThat(admin.retryJobs(stream, TOPIC, "mail", scheduled)).isEqualTo(248);
        Set<String> sent = ConcurrentHashMap.newKeySet();
        client.newWorker(stream, TOPIC, "mail").startBatch(events -> sent.addAll(texts(events)));
        until(() -> sent.size() == 248);
    }

    @Test
    void saysWhatHasBecomeOfAJob() {
        Admin admin = client.admin();
        admin.createGroup(stream, TOPIC, "mail", Map.of());
        store(List.of(Message.text("first"), Message.text("second")));
        JobReport waiting = admin.awaitJob(stream, TOPIC, "mail", 0, 0, Duration.ofMillis(20));
        assertThat(waiting).extracting(JobReport::state, JobReport::ending).containsExactly(Job.State.READY, null);
        admin.skipJobs(stream, TOPIC, "mail", JobFilter.at(0, 1));

        client.newWorker(stream, TOPIC, "mail").startBatch(events -> {});
        JobReport done = admin.awaitJob(stream, TOPIC, "mail", 0, 0, Duration.ofMinutes(5));

        assertThat(done).extracting(JobReport::state, JobReport::ending).containsExactly(null, JobEnding.DONE);
        assertThat(done.deliveries()).hasValue(1);
        assertThat(done.ended()).isNotNull();
        assertThat(admin.findJobs(stream, done.event().id()))
                .singleElement()
                .extracting(JobReport::topic, JobReport::group, JobReport::ending)
                .containsExactly(TOPIC, "mail", JobEnding.DONE);
        assertThat(admin.findJobs(stream, "no such id")).isEmpty();
        assertThat(admin.finishedJobs(stream, TOPIC, "mail", JobEnding.SKIPPED))
                .map(job -> job.event().text())
                .containsExactly("second");
        assertThatThrownBy(() -> admin.job(stream, TOPIC, "mail", 0, 2)).hasMessageContaining("does not exist yet");
    }

    @Test
    void skipsTheJobOfAnEventOnlyWhileItsOffsetHasThatEvent() throws Exception {
        Admin admin = client.admin();
        admin.createGroup(stream, TOPIC, "mail", Map.of());
        store(List.of(Message.text("purged")));
        JobFilter purged = JobFilter.of(admin.job(stream, TOPIC, "mail", 0, 0).event());
        call("DELETE", "~/purge", "");
        store(List.of(Message.text("a"), Message.text("b"), Message.text("c")));

        assertThatThrownBy(() -> admin.skipJobs(stream, TOPIC, "mail", purged)).hasMessageContaining("another id");

        assertThat(admin.skipJobs(
                        stream,
                        TOPIC,
                        "mail",
                        JobFilter.of(admin.job(stream, TOPIC, "mail", 0, 0).event())))
                .isOne();
        assertThat(admin.skipJobs(stream, TOPIC, "mail", JobFilter.before(0, 2)))
                .isOne();
        assertThat(admin.skipJobs(stream, TOPIC, "mail", JobFilter.before(Instant.now())))
                .isOne();
    }

    @Test
    void aLongRetryContinuesWithTheBoundOfEachReply() {
        FaultyProxy.Fault inTwoParts = (exchange, body) -> {
            byte[] reply = (new String(body, UTF_8).contains("\"bound\":\"rest\"")
                            ? "{\"count\": 3, \"more\": false}"
                            : "{\"count\": 0, \"more\": true, \"bound\": \"rest\"}")
                    .getBytes(UTF_8);
            exchange.sendResponseHeaders(200, reply.length);
            exchange.getResponseBody().write(reply);
        };
        proxy.next("/jobs/retry", inTwoParts, inTwoParts);
        assertThat(client.admin().retryJobs(stream, TOPIC, "any", JobFilter.in(Job.State.DEAD)))
                .isEqualTo(3);
    }

    @Test
    void aFilterMatchesTheWholeNameOfATask() throws Exception {
        Admin admin = client.admin();
        admin.createGroup(stream, TOPIC, "mail", Map.of());
        call("POST", "~/events?task=mail", "{}");
        call("POST", "~/events?task=mail_digest", "{}");
        JobFilter mail = JobFilter.in(Job.State.READY).withTask("mail");

        assertThat(admin.jobs(stream, TOPIC, "mail", mail)).hasSize(1);
        assertThat(admin.skipJobs(stream, TOPIC, "mail", mail)).isOne();
    }

    @Test
    void doesNotAddPartitionsTwice() {
        proxy.next("/partitions", proxy.loseReply());
        assertThatThrownBy(() -> client.admin().addPartitions(stream, TOPIC, 1))
                .hasFieldOrPropertyWithValue("code", "no_reply");
        assertThat(client.admin().topic(stream, TOPIC).orElseThrow().partitions())
                .isEqualTo(2);
    }

    @Test
    void aReplyThatNeverEndsIsGivenUp() {
        proxy.next("/users/me", (exchange, body) -> {
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write('{');
            exchange.getResponseBody().flush();
            new CountDownLatch(1).await();
        });
        try (KeptlogClient hasty = KeptlogClient.builder()
                .urls(proxy.url())
                .token("x")
                .requestTimeout(Duration.ofSeconds(1))
                .build()) {
            assertThatThrownBy(hasty.admin()::ping).hasMessageContaining("it took longer than 1 s");
        }
    }

    @Test
    void asksForTheTokenEachTimeAndNamesNoSecret() throws Exception {
        String valid = call("POST", "/personal-access-tokens", "{\"name\":\"" + stream.substring(0, 20) + "\"}")
                .path("token")
                .asString();
        var token = new AtomicReference<>("secret-1");
        try (KeptlogClient rotating =
                KeptlogClient.builder().urls(proxy.url()).token(token::get).build()) {
            assertThatThrownBy(rotating.admin()::streams)
                    .hasFieldOrPropertyWithValue("status", 401)
                    .hasMessageNotContaining("secret");
            token.set(valid + "\r\n");
            assertThat(rotating.admin().streams()).contains(stream);
        } finally {
            call("DELETE", "/personal-access-tokens/" + stream.substring(0, 20), "");
        }
        for (String url : List.of(
                "http://me:secret@host",
                "http://me:secret,1@host",
                "http://host?token=secret",
                "http://host/ #secret")) {
            assertThatThrownBy(() -> KeptlogClient.builder().urls(url)).hasMessageNotContaining("secret");
        }
        assertThatThrownBy(() -> KeptlogClient.builder().urls("host:3000")).hasMessageContaining("http://host:3000");
        assertThatThrownBy(() -> KeptlogClient.builder().urls("http://shop_keptlog_1:3000"))
                .hasMessageContaining("name contains '_'");
    }
}
