// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.doReturn;
import static org.mockito.Mockito.spy;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.test.util.ReflectionTestUtils;

/** A listener goes on when its topic or its permission comes. */
@ExtendWith(OutputCaptureExtension.class)
class RecoveryTest extends WithTopic {
    private static final String MAY_WORK = "{'global': {'poll_messages': true, 'read_topics': true}}";

    class FromNow {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", start = "now")
        void on(String text) {
            seen.add(text);
        }
    }

    @Test
    void aListenerThatHasWaitedForItsTopicGetsItsFirstEvents() {
        topic = "created-later";
        with(new FromNow()).run(context -> {
            awaitHealth(context, "DOWN");
            client.admin().createTopic("shop", topic, 1, Map.of());
            send("a", "b", "c");
            assertThat(take(seen, 3)).containsExactly("a", "b", "c");
        });
    }

    @Test
    void nowIsBeforeTheApplicationHasStarted() {
        send("before");
        with(new FromNow()).run(context -> {
            send("after");
            assertThat(take(seen, 1)).containsExactly("after");
        });
    }

    @Test
    void aRefusedListenerStartsAgain(CapturedOutput log) throws Exception {
        asOwnUser().run(context -> {
            refuseUntilTheWorkerEnds(log);
            awaitHealth(context, "DOWN");
            permit(MAY_WORK);
            assertThat(take(seen, 1)).containsExactly("second");
            awaitHealth(context, "UP");
        });
    }

    @Test
    void aGroupThatIsDeletedMeanwhileStaysDeleted(CapturedOutput log) throws Exception {
        asOwnUser().run(context -> {
            refuseUntilTheWorkerEnds(log);
            client.admin().deleteGroup("shop", topic, "g");
            permit("{'global': {'manage_streams': true}}");
            awaitHealth(context, "consumer_group_");
            assertThat(client.admin().groups("shop", topic)).isEmpty();
        });
    }

    /** For its workers, a minute passes between any two looks at the clock. */
    private ApplicationContextRunner asOwnUser() throws Exception {
        createGroup(Map.of());
        call("POST", "/users", "{'username': '" + topic + "', 'password': 'a word', 'permissions': " + MAY_WORK + "}");
        KeptlogClient own = spy(KeptlogClient.builder()
                .urls(setting("url"))
                .password(topic, "a word")
                .build());
        Worker.Builder worker = own.newWorker("shop", topic, "g");
        var nanos = new AtomicLong();
        LongSupplier clock = () -> nanos.addAndGet(Duration.ofMinutes(1).toNanos());
        ReflectionTestUtils.setField(worker, "nanoClock", clock);
        doReturn(worker).when(own).newWorker("shop", topic, "g");
        return with(new FromNow()).withBean(KeptlogClient.class, () -> own);
    }

    private void refuseUntilTheWorkerEnds(CapturedOutput log) throws Exception {
        send("first");
        assertThat(take(seen, 1)).containsExactly("first");
        await().atMost(PATIENCE)
                .until(() ->
                        client.admin().group("shop", topic, "g").orElseThrow().lag() == 0);
        permit("null");
        send("second");
        await().atMost(PATIENCE).until(() -> log.getAll().contains("A listener has stopped"));
    }

    private static void awaitHealth(ApplicationContext context, String text) {
        await().atMost(PATIENCE)
                .untilAsserted(
                        () -> assertThat(context.getBean(HealthIndicator.class).health())
                                .asString()
                                .contains(text));
    }

    private void permit(String permissions) throws Exception {
        call("PUT", "/users/" + topic + "/permissions", "{'permissions': " + permissions + "}");
    }

    private String setting(String name) {
        return environment.getRequiredProperty("keptlog.client." + name);
    }

    private void call(String method, String path, String json) throws Exception {
        byte[] login = (setting("username") + ":" + setting("password")).getBytes(UTF_8);
        HttpRequest request = HttpRequest.newBuilder(URI.create(setting("url") + path))
                .version(HttpClient.Version.HTTP_1_1)
                .header("Authorization", "Basic " + Base64.getEncoder().encodeToString(login))
                .header("Content-Type", "application/json")
                .method(method, HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')))
                .build();
        HttpResponse<String> response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isLessThan(300);
    }
}
