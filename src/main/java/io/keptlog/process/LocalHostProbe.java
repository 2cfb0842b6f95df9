// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import com.sun.management.OperatingSystemMXBean;
import io.keptlog.service.Micros;
import io.keptlog.service.status.StatsService.HostProbe;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.storage.file.DiskCalls;
import java.io.IOException;
import java.io.Reader;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Properties;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads from the JVM and, on Linux, from /proc. A value that the system does not provide is 0 or "unknown". */
public final class LocalHostProbe implements HostProbe {
    private static final Logger LOG = LoggerFactory.getLogger(LocalHostProbe.class);
    private static final long KIB = 1024;
    private static final double PERCENT = 100;

    private final Path dataDir;
    private final InstantSource clock;
    private final OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    private final long startMicros = ManagementFactory.getRuntimeMXBean().getStartTime() * 1000;
    private final String hostname = hostname();
    private final String osVersion = values("/etc/os-release")
            .getProperty("PRETTY_NAME", System.getProperty("os.version", "unknown"))
            .replace("\"", "");

    LocalHostProbe(KeptlogProperties properties, InstantSource clock) {
        this.dataDir = properties.dataDir();
        this.clock = clock;
    }

    @Override
    public Host snapshot() {
        long free = 0;
        long total = 0;
        try {
            FileStore store = DiskCalls.read(() -> Files.getFileStore(dataDir));
            free = DiskCalls.read(store::getUsableSpace);
            total = DiskCalls.read(store::getTotalSpace);
        } catch (IOException e) {
            LOG.debug("Could not read the disk space", e);
        }
        Runtime runtime = Runtime.getRuntime();
        long resident = number("/proc/self/status", "VmRSS") * KIB;
        long available = number("/proc/meminfo", "MemAvailable") * KIB;
        Instant now = clock.instant();
        return new Host(
                ProcessHandle.current().pid(),
                percent(system.getProcessCpuLoad() * runtime.availableProcessors()),
                percent(system.getCpuLoad()),
                resident > 0 ? resident : runtime.totalMemory() - runtime.freeMemory(),
                system.getTotalMemorySize(),
                available > 0 ? available : system.getFreeMemorySize(),
                startMicros,
                Math.max(0, Micros.of(now) - startMicros),
                number("/proc/self/io", "read_bytes"),
                number("/proc/self/io", "write_bytes"),
                hostname,
                System.getProperty("os.name", "unknown"),
                osVersion,
                System.getProperty("os.version", "unknown"),
                ManagementFactory.getThreadMXBean().getThreadCount(),
                free,
                total);
    }

    /** The JVM reports an unknown load as a negative number. */
    private static double percent(double load) {
        return Double.isNaN(load) ? 0 : Math.round(Math.max(0, load) * PERCENT * PERCENT) / PERCENT;
    }

    /** The number in a line such as {@code VmRSS: 1234 kB}, or 0. */
    private static long number(String file, String key) {
        return Long.parseLong(values(file).getProperty(key, "0").split(" ", 2)[0]);
    }

    /** These files have the syntax of Java properties. */
    private static Properties values(String file) {
        var values = new Properties();
        try (Reader in = Files.newBufferedReader(Path.of(file))) {
            values.load(in);
        } catch (IOException | IllegalArgumentException e) {
            LOG.debug("Could not read {}", file, e);
        }
        return values;
    }

    private static String hostname() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            LOG.debug("Could not find out the host name", e);
            return "unknown";
        }
    }
}
