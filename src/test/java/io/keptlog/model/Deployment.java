// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Server;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * A queue of its own, and workers with different versions of code that come and go. After each step, it checks what is
 * promised about declarations. All schedules have one interval, and those whose names begin with the same letter call
 * the same task, so they are one schedule under two names.
 */
final class Deployment {
    static final String QUEUE = "deployed";
    static final long EVERY_MILLIS = 20_000;

    private static final Duration REPEAT = Duration.ofSeconds(15);
    private static final long LIVE_MILLIS = 90_000;
    /** The promised 90 s, and time for the repeats that notice it. */
    private static final long SURELY_MILLIS = 125_000;

    private static final List<Code> VERSIONS = List.of(
            new Code(Map.of(), Set.of()),
            new Code(Map.of("max_in_flight", "3"), Set.of("a1")),
            new Code(Map.of("max_in_flight", "3", "on_dead_letter", "skip"), Set.of("a2")),
            new Code(Map.of("on_dead_letter", "skip"), Set.of("a1", "b1")),
            new Code(Map.of(), Set.of("b2")));
    private static final Map<String, String> DEFAULTS = Map.of("max_in_flight", "0", "on_dead_letter", "block");

    final String topic;
    final String group;
    private final Model model;
    private final List<Worker> live = new ArrayList<>();
    /** When a worker last declared each option and schedule. */
    private final Map<String, Long> declaredAt = new HashMap<>();
    /** The options and tasks that were in effect at the last check. */
    private final List<String> inEffect = new ArrayList<>();

    private long oldWorkerAt = Long.MIN_VALUE / 2;
    /** Since when the server has run and has had workers that declare. A short break may or may not count. */
    private long settledSince;
    /** Since when it has had them without any break. */
    private long unbrokenSince;

    private long lastDeclaration;
    private int started;

    record Code(Map<String, String> options, Set<String> schedules) {
        Stream<String> names() {
            return Stream.concat(options.keySet().stream(), schedules.stream());
        }
    }

    /** @param isOld whether it is a worker of 0.9.0, which sets its schedules one by one, and only at its start */
    record Worker(String agent, Code code, boolean isOld) {}

    Deployment(Model model) {
        this.model = model;
        topic = model.stream + "/topics/" + QUEUE;
        group = topic + "/consumer-groups/" + QUEUE;
        model.api.http("POST", model.stream + "/queues", Map.of("name", QUEUE)).insist();
    }

    static void act(Model model, Dice dice) {
        model.calm();
        var deployment = new Deployment(model);
        for (int step = 0; step < 8; step++) {
            Code code = VERSIONS.get(dice.below(VERSIONS.size()));
            switch (deployment.live.isEmpty() ? 0 : dice.below(9)) {
                case 0, 1, 2 -> deployment.start(code);
                case 3, 4, 5 -> deployment.stop(deployment.live.getFirst());
                case 6 -> deployment.restartServer();
                case 7 -> deployment.startOld(new Code(Map.of(), Set.of()));
                default -> deployment.run(Duration.ofSeconds(60));
            }
            deployment.run(REPEAT.multipliedBy(dice.below(4)));
        }
        deployment.end();
    }

    static Map<String, Object> settings(String name) {
        return new TreeMap<>(Map.of("every", "20s", "task", taskOf(name), "payload", "{}"));
    }

    private static String taskOf(String schedule) {
        return schedule.substring(0, 1);
    }

    Worker start(Code code) {
        var worker = new Worker("keptlog-test/2 (" + started++ + ")", code, false);
        if (live.stream().allMatch(Worker::isOld)) {
            unbrokenSince = model.now();
            settledSince = model.now() - lastDeclaration > LIVE_MILLIS ? model.now() : settledSince;
        }
        live.add(worker);
        declare(worker, "start");
        claim(worker);
        check();
        return worker;
    }

    /** Does what a library of 0.9.0 does with the schedules. */
    Worker startOld(Code code) {
        var worker = new Worker("keptlog-test/1 (" + started++ + ")", code, true);
        live.add(worker);
        for (String name : code.schedules) {
            Map<String, Object> body = settings(name);
            body.put("declared_by", "code");
            model.api.http("PUT", topic + "/schedules/" + name, body).insist();
            declaredAt.put(name, model.now());
        }
        for (String other : running()) {
            if (!code.schedules.contains(other) && code.schedules.stream().anyMatch(own -> isTwin(own, other))) {
                model.api
                        .http("POST", topic + "/schedules/" + other + "/pause", Map.of("dropped_by", "code"))
                        .insist();
            }
        }
        claim(worker);
        check();
        return worker;
    }

    private static boolean isTwin(String one, String other) {
        return taskOf(one).equals(taskOf(other));
    }

    void stop(Worker worker) {
        live.remove(worker);
    }

    void restartServer() {
        model.node().end(Server.Ending.STOP);
        model.node().start();
        settledSince = model.now();
        unbrokenSince = model.now();
    }

    /** Lets time pass, while the live workers claim and repeat their declarations. */
    void run(Duration time) {
        for (long i = 0; i < time.dividedBy(REPEAT); i++) {
            model.idle(REPEAT);
            live.forEach(this::claim);
            live.stream().filter(worker -> !worker.isOld).forEach(worker -> declare(worker, "repeat"));
            check();
        }
    }

    private void claim(Worker worker) {
        model.api
                .http("POST", group + "/claims?wait_only=true", "", "User-Agent", worker.agent)
                .insist();
        oldWorkerAt = worker.isOld ? model.now() : oldWorkerAt;
    }

    private void declare(Worker worker, String mode) {
        var schedules = new TreeMap<String, Object>();
        worker.code.schedules.forEach(name -> schedules.put(name, settings(name)));
        var body = new TreeMap<String, Object>(
                Map.of("mode", mode, "options", new TreeMap<>(worker.code.options), "schedules", schedules));
        body.put("tasks", Map.of());
        // The server counts from some moment during the request.
        worker.code.names().forEach(name -> declaredAt.put(name, model.now()));
        lastDeclaration = model.now();
        Reply reply = model.api
                .http("POST", group + "/declare", body, "User-Agent", worker.agent)
                .insist();
        Rule.DECLARED_RUNS.require(
                reply.text("/options/max_deliveries").equals("10")
                        && reply.text("/options/backoff").equals("1s"),
                "the queue of a task worker lacks the libraries' defaults: %s",
                reply);
        worker.code.options.forEach((key, value) -> Rule.DECLARED_RUNS.require(
                reply.text("/options/" + key).equals(value), "%s is not as a live worker declares it", key));
        List<String> running = running();
        for (String name : worker.code.schedules) {
            Rule.DECLARED_RUNS.require(
                    running.stream().anyMatch(other -> isTwin(name, other)),
                    "a live worker declares %s, but only these run: %s",
                    name,
                    running);
        }
    }

    List<String> running() {
        return model.api
                .get(topic + "/schedules")
                .valueStream()
                .filter(schedule -> !schedule.path("paused").asBoolean())
                .map(schedule -> schedule.path("name").asString())
                .toList();
    }

    String option(String key) {
        return model.api.get(group).at("/options/" + key + "/value").asString();
    }

    private void check() {
        List<String> running = running();
        List<String> tasks = running.stream().map(Deployment::taskOf).toList();
        Rule.EACH_TIME_ONCE.require(Set.copyOf(tasks).size() == tasks.size(), "two names run: %s", running);
        JsonNode options = model.api.get(group).path("options");
        List<String> set = DEFAULTS.keySet().stream()
                .sorted()
                .filter(key -> !options.at("/" + key + "/value").asString().equals(DEFAULTS.get(key)))
                .toList();
        List<String> now = Stream.concat(set.stream(), running.stream()).toList();
        for (String name : inEffect) {
            boolean stays = now.contains(name) || (!DEFAULTS.containsKey(name) && tasks.contains(taskOf(name)));
            Rule.DECLARED_RUNS.require(
                    stays || abandonedFor(name, settledSince) >= LIVE_MILLIS, "%s was dropped too early", name);
        }
        boolean hasWorkers = live.stream().anyMatch(worker -> !worker.isOld);
        for (String name : now) {
            Rule.REMOVED_STOPS.require(
                    !hasWorkers || !declaredAt.containsKey(name) || abandonedFor(name, unbrokenSince) < SURELY_MILLIS,
                    "no live worker declares %s, but it is still in effect",
                    name);
        }
        inEffect.clear();
        inEffect.addAll(now);
    }

    /** Returns for how long the queue has had workers of which none declares the name, and none is old. */
    private long abandonedFor(String name, long workersSince) {
        return model.now() - Math.max(Math.max(workersSince, oldWorkerAt), declaredAt.getOrDefault(name, 0L));
    }

    /** Returns the times for which schedules have made jobs of this task, in the order of the jobs. */
    List<Long> times(String task) {
        return model.api
                .get(topic + "/events?limit=1000")
                .path("events")
                .valueStream()
                .map(event -> event.path("headers"))
                .filter(headers -> headers.path("keptlog-task").asString("").equals(task))
                .map(headers -> OffsetDateTime.parse(
                                headers.path("keptlog-scheduled-for").asString())
                        .toInstant()
                        .toEpochMilli())
                .toList();
    }

    /** The last check. The queue then goes, so that the disk can come to rest. */
    void end() {
        for (String task : List.of("a", "b")) {
            List<Long> times = times(task);
            Rule.EACH_TIME_ONCE.require(Set.copyOf(times).size() == times.size(), "a time has run twice: %s", times);
        }
        model.api.http("DELETE", model.stream + "/queues/" + QUEUE, "").insist();
    }
}
