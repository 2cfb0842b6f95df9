// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.tasks.Batch;
import io.keptlog.client.tasks.Task;
import java.util.Map;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import org.junit.jupiter.api.Test;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.annotation.ReflectiveRuntimeHintsRegistrar;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.Async;

/** What the starter learns from the annotations of tasks, without a server. No worker starts, so there is no request. */
class TaskMistakesTest {
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(KeptlogAutoConfiguration.class))
            .withPropertyValues("keptlog.client.worker.auto-startup=false");

    record Page(int number) {}

    record Count(String book) implements Task<Long> {}

    static class NoTask {
        @KeptlogTask
        void run(Page page) {}
    }

    static class OtherResult {
        @KeptlogTask
        String run(Count task) {
            return "";
        }
    }

    static class NoResult {
        @KeptlogTask
        void run(Count task) {}
    }

    static class OtherParameter {
        @KeptlogTask
        long run(Count task, String tenant) {
            return 0;
        }
    }

    static class NoHook {
        @KeptlogTask(onDead = "giveUp")
        long run(Count task) {
            return 0;
        }

        void giveUp(Page page) {}
    }

    static class Counting {
        @KeptlogTask(onDead = "giveUp")
        long run(Count task, Batch<Page> pages) {
            return 0;
        }

        void giveUp(Count task) {}
    }

    static class Twice extends Counting {
        @KeptlogTask
        long again(Count task) {
            return 0;
        }
    }

    static class Lazy {
        @KeptlogSchedule(every = "1h")
        Flow.Publisher<String> run() {
            return new SubmissionPublisher<>();
        }
    }

    static class Early {
        @Async
        @KeptlogSchedule(every = "1h")
        void run() {}
    }

    static class ScheduledWithTask {
        @KeptlogSchedule(every = "1h")
        void run(Count task) {}
    }

    @Test
    void aWrongMethodFailsTheStart() {
        Map.<Class<?>, String>of(
                        NoTask.class, "NoTask.run is not valid. The method must take one record that implements",
                        OtherResult.class, "Count is a Task<Long>, but the method returns String.",
                        NoResult.class, "the method returns void.",
                        OtherParameter.class, "not a java.lang.String",
                        NoHook.class, "onDead must name one method of NoHook that takes only a Count or a RunningJob",
                        Twice.class, "already has a task named \"Count\"",
                        Lazy.class, "after the job is acknowledged",
                        Early.class, "acknowledged before the work is done",
                        ScheduledWithTask.class, "can take only a RunningJob")
                .forEach((bean, reason) -> assertFails(application.withBean(bean), reason));
    }

    static class Configured {
        @KeptlogSchedule(cron = "${cron:}", zone = "${zone:}", every = "${every:}")
        void run() {}
    }

    @Test
    void aScheduleThatWouldRunAtOtherTimesThanMeantFailsTheStart() {
        Map.of(
                        "cron=;zone=", "either cron or every",
                        "cron=@daily;every=1h", "either cron or every",
                        "cron=0 0 3 * * *", "cron needs a zone",
                        "cron=0 0 3 * * *;zone=Europe/Nowhere", "zone must be a time zone",
                        "every=1h;zone=UTC", "Only cron can have a zone",
                        "every=60000", "every must be a duration with a unit",
                        "cron=*/10 * * * * *;zone=UTC", "must have 0 as its seconds",
                        "cron=0 0 3 13 * FRI;zone=UTC", "restricts both")
                .forEach((properties, reason) -> assertFails(
                        application.withBean(Configured.class).withPropertyValues(properties.split(";")), reason));
    }

    @Test
    void springAotLearnsTheMethodsAndTheirRecords() throws Exception {
        var hints = new RuntimeHints();
        new ReflectiveRuntimeHintsRegistrar().registerRuntimeHints(hints, Counting.class, Configured.class);

        var reflection = RuntimeHintsPredicates.reflection();
        assertThat(hints)
                .matches(reflection.onMethodInvocation(Counting.class, "run"))
                .matches(reflection.onMethodInvocation(Counting.class, "giveUp"))
                .matches(reflection.onMethodInvocation(Configured.class, "run"))
                .matches(reflection.onConstructorInvocation(Count.class.getDeclaredConstructor(String.class)))
                .matches(reflection.onConstructorInvocation(Page.class.getDeclaredConstructor(int.class)));
    }

    private static void assertFails(ApplicationContextRunner wrong, String reason) {
        wrong.run(context -> assertThat(context).getFailure().hasMessageContaining(reason));
    }
}
