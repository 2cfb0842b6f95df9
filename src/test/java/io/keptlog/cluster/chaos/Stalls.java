// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.domain.Deadline;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.LoopDisk;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.awaitility.Awaitility;

/** The faults that lose nothing but can stop the work, for one server and for nodes alike. For one thread. */
final class Stalls {
    /** Longer than a write may take by default, and much shorter than the minute for which a worker bears a refusal. */
    static final Duration BRIEF = Duration.ofSeconds(6);

    private final ChaosPlan plan;
    private final ChaosCluster cluster;
    private final List<Part> servers;
    private final List<LoopDisk> disks;
    private final Jobs jobs;
    private final Random random;
    private final Consumer<Kind> beforeTheCure;
    private final Set<Kind> tried = EnumSet.noneOf(Kind.class);

    enum Kind {
        FROZEN_DISK,
        STARVED,
        SUSPENDED,
        BLOCKED_LOG,
        KILLED_WORKERS,
        /** The old one is deleted as soon as the new one is in the workers' file. */
        REPLACED_TOKEN,
        /** The new one comes only later. */
        DELETED_TOKEN,
        MISSING_PERMISSION,
        RENEWED_CERTIFICATE,
        /** One server restarts before the new one comes. */
        EXPIRED_CERTIFICATE,
        /** The servers restart with it, and the workers' file gets it only later. */
        NEW_AUTHORITY;

        boolean stopsThreads() {
            return compareTo(BLOCKED_LOG) <= 0;
        }

        boolean restartsServers() {
            return compareTo(EXPIRED_CERTIFICATE) >= 0;
        }
    }

    /** @param servers in the order of their disks and of the cluster's clients */
    Stalls(
            ChaosPlan plan,
            ChaosCluster cluster,
            List<Part> servers,
            List<LoopDisk> disks,
            Jobs jobs,
            Random random,
            Consumer<Kind> beforeTheCure) {
        this.plan = plan;
        this.cluster = cluster;
        this.servers = servers;
        this.disks = disks;
        this.jobs = jobs;
        this.random = random;
        this.beforeTheCure = beforeTheCure;
    }

    /** The watchdog waits for 30 s, and 10 s longer on each further node. */
    Duration beyondTheWatchdog() {
        return Duration.ofSeconds(30 + 10L * servers.size());
    }

    /**
     * Causes the fault, lifts it, and asks the judge.
     *
     * @param length of a fault that stops threads
     */
    void run(Kind kind, Duration length) {
        Workers workers = jobs.processes();
        Certificates certificates = cluster.certificates();
        switch (kind) {
            case FROZEN_DISK -> hold(kind, i -> HeldFault.frozen(disks.get(i)), length, this::requireProbes);
            case STARVED -> hold(kind, i -> HeldFault.starved(servers.get(i)), length, () -> {});
            case SUSPENDED -> hold(kind, i -> HeldFault.suspended(servers.get(i)), length, () -> {});
            case BLOCKED_LOG -> hold(kind, i -> HeldFault.blockedLog(servers.get(i)), length, this::requireService);
            case KILLED_WORKERS -> {
                int before = workers.ran(Workers.COMMAND).size();
                jobs.nextRound();
                Await.until(
                        "jobs are running",
                        plan.progressLimit(),
                        () -> workers.ran(Workers.COMMAND).size() > before);
                workers.parts().forEach(Part::kill);
                beforeTheCure.accept(kind);
                workers.parts().forEach(Part::start);
                Workers.NAMES.forEach(cluster::awaitReady);
            }
            case REPLACED_TOKEN -> {
                String old = workers.tokenName();
                workers.createToken();
                workers.deleteToken(old);
            }
            case DELETED_TOKEN -> {
                workers.deleteToken(workers.tokenName());
                sendJobsFor(BRIEF);
                workers.createToken();
            }
            case MISSING_PERMISSION -> {
                workers.permit(false);
                sendJobsFor(BRIEF);
                workers.permit(true);
            }
            case RENEWED_CERTIFICATE -> renew(Certificates.VALIDITY);
            case EXPIRED_CERTIFICATE -> expireCertificate();
            case NEW_AUTHORITY -> {
                servers.forEach(Part::kill);
                certificates.changeAuthority();
                servers.forEach(Part::start);
                servers.forEach(server -> cluster.awaitReady(server.name()));
                sendJobsFor(BRIEF);
                certificates.publishAuthority();
            }
        }
        jobs.judge().requireProgress("after " + kind, List.of());
    }

    /** Hits all servers the first time, and later some of them. */
    private void hold(Kind kind, IntFunction<HeldFault> fault, Duration length, Runnable beforeItsEnd) {
        int count = tried.add(kind) ? servers.size() : 1 + random.nextInt(servers.size());
        var held = new ArrayList<HeldFault>();
        try {
            random.ints(0, servers.size()).distinct().limit(count).forEach(i -> {
                held.add(fault.apply(i));
                System.out.println(
                        "  " + kind + " holds " + servers.get(i).name() + " for " + length.toSeconds() + " s");
            });
            sendJobsFor(length);
            beforeItsEnd.run();
            beforeTheCure.accept(kind);
        } finally {
            held.forEach(HeldFault::close);
        }
    }

    private void sendJobsFor(Duration length) {
        jobs.nextRound();
        Await.pause(length.toMillis());
    }

    private void requireProbes() {
        for (Client server : cluster.clients()) {
            for (String path : List.of("/ping", "/actuator/health/liveness")) {
                requireAnswer(path + " on a frozen disk", () -> server.as(null).get(path));
            }
        }
    }

    /** A login writes to the audit log. */
    private void requireService() {
        for (Client server : cluster.clients()) {
            requireAnswer(
                    "a login with a blocked log",
                    () -> server.as(null)
                            .post(
                                    "/users/login",
                                    "{'username': '%s', 'password': '%s'}",
                                    Client.USERNAME,
                                    Client.PASSWORD));
        }
        jobs.judge().requireProgress("during " + Kind.BLOCKED_LOG, List.of());
    }

    private void requireAnswer(String what, Supplier<Reply> request) {
        Awaitility.await(what)
                .pollInSameThread()
                .atMost(plan.progressLimit())
                .untilAsserted(() -> request.get().expect(200));
    }

    private void renew(Duration validFor) {
        cluster.certificates().renew(validFor);
        for (String url : cluster.urls()) {
            Awaitility.await("the new certificate at " + url)
                    .pollInSameThread()
                    .pollInterval(Duration.ofMillis(500))
                    .atMost(plan.progressLimit())
                    .until(() -> cluster.certificates().isPresentedAt(url));
        }
    }

    /** Open connections outlive a certificate, so only the restart makes the expiry felt. */
    private void expireCertificate() {
        Duration validFor = Duration.ofSeconds(20);
        var expiry = Deadline.in(validFor);
        renew(validFor);
        Await.until("the certificate has expired", Nodes.PATIENCE, expiry::passed);
        Part server = servers.get(random.nextInt(servers.size()));
        server.kill();
        server.start();
        Await.until(
                "a start with the expired certificate",
                Nodes.PATIENCE,
                () -> server.says("Ready: ") || server.says("fails the TLS handshake"));
        sendJobsFor(validFor);
        beforeTheCure.accept(Kind.EXPIRED_CERTIFICATE);
        cluster.certificates().renew(Certificates.VALIDITY);
    }
}
