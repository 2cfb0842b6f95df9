// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.HostPort;
import io.keptlog.domain.KeptlogException;
import io.keptlog.process.CrashReports;
import io.keptlog.service.status.DiskProbeCache;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.ServerAddress;
import io.keptlog.storage.Replication;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.env.Environment;

/** Logs at the end of a start what an operator needs first: the address, where the data is, what an acknowledgement means, how to log in. */
public final class ReadyNote implements ApplicationListener<ApplicationReadyEvent> {
    private static final Logger LOG = LoggerFactory.getLogger("io.keptlog.Keptlog");

    private final KeptlogProperties properties;
    private final DiskProbeCache disk;
    private final RecoveryService recovery;

    ReadyNote(KeptlogProperties properties, DiskProbeCache disk, RecoveryService recovery) {
        this.properties = properties;
        this.disk = disk;
        this.recovery = recovery;
    }

    @Override
    public void onApplicationEvent(ApplicationReadyEvent event) {
        Environment environment = event.getApplicationContext().getEnvironment();
        boolean encrypted = ServerAddress.isEncrypted(environment);
        String address = environment.getProperty("server.address", "127.0.0.1");
        LOG.info(
                "Ready: {}://{} (console; API documentation at /swagger-ui.html)",
                encrypted ? "https" : "http",
                new HostPort(
                        switch (address) {
                            case "0.0.0.0" -> "127.0.0.1";
                            case "::", "[::]" -> "::1";
                            default -> address;
                        },
                        environment.getProperty(
                                "local.server.port",
                                Integer.class,
                                environment.getProperty("server.port", Integer.class, 3000))));
        logStore(
                event.getApplicationContext().getBeanProvider(Replication.class).getIfAvailable());
        if (event.getApplicationContext().getBeanProvider(DevelopmentMode.class).getIfAvailable() == null) {
            LOG.info(
                    "Log in with an existing user. Lost the password? Stop the server and run: keptlog reset-password NAME");
        }
        CrashReports.mention();
        logOpenReports();
        if (!encrypted && !isLoopback(address)) {
            LOG.warn(
                    "Listening on {} without TLS: anyone on the network path can read passwords, tokens and messages."
                            + " See TLS in docs/operating.md.",
                    address);
        }
    }

    /** A broker reads them from ZooKeeper, and an exception here would end it. */
    private void logOpenReports() {
        try {
            int open = recovery.openReports().size();
            if (open > 0) {
                LOG.warn("Some recovery reports need your attention: open={}. See GET /recovery.", open);
            }
        } catch (KeptlogException e) {
            LOG.warn("Recovery reports could not be checked; see GET /recovery. {}", e.reason());
        }
    }

    /** @param replication null on a single node */
    private void logStore(@Nullable Replication replication) {
        KeptlogProperties.Cluster cluster = properties.cluster();
        if (replication != null) {
            LOG.info(
                    "Data: BookKeeper cluster, {}",
                    cluster.nodes() == null
                            ? "metadata=" + cluster.metadataUri()
                            : "nodes=" + String.join(",", cluster.nodes()));
            LOG.info(
                    "Durability: acknowledged messages are synced on the ack quorum of bookies (default: {} of {}) and"
                            + " survive the loss of all but one of them",
                    replication.defaultPolicy().ackQuorum(),
                    replication.defaultPolicy().writeQuorum());
            return;
        }
        LOG.info(
                "Data: {}{}",
                properties.dataDir().toAbsolutePath().normalize(),
                disk.last().map(ReadyNote::diskCheck).orElse(" (disk check still running)"));
        LOG.info(
                "Durability: acknowledged messages survive a crash of this process; a power failure can take about the last"
                        + " {} ms in replicated topics, and nothing in persisted topics",
                properties.flushAge().toMillis());
    }

    private static String diskCheck(DiskProbeResult probe) {
        String warnings = probe.doubts().stream()
                .map(warning -> warning.code().wireName())
                .collect(Collectors.joining(","));
        return " (disk check: " + probe.verdict().name().toLowerCase(Locale.ROOT)
                + (warnings.isEmpty() ? ")" : ", warnings=" + warnings + ")");
    }

    private static boolean isLoopback(String address) {
        try {
            return InetAddress.getByName(address).isLoopbackAddress();
        } catch (UnknownHostException e) {
            LOG.debug("Could not resolve server.address={}", address, e);
            return false;
        }
    }
}
