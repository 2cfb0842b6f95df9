// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import io.keptlog.Seeds;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.chaos.OutsideJudge;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Workers and servers are killed while a group works: each job is acknowledged or a dead letter, none comes again after its acknowledgement or is under two
 * leases, and each key stays in order. {@code -Dclaims.jobs=100000 -Dclaims.kills=5} makes it long.
 */
@Tag("long")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class JobsUnderKillsIT {
    private static final int JOBS = Integer.getInteger("claims.jobs", 1_000);
    private static final int KILLS = Integer.getInteger("claims.kills", 1);
    private static final int KEYS = 1_000;
    private static final int FEW_JOBS = 1_000;

    @TempDir
    Path directory;

    private final List<ServerProcess> servers = new CopyOnWriteArrayList<>();
    private final List<Client> clients = new CopyOnWriteArrayList<>();
    private final List<JobWorkers> groups = new ArrayList<>();

    @AfterEach
    void stop() {
        try {
            groups.forEach(JobWorkers::close);
        } finally {
            servers.forEach(ServerProcess::close);
        }
    }

    @Test
    void onOneNodeForEachOrderAndDurability() throws IOException {
        IntFunction<ServerProcess> start = number -> ServerProcess.start(directory.resolve("data"));
        add(start.apply(0));
        clients.getFirst().createStream("work");
        group("key", "persisted", JOBS);
        group("key", "replicated", FEW_JOBS);
        for (String order : List.of("partition", "none")) {
            group(order, "persisted", FEW_JOBS);
            group(order, "replicated", FEW_JOBS);
        }
        workAndKill(start);
    }

    @Tag("release")
    @Test
    void inAClusterWhosePartitionsChangeTheirOwner() throws Exception {
        try (var cluster = new LocalCluster(directory.resolve("cluster"), 3)) {
            IntFunction<ServerProcess> start = number -> ServerProcess.start(
                    directory.resolve("broker-" + number),
                    "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                    "--keptlog.cluster.broker-name=broker-" + number,
                    "--keptlog.cluster.session-timeout=6s");
            add(start.apply(0));
            add(start.apply(1));
            clients.forEach(client -> LocalCluster.awaitSyncedBookies(client, 3));
            clients.getFirst().createStream("work");
            group("key", "persisted", JOBS);
            workAndKill(start);
            servers.forEach(ServerProcess::close);
        }
    }

    private void add(ServerProcess server) {
        servers.add(server);
        clients.add(loggedIn(server));
    }

    private static Client loggedIn(ServerProcess server) {
        return server.client().login(Client.USERNAME, Client.PASSWORD);
    }

    private void group(String order, String durability, int jobs) {
        Random random = Seeds.random(getClass());
        groups.add(new JobWorkers(
                () -> clients.get(random.nextInt(clients.size())),
                "work",
                order,
                durability,
                jobs,
                Math.min(KEYS, jobs / 10)));
    }

    private void workAndKill(IntFunction<ServerProcess> start) throws IOException {
        long seed = Seeds.of(getClass());
        System.out.println("JobsUnderKillsIT seed " + seed);
        // Brokers share the partitions, so one topic alone might not meet a kill.
        List<WaitingJobs> waiting = IntStream.range(0, 4)
                .mapToObj(i -> WaitingJobs.leave(clients.get(i % clients.size())))
                .toList();
        groups.forEach(group -> group.start(seed));
        for (int kill = 0; kill < KILLS; kill++) {
            int done = JOBS / 10 + kill * (JOBS / (KILLS + 1));
            Await.until(
                    done + " jobs are done",
                    Duration.ofMinutes(10),
                    () -> groups.getFirst().acknowledged() >= done);
            int victim = kill % servers.size();
            servers.get(victim).kill();
            servers.set(victim, start.apply(victim));
            clients.set(victim, loggedIn(servers.get(victim)));
        }
        for (JobWorkers group : groups) {
            Path history = directory.resolve("history.jsonl");
            group.finishAndCheck(history);
            OutsideJudge.accepts(history);
        }
        waiting.forEach(jobs -> jobs.finish(clients.getLast()));
    }
}
