// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.keptlog.client.Event;
import io.keptlog.client.KeptlogClient;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.annotation.ReflectiveRuntimeHintsRegistrar;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleKey;
import org.springframework.boot.ssl.jks.JksSslStoreBundle;
import org.springframework.boot.ssl.jks.JksSslStoreDetails;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.ClassPathResource;
import org.springframework.scheduling.annotation.Async;

/** Settings and mistakes. A stand-in with TLS records how the client logs in. */
class KeptlogAutoConfigurationTest {
    private static final List<String> REQUESTS = new CopyOnWriteArrayList<>();
    private static HttpsServer server;
    private static String url;
    private static Path certificate;

    @BeforeAll
    static void startServer(@TempDir Path directory) throws Exception {
        Path keys = directory.resolve("keys.p12");
        List<String> command = new ArrayList<>(
                List.of(System.getProperty("java.home") + "/bin/keytool", "-keystore", keys.toString()));
        command.addAll(List.of(
                "-genkeypair -keyalg EC -alias own -storepass secret -dname CN=test -ext san=ip:127.0.0.1".split(" ")));
        assertThat(new ProcessBuilder(command).start().waitFor(1, TimeUnit.MINUTES))
                .isTrue();
        var stores = new JksSslStoreBundle(
                JksSslStoreDetails.forLocation(keys.toUri().toString()).withPassword("secret"), null);
        String encoded = Base64.getMimeEncoder()
                .encodeToString(requireNonNull(stores.getKeyStore())
                        .getCertificate("own")
                        .getEncoded());
        certificate = Files.writeString(
                directory.resolve("ca.pem"),
                "-----BEGIN CERTIFICATE-----\n" + encoded + "\n-----END CERTIFICATE-----\n");

        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(
                SslBundle.of(stores, SslBundleKey.of("secret")).createSslContext()));
        server.createContext("/", exchange -> {
            REQUESTS.add(exchange.getRequestHeaders().getFirst("Authorization") + " "
                    + String.join("", exchange.getRequestHeaders().getOrDefault("Keptlog-User", List.of()))
                    + new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write("{}".getBytes(UTF_8));
            exchange.close();
        });
        server.start();
        url = "https://127.0.0.1:" + server.getAddress().getPort();
    }

    @AfterAll
    static void stopServer() {
        server.stop(0);
    }

    private static ApplicationContextRunner withVariables(Map<String, Object> variables) {
        String name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        REQUESTS.clear();
        return new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(KeptlogAutoConfiguration.class, SslAutoConfiguration.class))
                .withInitializer(context -> context.getEnvironment()
                        .getPropertySources()
                        .replace(name, new SystemEnvironmentPropertySource(name, variables)));
    }

    private static ApplicationContextRunner withToken() {
        return withVariables(Map.of(
                "KEPTLOG_CLIENT_URL", url, "KEPTLOG_CLIENT_TOKEN", "abc\n", "KEPTLOG_CLIENT_PASSWORD", "unused"));
    }

    @Test
    void theVariablesOfTheCommandLineWork() {
        withVariables(Map.of(
                        "KEPTLOG_CLIENT_URL", url + ", " + url + "\r",
                        "KEPTLOG_CLIENT_CA_FILE", certificate + "\r",
                        "KEPTLOG_CLIENT_TOKEN", "",
                        "KEPTLOG_CLIENT_PROMPT", "never",
                        "KEPTLOG_CLIENT_USERNAME", "ada\r",
                        "KEPTLOG_ROOT_USERNAME", "root",
                        "KEPTLOG_ROOT_PASSWORD", "two words\r\n"))
                .run(context -> {
                    context.getBean(KeptlogClient.class).admin().ping();
                    assertThat(REQUESTS.get(0)).contains("\"username\":\"ada\"", "\"password\":\"two words\"");
                });
    }

    @Test
    void anSslBundleSaysWhomToTrust() {
        withToken()
                .run(context -> assertThat(requireNonNull(
                                        context.getBean(HealthIndicator.class).health())
                                .getStatus())
                        .isEqualTo(Status.DOWN));
        ApplicationContextRunner trusting = withToken()
                .withPropertyValues(
                        "keptlog.client.ssl.bundle=own",
                        "spring.ssl.bundle.pem.own.truststore.certificate=" + certificate.toUri());
        trusting.run(context -> assertThat(
                        requireNonNull(context.getBean(HealthIndicator.class).health())
                                .getStatus())
                .isEqualTo(Status.UP));
        assertThat(REQUESTS).containsExactly("Bearer abc ");

        assertFails(
                trusting.withPropertyValues("keptlog.client.url=" + url.replace("https", "http")),
                "must begin with https");
    }

    @Test
    void theFilesOfTheTokenAndTheAuthorityAreReadAgain(@TempDir Path directory) throws Exception {
        var runtime = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        runtime.init((KeyStore) null);
        byte[] other = ((X509TrustManager) runtime.getTrustManagers()[0]).getAcceptedIssuers()[0].getEncoded();
        Path authority = Files.writeString(
                directory.resolve("ca.pem"),
                "-----BEGIN CERTIFICATE-----\n" + Base64.getMimeEncoder().encodeToString(other)
                        + "\n-----END CERTIFICATE-----\n");
        Path token = Files.writeString(directory.resolve("token"), "old\n");
        withToken()
                .withPropertyValues("keptlog.client.ca-file=" + authority, "keptlog.client.token-file=" + token)
                .run(context -> {
                    KeptlogClient client = context.getBean(KeptlogClient.class);
                    assertThat(context.getBean(HealthIndicator.class).health())
                            .asString()
                            .contains("trusted CA");

                    Files.writeString(authority, Files.readString(certificate));
                    for (String content : List.of("", "new\r\n")) {
                        Files.writeString(token, content);
                        client.admin().ping();
                    }
                    assertThat(REQUESTS).containsExactly("Bearer old ", "Bearer new ");
                });
    }

    @Test
    void theVariablesOfAPodNameItsTokenFileAndItsUser(@TempDir Path directory) throws Exception {
        Path token = Files.writeString(directory.resolve("token"), "outside");
        withVariables(Map.of(
                        "KEPTLOG_CLIENT_URL",
                        url,
                        "KEPTLOG_CLIENT_CA_FILE",
                        certificate.toString(),
                        "KEPTLOG_CLIENT_TOKEN_FILE",
                        token.toString(),
                        "KEPTLOG_CLIENT_ACT_AS",
                        "night shift"))
                .run(context -> context.getBean(KeptlogClient.class).admin().ping());
        assertThat(REQUESTS).containsExactly("Bearer outside night%20shift");
    }

    @Test
    void withoutCredentialsTheClientSendsNoneAsKeptlogDevAllows() {
        withVariables(Map.of("KEPTLOG_CLIENT_URL", url, "KEPTLOG_CLIENT_CA_FILE", certificate.toString()))
                .run(context -> context.getBean(KeptlogClient.class).admin().ping());

        assertThat(REQUESTS).containsExactly("null ");
    }

    @Test
    void aWrongSettingIsNamed() {
        assertFails(withVariables(Map.of("KEPTLOG_CLIENT_USERNAME", "ada")), "keptlog.client.password");
        assertFails(withToken().withPropertyValues("keptlog.client.ca-file=missing.pem"), "keptlog.client.ca-file");
        assertFails(
                withToken().withPropertyValues("keptlog.client.producer.buffer-size=5GB"),
                "keptlog.client.producer.buffer-size");
    }

    @Test
    void healthIsOptional() {
        withToken()
                .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"))
                .run(context -> assertThat(context)
                        .hasSingleBean(KeptlogTemplate.class)
                        .doesNotHaveBean("keptlogHealthIndicator"));
    }

    @Test
    void thePropertiesHaveMetadata() throws Exception {
        assertThat(new ClassPathResource("META-INF/spring-configuration-metadata.json").getContentAsString(UTF_8))
                .contains("keptlog.client.producer.max-block", "Time to wait for one response.")
                .contains("keptlog.client.queues", "keptlog.client.worker.concurrency");
        assertThat(new ClassPathResource(
                                "META-INF/spring/configuration-metadata/io.keptlog.spring.QueueProperties.json")
                        .getContentAsString(UTF_8))
                .contains("rate-limit-per-key", "Time for which a result is kept.");
    }

    static class TwoPayloads {
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void handle(String one, String other) {}
    }

    static class ReturnsWork {
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        Runnable handle(String text) {
            return () -> {};
        }
    }

    static class ReturnsEarly {
        @Async
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void handle(String text) {}
    }

    static class Configured {
        @KeptlogListener(stream = "s", topic = "t", group = "${group}", concurrency = "${threads:1}")
        void handle(String text) {}
    }

    @Test
    void aWrongListenerFailsTheStart() {
        assertFails(
                withToken().withBean(TwoPayloads.class),
                "TwoPayloads.handle is not valid. The method must take one payload");
        assertFails(withToken().withBean(ReturnsWork.class), "must return void or a CompletableFuture");
        assertFails(withToken().withBean(ReturnsEarly.class), "acknowledged before the work is done");
        assertFails(withToken().withBean(Configured.class), "${group}");
        assertFails(
                withToken().withBean(Configured.class).withPropertyValues("group=g", "threads=many"),
                "concurrency must be a number");
    }

    interface Shape {}

    record Placed(int order) {}

    record Paid(int order) {}

    static class NoGroup {
        @KeptlogListener(stream = "s", topic = "t")
        void handle(String text) {}
    }

    static class Abstract {
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void handle(Shape shape) {}
    }

    static class NoConstructor {
        static class Point {
            Point(String x, String y) {}

            Point(int x, int y) {}
        }

        @KeptlogListener(stream = "s", topic = "t", group = "g", batch = "true")
        void handle(List<Point> points) {}
    }

    static class BatchOfOne {
        @KeptlogListener(stream = "s", topic = "t", group = "g", batch = "true")
        void handle(Placed order) {}
    }

    static class EventsWithoutBatch {
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void handle(List<Event> events) {}
    }

    static class Nameless {
        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void text(String text) {}

        @KeptlogListener(stream = "s", topic = "t", group = "g")
        void map(Map<String, Object> map) {}
    }

    static class TwoTypes {
        @KeptlogListener(stream = "s", topic = "t", group = "g", lease = "${lease:5s}", start = "${start:}")
        void placed(Placed order) {}

        @KeptlogListener(stream = "s", topic = "t", group = "g", lease = "5s", type = "${type:Paid}")
        void paid(Paid order) {}
    }

    @Test
    void aListenerThatCouldOnlyDoDamageFailsTheStart() {
        assertFails(withToken().withBean(NoGroup.class), "It needs a group, or broadcast");
        assertFails(withToken().withBean(Abstract.class), "Jackson cannot construct");
        assertFails(withToken().withBean(NoConstructor.class), "Jackson cannot construct");
        assertFails(withToken().withBean(BatchOfOne.class), "must be a List");
        assertFails(withToken().withBean(EventsWithoutBatch.class), "needs batch");
        assertFails(withToken().withBean(Nameless.class), "Nameless.map and Nameless.text share their events");
        Map.of(
                        "type=Placed", "both take the type Placed",
                        "lease=6s", "lease must not differ",
                        "lease=5", "lease must be a duration with a unit",
                        "start=6M", "a duration such as 15m",
                        "start=latest", "start must be first, now")
                .forEach((property, reason) ->
                        assertFails(withToken().withBean(TwoTypes.class).withPropertyValues(property), reason));
    }

    @Test
    void springAotLearnsTheListenersAndTheirPayloads() throws Exception {
        var hints = new RuntimeHints();
        new ReflectiveRuntimeHintsRegistrar().registerRuntimeHints(hints, TwoTypes.class);

        assertThat(hints)
                .matches(RuntimeHintsPredicates.reflection().onMethodInvocation(TwoTypes.class, "placed"))
                .matches(RuntimeHintsPredicates.reflection()
                        .onConstructorInvocation(Paid.class.getDeclaredConstructor(int.class)));
    }

    private static void assertFails(ApplicationContextRunner application, String reason) {
        application.run(context -> assertThat(context).getFailure().hasMessageContaining(reason));
    }
}
