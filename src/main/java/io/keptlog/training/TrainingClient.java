// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Sends the plain HTTP requests of a {@link TrainingRun}. Thread-safe. */
final class TrainingClient {
    private static final Duration WAIT_MAX = Duration.ofMinutes(1);
    private static final Duration RETRY_AFTER = Duration.ofMillis(100);
    private static final int THREADS = 12;
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private TrainingClient() {}

    interface Step {
        void run(String url, int round) throws IOException, InterruptedException;
    }

    /** Repeats a step on several threads, which go from server to server. Each runs it at least once. */
    static void repeat(Duration length, List<String> urls, Step step) throws ExecutionException, InterruptedException {
        long end = System.nanoTime() + length.toNanos();
        var clients = new ArrayList<Future<?>>();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < THREADS; i++) {
                int first = i;
                clients.add(threads.submit(() -> {
                    for (int round = first; round == first || System.nanoTime() - end < 0; round++) {
                        step.run(urls.get(round % urls.size()), round);
                    }
                    return null;
                }));
            }
        }
        for (Future<?> client : clients) {
            client.get();
        }
    }

    static JsonNode post(String url, String authorization, Map<String, ?> body)
            throws IOException, InterruptedException {
        return JsonMapper.shared()
                .readTree(send("POST", url, authorization, JsonMapper.shared().writeValueAsString(body)));
    }

    static String send(String method, String url, String authorization, String json)
            throws IOException, InterruptedException {
        return send(method, url, Map.of("Authorization", authorization, "Content-Type", "application/json"), json);
    }

    /** Repeats the request while the machine is too busy or a partition moves. */
    static String send(String method, String url, Map<String, String> headers, String body)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url))
                .timeout(WAIT_MAX)
                .method(method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
        headers.forEach(request::header);
        long end = System.nanoTime() + WAIT_MAX.toNanos();
        while (true) {
            HttpResponse<String> answer = HTTP.send(request.build(), BodyHandlers.ofString());
            if (answer.statusCode() < 400) {
                return answer.body();
            }
            if (answer.statusCode() < 500 || System.nanoTime() - end > 0) {
                throw new IOException(method + " " + url + ": " + answer.statusCode() + " " + answer.body());
            }
            Thread.sleep(RETRY_AFTER);
        }
    }
}
