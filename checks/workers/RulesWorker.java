// SPDX-License-Identifier: Apache-2.0
import io.keptlog.client.Event;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.Worker;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The Java worker of scenarios.py, which describes its task. */
public final class RulesWorker {
    private static final String STREAM = System.getenv("KEPTLOG_CLIENT_STREAM");

    private RulesWorker() {}

    public static void main(String[] args) {
        KeptlogClient client = KeptlogClient.builder()
                .urls(System.getenv("KEPTLOG_CLIENT_URL"))
                .tokenFile(Path.of(System.getenv("KEPTLOG_CLIENT_TOKEN_FILE")))
                .build();
        Worker worker = client.newWorker(STREAM, "rules", "rules")
                .concurrency(4)
                .handlerTimeout(seconds("TIME_LIMIT"))
                .shutdownTimeout(seconds("SHUTDOWN_TIMEOUT"))
                .afterFailures(System.getenv("AFTER_FAILURES") != null)
                .start(event -> act(client, event));
        Runtime.getRuntime().addShutdownHook(new Thread(client::close));
        worker.termination().join();
    }

    private static Duration seconds(String variable) {
        return Duration.ofSeconds(Long.parseLong(System.getenv(variable)));
    }

    private static void act(KeptlogClient client, Event event) throws InterruptedException {
        JsonNode input = JsonMapper.shared().readTree(event.text());
        String name = input.path("name").asString();
        JsonNode value = input.path("value");
        System.out.println("@began " + name + " " + event.deliveryCount());
        switch (input.path("action").asString()) {
            case "throw" -> throw new IllegalStateException(value.asString());
            case "reject" -> throw new RejectException(value.asString());
            case "snooze" -> throw new ReturnException("snoozed", Duration.ofHours(1));
            case "no-json" -> {
                event.job().setProgressJson("{");
                if (value.asBoolean()) {
                    event.job().setResultJson("{");
                }
                return;
            }
            case "work", "linger" -> {
                event.job().setProgress(name);
                boolean lingers = input.path("action").asString().equals("linger");
                work(name, event.deliveryCount(), value.asInt(), lingers);
            }
            case "deaf" -> {
                while (!new File(value.asString()).exists()) {
                    // This pause neither takes an interrupt nor looks at it.
                    LockSupport.parkNanos(100_000_000);
                }
            }
            case "save" -> {
                while (!event.job().isStopping()) {
                    Thread.sleep(100);
                }
                throw new ReturnException("saved");
            }
            case "send" -> send(client, value);
            default -> {}
        }
        event.job().setResult(value);
    }

    private static void work(String name, int delivery, int seconds, boolean lingers) {
        for (int tick = 0; tick < (delivery == 1 ? 10 * seconds : 3); tick++) {
            System.out.println("@runs " + name + " " + delivery);
            try {
                Thread.sleep(100);
            } catch (InterruptedException stop) {
                System.out.println("@told " + name);
                if (!lingers) {
                    return;
                }
            }
        }
    }

    private static void send(KeptlogClient client, JsonNode queues) {
        try (Producer producer = client.newProducer().build()) {
            IntStream.range(0, queues.size())
                    .mapToObj(i -> producer.send(STREAM, queues.get(i).asString(), Message.json("{}")))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }
}
