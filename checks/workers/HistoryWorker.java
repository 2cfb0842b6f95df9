// SPDX-License-Identifier: Apache-2.0
import io.keptlog.client.Event;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.RunningJob;
import io.keptlog.client.Worker;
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
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The Java worker of history.py, which describes its tasks. It has neither hooks nor schedules. */
public final class HistoryWorker {
    private static final int WORKER = number("WORKER");
    private static final int POLL_MILLIS = 50;
    private static final AtomicInteger RUNS = new AtomicInteger();

    private HistoryWorker() {}

    public static void main(String[] args) throws IOException {
        KeptlogClient client = KeptlogClient.builder()
                .urls(System.getenv("KEPTLOG_CLIENT_URL"))
                .token(System.getenv("KEPTLOG_CLIENT_TOKEN"))
                .build();
        Runtime.getRuntime().addShutdownHook(new Thread(client::close));
        Map<String, Duration> limits = new HashMap<>();
        Set<String> afterFailures = new HashSet<>();
        for (JsonNode task : JsonMapper.shared().readTree(System.getenv("TASKS"))) {
            long millis = Math.round(1_000 * task.path("limit").asDouble(3_600));
            limits.put(task.path("queue").asString(), Duration.ofMillis(millis));
            if (task.has("after_failures")) {
                afterFailures.add(task.path("name").asString());
            }
        }
        // An interrupt would close a channel, but not this stream.
        var ledger = new FileOutputStream(System.getenv("LEDGER"), true);
        List<CompletableFuture<Void>> ends = new ArrayList<>();
        limits.forEach((queue, limit) -> {
            Worker worker = client.newWorker(System.getenv("KEPTLOG_CLIENT_STREAM"), queue, queue)
                    .concurrency(number("CONCURRENCY"))
                    .handlerTimeout(limit)
                    .shutdownTimeout(Duration.ofSeconds(number("SHUTDOWN_TIMEOUT")))
                    .afterFailures(last -> afterFailures.contains(last.task()))
                    .start(event -> handle(ledger, event));
            ends.add(worker.termination());
        });
        ends.forEach(CompletableFuture::join);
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

    private static void handle(OutputStream ledger, Event event) throws IOException {
        JsonNode input = JsonMapper.shared().readTree(event.text());
        String run = WORKER + "." + RUNS.incrementAndGet();
        String label = input.path("label").asString();
        String action = input.path("action").asString();
        write(ledger, "begins", Map.of("job", label, "run", run, "worker", WORKER, "try", event.deliveryCount()));
        var gate = new File(input.path("gate").asString());
        double seconds = input.path("seconds").asDouble();
        String how =
                switch (action) {
                    case "call" -> gate.exists() ? await(event.job(), action, new File(""), seconds) : "failed";
                    case "snooze" -> gate.exists() ? "returned" : "snoozed";
                    case "reject" -> "rejected";
                    default -> await(event.job(), action, gate, seconds);
                };
        write(ledger, "ends", Map.of("run", run, "how", how));
        switch (how) {
            case "failed" -> throw new IOException("The provider is down.");
            case "rejected" -> throw new RejectException("The handler rejects the job.");
            case "snoozed" -> throw new ReturnException("snoozed", Duration.ofMillis(300));
            default -> event.job().setResultJson(action.equals("odd") ? "{" : '"' + run + '"');
        }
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
