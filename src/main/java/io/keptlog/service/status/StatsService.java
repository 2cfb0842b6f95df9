// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Statistics about the server: the size of its data, and its host and process. */
public final class StatsService {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClientRegistry clients;
    private final HostProbe host;

    public StatsService(Catalog catalog, OpenLogs openLogs, ClientRegistry clients, HostProbe host) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.clients = clients;
        this.host = host;
    }

    /**
     * The size of the data.
     *
     * @param messages stored and visible
     */
    public record Counts(
            int streams,
            int topics,
            int partitions,
            int segments,
            long messages,
            long messagesBytes,
            int groups,
            int users,
            int clients) {}

    public record Stats(HostProbe.Host host, Counts counts) {}

    public Stats stats() {
        return new Stats(host.snapshot(), counts());
    }

    /** @throws io.keptlog.domain.KeptlogException if the owner of a partition cannot be asked */
    public Counts counts() {
        return counts(openLogs::statusNow);
    }

    /** The counts for which no partition has to be asked. The segments, the messages and their bytes are 0. */
    public Counts countsWithoutLogs() {
        return counts(spec -> null);
    }

    private Counts counts(Function<PartitionSpec, @Nullable LogStatus> statuses) {
        CatalogState state = catalog.state();
        int topics = 0;
        int partitions = 0;
        int groups = 0;
        int segments = 0;
        long messages = 0;
        long bytes = 0;
        for (StreamEntry stream : state.streams().values()) {
            topics += stream.topics().size();
            for (TopicEntry topic : stream.topics().values()) {
                groups += topic.groups().size();
                partitions += topic.partitions().size();
                for (PartitionSpec spec : topic.specs()) {
                    LogStatus status = statuses.apply(spec);
                    if (status != null) {
                        segments += status.segments();
                        messages += Math.max(0, status.visibleEnd() - status.firstOffset());
                        bytes += status.sizeBytes();
                    }
                }
            }
        }
        return new Counts(
                state.streams().size(),
                topics,
                partitions,
                segments,
                messages,
                bytes,
                groups,
                state.users().size(),
                clients.list().size());
    }

    /** The number of HTTP requests answered since the start. */
    @FunctionalInterface
    public interface RequestCount {
        long total();
    }

    /** Reads the state of the host and the process. Thread-safe; takes a few milliseconds at most. */
    @FunctionalInterface
    public interface HostProbe {
        Host snapshot();

        /**
         * The state of the host and the process. Sizes in bytes; CPU in percent of all cores together; what the system does not report is 0 or
         * "unknown".
         *
         * @param memoryBytes of the process
         * @param readBytes from disk by the process
         * @param writtenBytes to disk by the process
         */
        record Host(
                long processId,
                double cpuPercent,
                double totalCpuPercent,
                long memoryBytes,
                long totalMemoryBytes,
                long availableMemoryBytes,
                long startTimeMicros,
                long runTimeMicros,
                long readBytes,
                long writtenBytes,
                String hostname,
                String osName,
                String osVersion,
                String kernelVersion,
                int threads,
                long freeDiskBytes,
                long totalDiskBytes) {}
    }
}
