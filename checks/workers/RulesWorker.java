// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.OnQueue;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskWorker;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/** The Java worker of scenarios.py, which describes its task. */
public final class RulesWorker {
    private static final String STREAM = System.getenv("KEPTLOG_CLIENT_STREAM");
    private static final String HOOK = System.getenv("HOOK");

    @OnQueue("rules")
    @JsonTypeName("act")
    record Act(String name, String action, JsonNode value, Boolean newer) implements Task<Object> {
        Act {
            if (newer != null) {
                throw new IllegalArgumentException("The member newer is unknown.");
            }
        }
    }

    private RulesWorker() {}

    public static void main(String[] args) {
        KeptlogClient client = KeptlogClient.builder()
                .urls(System.getenv("KEPTLOG_CLIENT_URL"))
                .tokenFile(Path.of(System.getenv("KEPTLOG_CLIENT_TOKEN_FILE")))
                .build();
        Jobs jobs = client.newJobs().stream(STREAM).build();
        TaskWorker worker = jobs.newWorker()
                .concurrency(4)
                .shutdownTimeout(seconds("SHUTDOWN_TIMEOUT"))
                .task(Act.class, (task, job) -> act(client, jobs, task, job), options -> {
                    options.timeLimit(seconds("TIME_LIMIT")).afterFailures(System.getenv("AFTER_FAILURES") != null);
                    if (HOOK != null) {
                        options.onDead(RulesWorker::onDead);
                    }
                })
                .start();
        Runtime.getRuntime().addShutdownHook(new Thread(client::close));
        worker.termination().join();
    }

    private static void onDead(Act task, RunningJob job) throws InterruptedException {
        System.out.println("@hook " + task.name());
        if (HOOK.equals("waits")) {
            new CountDownLatch(1).await();
        }
    }

    private static Duration seconds(String variable) {
        return Duration.ofSeconds(Long.parseLong(System.getenv(variable)));
    }

    private static Object act(KeptlogClient client, Jobs jobs, Act task, RunningJob job) throws InterruptedException {
        String name = task.name();
        JsonNode value = task.value();
        System.out.println("@began " + name + " " + job.deliveryCount());
        switch (task.action()) {
            case "throw" -> throw new IllegalStateException(value.asString());
            case "reject" -> throw new RejectException(value.asString());
            case "snooze" -> throw new ReturnException("snoozed", Duration.ofHours(1));
            case "no-json" -> {
                job.setProgressJson("{");
                if (value.asBoolean()) {
                    job.setResultJson("{");
                }
                return null;
            }
            case "work", "linger" -> {
                job.setProgress(name);
                boolean lingers = task.action().equals("linger");
                work(name, job.deliveryCount(), value.asInt(), lingers);
            }
            case "deaf" -> {
                while (!new File(value.asString()).exists()) {
                    // This pause neither takes an interrupt nor looks at it.
                    LockSupport.parkNanos(100_000_000);
                }
            }
            case "save" -> {
                while (!job.isStopping()) {
                    Thread.sleep(100);
                }
                throw new ReturnException("saved");
            }
            case "send" -> send(client, value);
            case "await" -> {
                return jobs.job(Act.class, UUID.fromString(value.asString())).result(Duration.ofHours(1));
            }
            default -> {}
        }
        return value;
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
