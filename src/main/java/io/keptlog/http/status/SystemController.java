// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.HostPort;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StatsHistory;
import io.keptlog.domain.StatsHistory.Latency;
import io.keptlog.domain.StatsHistory.Point;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.edge.LazyList;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.status.ClientRegistry;
import io.keptlog.service.status.ClusterService;
import io.keptlog.service.status.StatsService;
import io.keptlog.service.status.StatsService.HostProbe;
import io.keptlog.service.status.StatsService.RequestCount;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.ArraySchema;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.security.SecurityRequirements;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** The server itself: statistics, clients, nodes and options. */
@Tag(name = "System")
@RestController
class SystemController {
    private static final Logger LOG = LoggerFactory.getLogger(SystemController.class);
    private static final String OPEN_METRICS = "application/openmetrics-text;version=1.0.0;charset=utf-8";

    private final StatsService stats;
    private final ClientRegistry clients;
    private final RequestCount requests;
    private final ClusterService cluster;
    private final CatalogService catalog;
    private final StatsHistory history;
    private final AccessControl access;

    SystemController(
            StatsService stats,
            ClientRegistry clients,
            RequestCount requests,
            ClusterService cluster,
            CatalogService catalog,
            StatsHistory history,
            AccessControl access) {
        this.stats = stats;
        this.clients = clients;
        this.requests = requests;
        this.cluster = cluster;
        this.catalog = catalog;
        this.history = history;
        this.access = access;
    }

    /** Always plain text, because many clients ask for JSON out of habit. */
    @Operation(
            summary = "Check that the server answers",
            description = "Public.",
            responses =
                    @ApiResponse(
                            responseCode = "200",
                            description = "OK",
                            content =
                                    @Content(
                                            mediaType = MediaType.TEXT_PLAIN_VALUE,
                                            schema = @Schema(type = "string"))))
    @SecurityRequirements
    @GetMapping("/ping")
    ResponseEntity<String> ping() {
        return ResponseEntity.ok().contentType(MediaType.TEXT_PLAIN).body("pong");
    }

    @Operation(summary = "Get server statistics", description = "Needs read_servers.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/stats")
    StatsReply getStats() {
        access.readServers();
        return StatsReply.of(stats.stats());
    }

    @Operation(
            summary = "Get the server's throughput and latencies of the last hour",
            description = "Needs read_servers. One value for every five seconds, oldest first. The values are in memory"
                    + " only, so they begin with the server's start. In a cluster, each broker has its own.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/stats/history")
    StatsHistoryReply getStatsHistory(
            @Parameter(description = "Only values after this time, in seconds since 1970.", example = "0")
                    @RequestParam(name = "after", required = false)
                    @Nullable
                    String after) {
        access.readServers();
        return StatsHistoryReply.of(history.after(WireValues.u32(after, "after", 0)));
    }

    @Operation(
            summary = "Get counters as OpenMetrics text",
            description = "Available to every user.",
            responses =
                    @ApiResponse(
                            responseCode = "200",
                            description = "OK",
                            content = @Content(mediaType = OPEN_METRICS, schema = @Schema(type = "string"))))
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/metrics")
    ResponseEntity<String> getMetrics(HttpServletRequest request) {
        StatsService.Counts counts = stats.countsWithoutLogs();
        var text = new StringBuilder(512);
        gauge(text, "streams", "Streams", counts.streams());
        gauge(text, "topics", "Topics", counts.topics());
        gauge(text, "partitions", "Partitions", counts.partitions());
        // Without ZooKeeper, asking the owners would take longer than Prometheus waits.
        if (!ErrorWriter.isInOutage(request)) {
            gaugesOfLogs(text);
        }
        gauge(text, "users", "Users", counts.users());
        gauge(text, "clients", "Clients of the last minutes", counts.clients());
        text.append("# HELP http_requests HTTP requests answered.\n# TYPE http_requests counter\nhttp_requests_total ")
                .append(requests.total())
                .append("\n# EOF\n");
        return ResponseEntity.ok()
                .contentType(MediaType.parseMediaType(OPEN_METRICS))
                .body(text.toString());
    }

    private void gaugesOfLogs(StringBuilder text) {
        try {
            StatsService.Counts counts = stats.counts();
            gauge(text, "segments", "Segments", counts.segments());
            gauge(text, "messages", "Messages that are kept", counts.messages());
        } catch (KeptlogException e) {
            LOG.debug("The metrics lack the segments and the messages: {}", e.reason());
        }
    }

    private static void gauge(StringBuilder text, String name, String help, long value) {
        text.append("# HELP ").append(name).append(' ').append(help).append(".\n");
        text.append("# TYPE ").append(name).append(" gauge\n");
        text.append(name).append(' ').append(value).append('\n');
    }

    @Operation(
            summary = "List the clients",
            description = "Needs read_servers. A client is a user at an address that made a request in the last five"
                    + " minutes.")
    @GetMapping("/clients")
    List<ClientReply> listClients() {
        access.readServers();
        return LazyList.of(clients.list(), client -> ClientReply.of(client, null));
    }

    @Operation(summary = "Get a client", description = "Needs read_servers.")
    @GetMapping("/clients/{client_id}")
    ClientReply getClient(@Parameter(example = "1") @PathVariable("client_id") String client) {
        access.readServers();
        return ClientReply.of(clients.get(WireValues.u32(client, "client_id")), List.of());
    }

    @Operation(summary = "List the nodes of the cluster", description = "Available to every user.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/cluster/metadata")
    ClusterReply getClusterMetadata(HttpServletRequest request) {
        List<BrokerView> brokers = cluster.brokers();
        if (!brokers.isEmpty()) {
            return new ClusterReply(
                    "keptlog",
                    IntStream.range(0, brokers.size())
                            .mapToObj(i -> node(i, brokers.get(i)))
                            .toList());
        }
        var endpoints = new ClusterReply.Endpoints(0, 0, request.getLocalPort(), 0);
        return new ClusterReply(
                "single-node",
                List.of(new ClusterReply.Node(
                        0, request.getLocalName(), request.getLocalAddr(), endpoints, "leader", "healthy")));
    }

    /** All brokers serve all requests, so none is a leader. Iggy's clients need one: the broker that answers. */
    private static ClusterReply.Node node(int number, BrokerView broker) {
        var address = HostPort.parse(broker.httpAddress());
        var endpoints = new ClusterReply.Endpoints(0, 0, address.port(), 0);
        return new ClusterReply.Node(
                number, broker.name(), address.host(), endpoints, broker.self() ? "leader" : "follower", "healthy");
    }

    @Operation(
            summary = "List the options that can be set on creation",
            description = "The scope is topic, stream or user. Available to every user.")
    @GetMapping("/options/{scope}")
    List<OptionSpecReply> listOptions(@Parameter(example = "topic") @PathVariable("scope") String scope) {
        return catalog.options(scope).stream().map(OptionSpecReply::of).toList();
    }

    @Schema(description = "The nodes of the cluster. A single node is a cluster of one.")
    public record ClusterReply(
            @Schema(example = "single-node") String name, List<Node> nodes) {
        @Schema(name = "ClusterNode")
        public record Node(
                @Schema(description = "The node's position in this list.")
                int replicaId,

                @Schema(example = "keptlog-1") String name,
                @Schema(example = "127.0.0.1") String ip,
                Endpoints endpoints,

                @Schema(description = "leader or follower.", example = "leader")
                String role,

                @Schema(
                        description =
                                "Always healthy, for Iggy's clients. A broker that has died stays in the list until its ZooKeeper session ends. GET /cluster/status tells whether the brokers answer.",
                        example = "healthy")
                String status) {}

        @Schema(name = "NodeEndpoints", description = "Ports by transport; 0 when it is not available.")
        public record Endpoints(int tcp, int quic, int http, int websocket) {}
    }

    @Schema(
            description = "The server, its machine and its contents. Sizes are formatted for people; times are in"
                    + " microseconds.")
    public record StatsReply(
            long processId,

            @Schema(description = "Percent.", example = "12.5")
            double cpuUsage,

            @Schema(description = "Percent.", example = "40.0")
            double totalCpuUsage,

            @Schema(example = "210 MB") String memoryUsage,
            @Schema(example = "8 GB") String totalMemory,
            @Schema(example = "5 GB") String availableMemory,
            U64 runTime,
            U64 startTime,
            @Schema(example = "1.2 MB") String readBytes,
            @Schema(example = "1.2 MB") String writtenBytes,
            @Schema(example = "1.2 MB") String messagesSizeBytes,
            int streamsCount,
            int topicsCount,
            int partitionsCount,
            int segmentsCount,
            U64 messagesCount,
            int clientsCount,
            int consumerGroupsCount,
            @Schema(example = "keptlog-1") String hostname,
            @Schema(example = "Linux") String osName,
            @Schema(example = "6.8.0") String osVersion,
            @Schema(example = "6.8.0") String kernelVersion,

            @Schema(description = "The Iggy version whose HTTP API this server implements.", example = "0.8.0")
            String iggyServerVersion,

            long iggyServerSemver,

            @Schema(description = "Always empty: the operating system caches messages.")
            Map<String, CacheMetrics> cacheMetrics,

            int threadsCount,
            @Schema(example = "80 GB") String freeDiskSpace,
            @Schema(example = "100 GB") String totalDiskSpace) {
        /** The version of Iggy whose HTTP API this server implements. */
        private static final String IGGY_VERSION = "0.8.0";

        private static final long IGGY_SEMVER = 8_000;

        @Schema(name = "CacheMetrics")
        public record CacheMetrics(U64 hits, U64 misses, double hitRatio) {}

        public static StatsReply of(StatsService.Stats stats) {
            HostProbe.Host host = stats.host();
            StatsService.Counts counts = stats.counts();
            return new StatsReply(
                    host.processId(),
                    host.cpuPercent(),
                    host.totalCpuPercent(),
                    WireValues.size(host.memoryBytes()),
                    WireValues.size(host.totalMemoryBytes()),
                    WireValues.size(host.availableMemoryBytes()),
                    new U64(host.runTimeMicros()),
                    new U64(host.startTimeMicros()),
                    WireValues.size(host.readBytes()),
                    WireValues.size(host.writtenBytes()),
                    WireValues.size(counts.messagesBytes()),
                    counts.streams(),
                    counts.topics(),
                    counts.partitions(),
                    counts.segments(),
                    new U64(counts.messages()),
                    counts.clients(),
                    counts.groups(),
                    host.hostname(),
                    host.osName(),
                    host.osVersion(),
                    host.kernelVersion(),
                    IGGY_VERSION,
                    IGGY_SEMVER,
                    Map.of(),
                    host.threads(),
                    WireValues.size(host.freeDiskBytes()),
                    WireValues.size(host.totalDiskBytes()));
        }
    }

    @Schema(
            description = "Lists of the same length: the values at one position belong to the same interval. A latency"
                    + " is null if nothing was measured in the interval.")
    public record StatsHistoryReply(
            @Schema(example = "5") int intervalSeconds,

            @Schema(description = "When each interval ended, in seconds since 1970.")
            List<Long> times,

            @Schema(description = "Messages per second.") List<Double> producedMessages,
            @Schema(description = "Bytes per second.") List<Double> producedBytes,
            @Schema(description = "Messages per second.") List<Double> polledMessages,

            @Schema(description = "Messages per second that workers got in claims.")
            List<Double> claimedMessages,

            @Schema(description = "Acknowledged messages that were not synced yet at the end of the interval.")
            List<Long> atRiskMessages,

            List<Long> atRiskBytes,

            @Schema(description = "From the append of a batch to its acknowledgement, for persisted writes.")
            Latencies persistedAck,

            @Schema(description = "The same for replicated writes.")
            Latencies replicatedAck,

            @Schema(description = "Duration of an fsync.") Latencies sync) {

        @Schema(name = "LatencyHistory", description = "In microseconds.")
        public record Latencies(
                @ArraySchema(
                        schema =
                                @Schema(
                                        types = {"integer", "null"},
                                        format = "int64"))
                List<@Nullable Long> p50,

                @ArraySchema(
                        schema =
                                @Schema(
                                        types = {"integer", "null"},
                                        format = "int64"))
                List<@Nullable Long> p99) {
            static Latencies of(List<Point> points, Function<Point, @Nullable Latency> which) {
                List<@Nullable Long> p50 = new ArrayList<>(points.size());
                List<@Nullable Long> p99 = new ArrayList<>(points.size());
                for (Point point : points) {
                    Latency latency = which.apply(point);
                    p50.add(latency == null ? null : latency.p50Micros());
                    p99.add(latency == null ? null : latency.p99Micros());
                }
                return new Latencies(p50, p99);
            }
        }

        static StatsHistoryReply of(List<Point> points) {
            return new StatsHistoryReply(
                    StatsHistory.INTERVAL_SECONDS,
                    points.stream().map(Point::epochSecond).toList(),
                    points.stream().map(p -> rounded(p.producedMessages())).toList(),
                    points.stream().map(p -> rounded(p.producedBytes())).toList(),
                    points.stream().map(p -> rounded(p.polledMessages())).toList(),
                    points.stream().map(p -> rounded(p.claimedMessages())).toList(),
                    points.stream().map(Point::atRiskMessages).toList(),
                    points.stream().map(Point::atRiskBytes).toList(),
                    Latencies.of(points, Point::persisted),
                    Latencies.of(points, Point::replicated),
                    Latencies.of(points, Point::sync));
        }

        private static double rounded(double perSecond) {
            return Math.round(perSecond * 10) / 10.0;
        }
    }

    @Schema(description = "A user at an address that made a request in the last five minutes.")
    public record ClientReply(
            long clientId,
            int userId,
            @Schema(example = "127.0.0.1") String address,
            @Schema(example = "http") String transport,
            int consumerGroupsCount,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Only when a single client is requested.")
            @Nullable
            List<Membership> consumerGroups) {
        @Schema(name = "GroupMembership")
        public record Membership(int streamId, int topicId, int groupId) {}

        static ClientReply of(ClientRegistry.Client client, @Nullable List<Membership> groups) {
            return new ClientReply(client.id(), client.userId(), client.address(), "http", 0, groups);
        }
    }

    public record OptionSpecReply(
            @Schema(example = "durability") String key,

            @Schema(description = "string, bool, uint32 or uint64.", example = "string")
            String kind,

            @Schema(description = "The default value as bytes; numbers are little-endian.", example = "[0, 4, 0, 0]")
            List<Integer> defaultValue,

            String description,

            @Schema(description = "Whether it can be changed later.")
            boolean updatable,

            @Schema(description = "Whether an update can return it to its default.")
            boolean resettable,

            @Schema(description = "Always false.") boolean secret,
            @Schema(description = "Always false.") boolean readOnly,
            @Schema(description = "Always false.") boolean critical) {
        public static OptionSpecReply of(OptionSpec spec) {
            List<Integer> bytes = new ArrayList<>();
            for (byte b : spec.defaultValue()) {
                bytes.add(Byte.toUnsignedInt(b));
            }
            return new OptionSpecReply(
                    spec.key(),
                    spec.kind(),
                    bytes,
                    spec.description(),
                    spec.updatable(),
                    spec.updatable(),
                    false,
                    false,
                    false);
        }
    }
}
