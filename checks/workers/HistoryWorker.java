// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.OnQueue;
import io.keptlog.client.tasks.Schedule;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskType;
import io.keptlog.client.tasks.TaskWorker;
import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The Java worker of history.py, which describes its tasks. */
public final class HistoryWorker {
    private static final int WORKER = number("WORKER");
    private static final int POLL_MILLIS = 50;
    private static final AtomicInteger RUNS = new AtomicInteger();

    @OnQueue("jobs")
    sealed interface Input extends Task<String> {
        String label();

        String action();

        String gate();

        double seconds();
    }

    @OnQueue("single")
    @JsonTypeName("once")
    record Once(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("mail")
    record Mail(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("call")
    record Call(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("timed")
    record Timed(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("report")
    record Report(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("sync")
    record Sync(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("tick")
    record Tick(String label, String action, String gate, double seconds) implements Input {}

    @JsonTypeName("tock")
    record Tock(String label, String action, String gate, double seconds) implements Input {}

    private HistoryWorker() {}

    public static void main(String[] args) throws IOException {
        KeptlogClient client = KeptlogClient.builder()
                .urls(System.getenv("KEPTLOG_CLIENT_URL"))
                .token(System.getenv("KEPTLOG_CLIENT_TOKEN"))
                .build();
        Runtime.getRuntime().addShutdownHook(new Thread(client::close));
        // An interrupt would close a channel, but not this stream.
        var ledger = new FileOutputStream(System.getenv("LEDGER"), true);
        TaskWorker.Builder worker = client.newJobs().stream(System.getenv("KEPTLOG_CLIENT_STREAM"))
                .build()
                .newWorker()
                .concurrency(number("CONCURRENCY"))
                .shutdownTimeout(Duration.ofSeconds(number("SHUTDOWN_TIMEOUT")));
        Map<String, JsonNode> settings = new HashMap<>();
        JsonMapper.shared()
                .readTree(System.getenv("TASKS"))
                .forEach(task -> settings.put(task.path("name").asString(), task));
        for (Class<?> type : Input.class.getPermittedSubclasses()) {
            add(worker, type.asSubclass(Input.class), settings.get(TaskType.of(type).name()), ledger);
        }
        Schedule everySecond = Schedule.every(Duration.ofSeconds(1));
        worker.schedule("tock-" + number("RELEASE"), everySecond, new Tock("tock", "work", "", 0));
        for (int release = 1; release <= number("RELEASE"); release++) {
            worker.schedule("tick-" + release, everySecond, new Tick("tick-" + release, "work", "", 0));
        }
        worker.start().termination().join();
    }

    private static <T extends Input> void add(
            TaskWorker.Builder worker, Class<T> type, JsonNode settings, OutputStream ledger) {
        worker.task(type, (task, job) -> handle(ledger, task, job), options -> {
            options.maxDeliveries(settings.path("tries").asInt())
                    .timeLimit(Duration.ofMillis(Math.round(1_000 * settings.path("limit").asDouble(3_600))))
                    .afterFailures(settings.has("after_failures"));
            if (settings.has("hook")) {
                options.onDead((task, job) -> onDead(ledger, task, job));
            }
        });
    }

    private static int number(String variable) {
        return Integer.parseInt(System.getenv(variable));
    }

    private static void write(OutputStream ledger, String what, Map<String, Object> members) throws IOException {
        Map<String, Object> entry = new HashMap<>(members);
        entry.put("at", System.currentTimeMillis() / 1_000.0);
        entry.put("what", what);
        ledger.write((JsonMapper.shared().writeValueAsString(entry) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    private static void onDead(OutputStream ledger, Input input, RunningJob job) throws IOException {
        String run = WORKER + "." + RUNS.incrementAndGet();
        write(ledger, "hook-begins", Map.of("job", input.label(), "run", run, "worker", WORKER));
        String how = await(job, "work", new File(input.gate()), input.action().equals("reject") ? 3_600 : 0);
        write(ledger, "hook-ends", Map.of("run", run, "how", how));
    }

    private static String handle(OutputStream ledger, Input input, RunningJob job) throws IOException {
        String run = WORKER + "." + RUNS.incrementAndGet();
        String action = input.action();
        Map<String, Object> begins =
                new HashMap<>(Map.of("job", input.label(), "run", run, "worker", WORKER, "try", job.deliveryCount()));
        if (job.scheduledFor() != null) {
            long time = job.scheduledFor().toEpochSecond();
            begins.putAll(Map.of("id", job.id(), "schedule", input.label(), "time", time));
        }
        write(ledger, "begins", begins);
        var gate = new File(input.gate());
        double seconds = input.seconds();
        String how =
                switch (action) {
                    case "call" -> gate.exists() ? await(job, action, new File(""), seconds) : "failed";
                    case "snooze" -> gate.exists() ? "returned" : "snoozed";
                    case "reject" -> "rejected";
                    default -> await(job, action, gate, seconds);
                };
        write(ledger, "ends", Map.of("run", run, "how", how));
        switch (how) {
            case "failed" -> throw new IOException("The provider is down.");
            case "rejected" -> throw new RejectException("The handler rejects the job.");
            case "snoozed" -> throw new ReturnException("snoozed", Duration.ofMillis(300));
            default -> {}
        }
        if (action.equals("odd")) {
            job.setResultJson("{");
            return null;
        }
        return run;
    }

    private static String await(RunningJob job, String action, File gate, double seconds) throws IOException {
        long endNanos = System.nanoTime() + Math.round(seconds * 1e9);
        // An empty name would mean the current directory, and only a file is an open gate.
        while (!gate.isFile() && System.nanoTime() - endNanos < 0) {
            if (action.equals("save") && job.isStopping()) {
                return "snoozed";
            }
            try {
                pause(action.equals("deaf"));
            } catch (InterruptedException stop) {
                return "stopped";
            }
        }
        return "returned";
    }

    private static void pause(boolean isDeaf) throws IOException, InterruptedException {
        if (!isDeaf) {
            Thread.sleep(POLL_MILLIS);
            return;
        }
        try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                var socket = new Socket(silent.getInetAddress(), silent.getLocalPort())) {
            socket.setSoTimeout(POLL_MILLIS);
            socket.getInputStream().read();
        } catch (SocketTimeoutException over) {
            // No interrupt ends a wait in a socket, so the pause ends with this timeout.
        }
    }
}
