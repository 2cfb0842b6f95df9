// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A client behind a proxy, another that reaches the shared server directly, and a stream with a topic of one partition. */
@ServerTest
@Timeout(180)
abstract class ClientFixture {
    static final String TOPIC = "orders";
    static final Duration PATIENCE = Duration.ofSeconds(60);

    final String stream = "client-" + UUID.randomUUID();

    @LocalServerPort
    int port;

    FaultyProxy proxy;
    KeptlogClient client;
    KeptlogClient direct;

    @BeforeEach
    void connect() throws IOException {
        proxy = new FaultyProxy(port);
        client = asRoot(proxy.url()).build();
        direct = asRoot("http://127.0.0.1:" + port).build();
        direct.admin().createStream(stream);
        direct.admin().createTopic(stream, TOPIC, 1, Map.of());
    }

    @AfterEach
    void disconnect() {
        client.close();
        proxy.close();
        direct.admin().deleteStream(stream);
        direct.close();
    }

    static KeptlogClient.Builder asRoot(String urls) {
        return KeptlogClient.builder().urls(urls).password(Client.USERNAME, Client.PASSWORD);
    }

    CompletableFuture<Receipt> send(Producer producer, String text) {
        return producer.send(stream, TOPIC, Message.text(text));
    }

    void store(String... texts) {
        store(Stream.of(texts).map(Message::text).toList());
    }

    void store(List<Message> messages) {
        try (Producer producer = direct.newProducer().build()) {
            messages.stream()
                    .map(message -> producer.send(stream, TOPIC, message))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    List<Event> stored() {
        return direct.newReader(stream, TOPIC)
                .limit(10_000)
                .build()
                .poll(Duration.ZERO)
                .events();
    }

    static List<String> texts(List<Event> events) {
        return events.stream().map(Event::text).toList();
    }

    /** A request of the first user, for what the client does not offer. The path may start with ~ for the topic's. */
    JsonNode call(String method, String path, String json) throws IOException, InterruptedException {
        String login = Base64.getEncoder().encodeToString((Client.USERNAME + ":" + Client.PASSWORD).getBytes(UTF_8));
        HttpRequest request = HttpRequest.newBuilder(URI.create(
                        "http://127.0.0.1:" + port + path.replace("~", ClientContext.topicPath(stream, TOPIC))))
                .header("Authorization", "Basic " + login)
                .header("Content-Type", "application/json")
                .method(method, BodyPublishers.ofString(json))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            HttpResponse<String> response = http.send(request, BodyHandlers.ofString());
            assertThat(response.statusCode()).as(response.body()).isLessThan(300);
            return JsonMapper.shared().readTree(response.body());
        }
    }

    static void until(BooleanSupplier condition) {
        await().atMost(PATIENCE).pollInterval(Duration.ofMillis(10)).until(condition::getAsBoolean);
    }
}
