// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Event;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Task;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.messaging.handler.annotation.Header;

/** Needs a JVM of its own, because a filtering class loader does not keep the starter's classes from linking. */
class WithoutOptionalLibrariesTest extends WithServer {
    @EnableAutoConfiguration
    static class Plain {
        @Bean
        KeptlogTopic topic() {
            return KeptlogTopic.of("shop", "plain");
        }

        @KeptlogListener(stream = "shop", topic = "plain", group = "g")
        void on(String text, @Header(required = false) String tenant) {}

        record Ping() implements Task<String> {}

        @KeptlogTask
        String ping(Ping task) {
            return "two";
        }

        public static void main(String[] args) {
            try (var context = SpringApplication.run(Plain.class, args)) {
                String result = context.getBean(Jobs.class).send(new Ping()).result(Duration.ofMinutes(1));
                KeptlogTemplate template = context.getBean(KeptlogTemplate.class);
                template.send("shop", "plain", "one").join();
                template.sendAfterCommit("shop", "plain", result).join();
            }
        }
    }

    @Test
    void anApplicationNeedsNeitherTransactionsNorModulithNorHealthNorValidation(@TempDir Path directory)
            throws Exception {
        String classPath = Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(
                        entry -> !new File(entry)
                                .getName()
                                .matches(
                                        ".*(spring-tx|modulith|jdbc|-sql|transaction|persistence|health|validat|tracing|brave|micrometer-core|testcontainers|compose|aspectj|-test).*jar"))
                .collect(Collectors.joining(File.pathSeparator));
        File log = directory.resolve("plain.log").toFile();
        var builder = new ProcessBuilder(
                        System.getProperty("java.home") + "/bin/java", "-XX:TieredStopAtLevel=1", Plain.class.getName())
                .redirectErrorStream(true)
                .redirectOutput(log);
        builder.environment().keySet().removeIf(name -> name.startsWith("KEPTLOG_"));
        builder.environment().put("CLASSPATH", classPath);
        builder.environment().put("KEPTLOG_CLIENT_URL", environment.getRequiredProperty("keptlog.client.url"));
        builder.environment()
                .put("KEPTLOG_CLIENT_USERNAME", environment.getRequiredProperty("keptlog.client.username"));
        builder.environment()
                .put("KEPTLOG_CLIENT_PASSWORD", environment.getRequiredProperty("keptlog.client.password"));

        Process application = builder.start();
        try {
            assertThat(application.waitFor(2, MINUTES)).isTrue();
        } finally {
            application.destroyForcibly();
        }

        assertThat(log).content().contains("Started").doesNotContain("Exception", "Error");
        assertThat(stored("plain", 2)).extracting(Event::text).containsExactly("one", "two");
    }
}
