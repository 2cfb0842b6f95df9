// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.DSYNC;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.core.retry.RetryPolicy;
import org.springframework.core.retry.RetryTemplate;
import org.springframework.http.MediaType;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.HttpClientErrorException.TooManyRequests;
import org.springframework.web.client.HttpServerErrorException;
import org.springframework.web.client.ResourceAccessException;
import org.springframework.web.client.RestClient;
import org.springframework.web.client.RestClientException;

/**
 * An order service with Spring's RestClient. See README.md in the directory examples.
 *
 * <p>It keeps its own data in the current directory: java-orders.txt has an order on each line, and java-shipped/ a file for each order shipped.
 */
public class Orders {
    record Polled(List<Message> messages) {}

    record Message(Header header, byte[] payload) {}

    record Header(long offset) {}

    private static final Path ORDERS = Path.of("java-orders.txt");
    private static final Path SHIPPED = Path.of("java-shipped");
    private static final Path PRODUCER = Path.of("java-producer-id");
    private static final Path SENT = Path.of("java-sent");

    private final RestClient topic = RestClient.builder()
            .baseUrl(System.getenv().getOrDefault("KEPTLOG_CLIENT_URL", "http://127.0.0.1:3000")
                    + "/streams/shop/topics/orders")
            .defaultHeaders(headers -> headers.setBasicAuth(
                    System.getenv().getOrDefault("KEPTLOG_ROOT_USERNAME", ""),
                    System.getenv().getOrDefault("KEPTLOG_ROOT_PASSWORD", "")))
            .build();

    /** Repeats a request until the server has answered it, for up to a minute. */
    private final RetryTemplate retry = new RetryTemplate(RetryPolicy.builder()
            .includes(ResourceAccessException.class, HttpServerErrorException.class, TooManyRequests.class)
            .delay(Duration.ofSeconds(1))
            .maxRetries(60)
            .build());

    public static void main(String[] args) throws IOException {
        try {
            if (args.length == 2 && args[0].equals("order")) {
                new Orders().order(args[1]);
            } else if (args.length == 1 && args[0].equals("ship")) {
                new Orders().ship();
            } else {
                System.err.println("Usage: Orders order TEXT | ship");
                System.exit(2);
            }
        } catch (RestClientException e) {
            System.err.println(e.getMessage());
            System.exit(1);
        }
    }

    /**
     * Writes the order down, then sends every line that has no answer yet. The number of a line is its sequence: the server recognises what it
     * has.
     */
    void order(String text) throws IOException {
        if (Files.notExists(PRODUCER)) {
            replace(SENT, "0 0");
            replace(PRODUCER, Long.toString(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE)));
        }
        // If a power failure took the line, the next order would get its number.
        Files.writeString(ORDERS, text + "\n", CREATE, APPEND, DSYNC);
        List<String> orders = Files.readAllLines(ORDERS);
        String[] state = Files.readString(SENT).split(" ");
        int epoch = state.length > 1 ? Integer.parseInt(state[1]) : 0;
        String producer = Files.readString(PRODUCER);
        boolean refused = false;
        for (int sequence = Integer.parseInt(state[0]); sequence < orders.size(); sequence++) {
            try {
                send(orders.get(sequence), producer, epoch, sequence);
                refused = false;
            } catch (HttpClientErrorException e) {
                if (!List.of(400, 413).contains(e.getStatusCode().value())) {
                    throw e;
                }
                System.err.println("refused: " + orders.get(sequence) + ": " + e.getResponseBodyAsString());
                refused = true;
                // The sequence now has a gap, which the server only allows in a new epoch.
                epoch++;
            }
            replace(SENT, (sequence + 1) + " " + epoch);
        }
        if (refused) {
            System.exit(1);
        }
        System.out.println("accepted: " + text);
    }

    private void send(String text, String producer, int epoch, int sequence) {
        retry.invoke(() -> topic.post()
                .uri("/messages")
                .contentType(MediaType.APPLICATION_OCTET_STREAM)
                .header("Keptlog-Partition", "0")
                .header("Keptlog-Producer-Id", producer)
                .header("Keptlog-Producer-Epoch", Integer.toString(epoch))
                .header("Keptlog-Producer-Sequence", Integer.toString(sequence))
                .body(text.getBytes(UTF_8))
                .retrieve()
                .toBodilessEntity());
    }

    /** Writes a file that has its content completely or does not exist, even if this process is killed. */
    private static void replace(Path file, String content) throws IOException {
        Files.move(Files.writeString(Path.of("java-new"), content), file, REPLACE_EXISTING);
    }

    /** Ships orders, then stores the last offset. After a crash in between, they come again: their files are already there. */
    void ship() throws IOException {
        Files.createDirectories(SHIPPED);
        while (true) {
            List<Message> messages = retry.invoke(() -> topic.get()
                            .uri("/messages?consumer_id=shipping-spring&partition_id=0&kind=next&count=100")
                            .retrieve()
                            .body(Polled.class))
                    .messages();
            if (messages.isEmpty()) {
                return;
            }
            for (Message message : messages) {
                Path order = SHIPPED.resolve(Long.toString(message.header().offset()));
                if (Files.notExists(order)) {
                    String text = new String(message.payload(), UTF_8);
                    replace(order, text);
                    System.out.println("shipped: " + text);
                }
            }
            long offset = messages.get(messages.size() - 1).header().offset();
            retry.invoke(() -> topic.put()
                    .uri("/consumer-offsets")
                    .contentType(MediaType.APPLICATION_JSON)
                    .body(Map.of("consumer_id", "shipping-spring", "partition_id", 0, "offset", offset))
                    .retrieve()
                    .toBodilessEntity());
        }
    }
}
