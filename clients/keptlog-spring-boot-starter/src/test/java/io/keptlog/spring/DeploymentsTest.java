// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.Message;
import io.keptlog.client.RetryException;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.messaging.support.MessageBuilder;

/** Listeners meet events from other languages, and from older and newer versions of their application. */
class DeploymentsTest extends WithTopic {
    record Remind(int order) {}

    record Reindex(int order) {}

    class Both {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void remind(Remind job) {
            seen.add(job);
        }

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void reindex(Reindex job) {
            if (job.order() < 0) {
                throw new IllegalStateException("negative");
            }
            seen.add(job);
        }
    }

    private void sendWithoutKeys(Object... payloads) {
        for (Object payload : payloads) {
            template.send("shop", topic, payload).join();
        }
    }

    private List<Job> jobs(Job.State state) {
        return client.admin().jobs("shop", topic, "g", JobFilter.in(state)).toList();
    }

    @Test
    void jobsOfDifferentTypesDoNotReplaceEachOther() {
        createGroup(Map.of());
        Message byHand = Message.json("{\"order\": 8}").withReplace("8");
        sendWithoutKeys(
                template.toMessage(new Remind(6)).withReplace("7"),
                template.toMessage(new Remind(7)).withReplace("7"),
                template.toMessage(new Reindex(7)).withReplace("7"),
                byHand.withHeader("keptlog-type", "Remind"),
                byHand.withHeader("ce-type", "Reindex"),
                new Remind(9));

        with(new Both()).run(context -> await().atMost(PATIENCE).until(() -> seen.contains(new Remind(9))));

        assertThat(seen).containsExactly(new Remind(7), new Reindex(7), new Remind(8), new Reindex(8), new Remind(9));
    }

    @Test
    void aJobFindsItsMethodByEitherHeader() {
        createGroup(Map.of());
        try (var producer = client.newProducer().build()) {
            for (Message message : List.of(
                    Message.json("{\"order\": 1}").withTask("Reindex"),
                    Message.json("{\"order\": 2}").withHeader("keptlog-type", "Remind"),
                    template.toMessage(new Remind(3)).withTask("resize"),
                    template.toMessage(new Remind(4)))) {
                producer.send("shop", topic, message.withKey("key")).join();
            }
        }

        with(new Both()).run(context -> await().atMost(PATIENCE).until(() -> seen.contains(new Remind(4))));

        assertThat(seen).containsExactly(new Reindex(1), new Remind(2), new Remind(3), new Remind(4));
        assertThat(stored(topic, 4).get(3)).satisfies(event -> {
            assertThat(event.task()).isEqualTo("Remind");
            assertThat(event.header("keptlog-type")).isEqualTo("Remind");
        });
    }

    @Test
    void aTaskThatTheSenderNamesTakesThePlaceOfTheClassesName() {
        var message = MessageBuilder.withPayload(new Remind(1)).setHeader("keptlog-task", "resize");
        assertThat(template.toMessage(message).task()).isEqualTo("resize");
        assertThat(template.toMessage(new Remind(1))
                        .withHeader("Keptlog-Task", "resize")
                        .task())
                .isEqualTo("resize");

        // These two headers were copied from an event of another type.
        assertThat(template.toMessage(message.setHeader("keptlog-type", "resize"))
                        .task())
                .isEqualTo("Remind");
    }

    enum Channel {
        MAIL
    }

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    @JsonSubTypes(@JsonSubTypes.Type(value = Card.class, name = "card"))
    interface Payment {}

    record Card() implements Payment {}

    record Notify(int order, long cents, boolean urgent, Channel channel, Payment payment) {}

    class Old {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(Notify job) {
            seen.add(job);
        }
    }

    private static Message notify(String members) {
        return Message.json("{" + members + "}").withHeader("keptlog-type", "Notify");
    }

    @Test
    void anOldInstanceLeavesWhatItDoesNotKnowToNewerCode() {
        client.admin().createGroup("shop", topic, "g", Map.of("pause_after", "2", "max_deliveries", "1"));
        sendWithoutKeys(IntStream.range(0, 3).mapToObj(Remind::new).toArray());
        String all = "\"order\": 1, \"cents\": 2, \"urgent\": true";
        sendWithoutKeys(
                Message.json("{" + all + "}").withTask("Refund"),
                notify(all + ", \"channel\": \"PUSH\""),
                notify(all + ", \"payment\": {\"kind\": \"voucher\"}"),
                notify(all + ", \"channel\": \"MAIL\", \"payment\": {\"kind\": \"card\"}, \"surplus\": 3"));

        with(new Old())
                .run(context -> await().atMost(PATIENCE)
                        .until(() -> !seen.isEmpty() || !jobs(Job.State.DEAD).isEmpty()));

        assertThat(jobs(Job.State.DEAD)).isEmpty();
        assertThat(seen).containsExactly(new Notify(1, 2, true, Channel.MAIL, new Card()));
        assertThat(jobs(Job.State.RETRYING))
                .hasSize(6)
                .extracting(Job::reason)
                .anyMatch(reason -> String.valueOf(reason).contains("No listener takes the type Remind."));
    }

    @Test
    void aMemberThatAnOldJobLacksGetsItsDefaultButANullDoesNot() {
        createGroup(Map.of());
        String known = ", \"channel\": \"MAIL\", \"payment\": {\"kind\": \"card\"}";
        send(notify("\"order\": 1" + known), notify("\"order\": 2, \"cents\": null" + known));

        with(new Old()).run(context -> {
            assertThat(stored(topic + "-dead", 1).get(0).text()).contains("null");
            assertThat(seen).containsExactly(new Notify(1, 0, false, Channel.MAIL, new Card()));
        });
    }

    static class Batches {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void remind(List<Remind> jobs) {}

        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void reindex(List<Reindex> jobs) {
            throw new RetryException("busy", PATIENCE);
        }
    }

    static class Broadcasts {
        @KeptlogListener(stream = "shop", topic = "${topic}", broadcast = "true", start = "first")
        void remind(Remind job) {}

        @KeptlogListener(stream = "shop", topic = "${topic}", broadcast = "true")
        void reindex(Reindex job) {
            throw new IllegalStateException("broken");
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aFailureNamesOnlyTheMethodThatFailed(CapturedOutput output) {
        sendWithoutKeys(new Remind(1), new Reindex(-1));

        for (Object listeners : List.of(new Batches(), new Both(), new Broadcasts())) {
            String name = listeners.getClass().getSimpleName();
            createGroup(Map.of());
            with(listeners)
                    .run(context -> await().atMost(PATIENCE)
                            .until(() -> output.getAll().lines().anyMatch(line -> isFailureOf(name, line))));
            assertThat(output.getAll().lines().filter(line -> isFailureOf(name, line)))
                    .allMatch(line -> line.contains("listener=" + name + ".reindex partition="));
            client.admin().deleteGroup("shop", topic, "g");
        }
    }

    private static boolean isFailureOf(String bean, String line) {
        return line.contains("listener failed") && line.contains("listener=" + bean);
    }
}
