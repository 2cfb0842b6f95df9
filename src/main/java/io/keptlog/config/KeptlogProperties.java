// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.HeapBudget.Share;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.http.edge.ConnectionMemory;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.edge.TrustedProxies;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.ConsumerLimit;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * The settings of Keptlog. Each has a default. The constructors check limits and relations; an invalid value stops the start with a
 * message of one line.
 *
 * @param dataDir directory for all data; created when it does not exist
 * @param writeTimeout how long a write may wait for its durability before the server replies that the outcome is unknown; keep it below the
 *     timeout of clients
 * @param flushAge longest time between writing a message and its fsync, and so the age of what a power failure can take from replicated
 *     topics
 * @param retentionInterval how often the server looks for segments to delete
 * @param maxRequestBody largest request body; for ndjson, the longest line
 * @param maxBodyWithoutMessages largest body of a request that sends no messages, if max-request-body allows it; parsed JSON takes ten times its
 *     length in memory
 * @param maxDecodedLines largest compressed body of lines, after decoding
 * @param maxBytesInFlight memory for all request bodies that are being processed; writes beyond it get 503 server_busy
 * @param maxWritesInFlightPerUser concurrent produce requests of one user; more get 429
 * @param maxConnectionsPerAddress connections from one address; more are closed at once; absent = three quarters of all connections
 * @param maxGroupsPerTopic consumer groups of one topic; every user who may read the topic can create them, and each takes space in the catalog
 * @param maxConsumersPerPartition consumers and groups that have a stored offset in one partition
 * @param maxPermissionsPerLevel streams in the permissions of one user, and topics in each of these streams
 * @param accessLog stdout, or a directory that gets one file of JSON lines a day; absent = no access log
 * @param allowedOrigins origins of the browser pages that may call the API (CORS); empty = none
 * @param trustedProxies addresses or CIDR blocks of the reverse proxies whose X-Forwarded headers are used; empty = none
 * @param rootUsername name of the first user of a new store; requires root-password
 * @param rootPassword password of the first user of a new store; requires root-username
 * @param live event streams and long polls
 * @param scrub the background check of sealed segments
 * @param archive the second place of a single node or a cluster
 * @param cluster replication over several machines
 */
@ConfigurationProperties("keptlog")
public record KeptlogProperties(
        @DefaultValue("./data") Path dataDir,
        @DefaultValue("5s") Duration writeTimeout,
        @DefaultValue("1s") Duration flushAge,
        @DefaultValue("1m") Duration retentionInterval,
        @DefaultValue("2000000B") DataSize maxRequestBody,
        @DefaultValue("128KB") DataSize maxBodyWithoutMessages,
        @DefaultValue("256MB") DataSize maxDecodedLines,
        @Nullable DataSize maxBytesInFlight,
        @DefaultValue("1024") int maxWritesInFlightPerUser,
        @Nullable Integer maxConnectionsPerAddress,
        @DefaultValue("1000") int maxGroupsPerTopic,
        @DefaultValue("" + ConsumerLimit.DEFAULT_PER_PARTITION) int maxConsumersPerPartition,
        @DefaultValue("" + UserService.PERMISSIONS_PER_LEVEL_DEFAULT) int maxPermissionsPerLevel,
        @Nullable String accessLog,
        @DefaultValue List<String> allowedOrigins,
        @DefaultValue List<String> trustedProxies,
        @Nullable String rootUsername,
        @Nullable String rootPassword,
        @DefaultValue Live live,
        @DefaultValue Scrubbing scrub,
        @DefaultValue Archiving archive,
        @DefaultValue Cluster cluster) {
    /** Default for the whole server: half of its connections, so that producers find a free one. */
    static final int LIVE_READERS_DEFAULT = 4_096;
    /** Default for one user, so that others find a place as well. */
    static final int LIVE_READERS_PER_USER_DEFAULT = 3_072;
    /** Connections of a server; fewer if the heap is small. */
    static final int CONNECTIONS_MAX = 8_192;

    /**
     * Event streams and long polls.
     *
     * @param maxReaders concurrent readers; keep it below server.tomcat.max-connections, so that writers can connect; absent = depends on
     *     the heap
     * @param maxReadersPerUser concurrent readers of one user; absent = fifteen sixteenths of the default of maxReaders
     * @param heartbeat longest silence of an event stream
     * @param stallTimeout a reader that does not take any data for this long is disconnected
     */
    public record Live(
            @Nullable Integer maxReaders,
            @Nullable Integer maxReadersPerUser,
            @DefaultValue("15s") Duration heartbeat,
            @DefaultValue("20s") Duration stallTimeout) {
        public Live {
            if (isBelowOne(maxReaders) || isBelowOne(maxReadersPerUser)) {
                throw refused("live.max-readers", "and keptlog.live.max-readers-per-user must be at least 1");
            }
            requireBetween("live.heartbeat", heartbeat, Duration.ofMillis(100), Duration.ofMinutes(5));
            requireBetween("live.stall-timeout", stallTimeout, Duration.ofMillis(100), Duration.ofMinutes(5));
        }

        int readers(HeapShares heap) {
            return maxReaders != null ? maxReaders : heap.liveReaders();
        }

        int readersPerUser(HeapShares heap) {
            return maxReadersPerUser != null ? maxReadersPerUser : heap.liveReadersPerUser();
        }
    }

    /**
     * The background check of sealed segments, which finds damage before a reader does.
     *
     * @param rate bytes read per second; 0 turns the check off
     * @param every shortest time between the starts of two passes over all segments
     */
    public record Scrubbing(@DefaultValue("4MB") DataSize rate, @DefaultValue("7d") Duration every) {
        public Scrubbing {
            if (rate.isNegative()) {
                throw refused("scrub.rate", "must not be negative; 0 turns scrubbing off");
            }
            requireBetween("scrub.every", every, Duration.ofMillis(10), Duration.ofDays(365));
        }
    }

    /**
     * The second place of a single node.
     *
     * @param url file:///path or s3://bucket/prefix, made with 'keptlog archive init'; absent = no archive
     * @param interval time between commits; 8 MiB of messages start one sooner
     * @param keep how far back a restore can go
     * @param rate bytes uploaded per second; 0 = no limit
     * @param writeTimeout how long a write with the durability archived waits for the archive
     * @param singleWriter accepts a store without conditional writes; then you must make sure that only one server writes there
     * @param verifyRate bytes per second at which the archive is read back; 0 turns that off
     * @param verifyEvery time between two such passes
     * @param onEmpty what a new data directory does if the archive has commits: refuse to start, restore it and take over, or start empty
     */
    public record Archiving(
            @Nullable String url,
            @DefaultValue("5s") Duration interval,
            @DefaultValue("7d") Duration keep,
            @DefaultValue("0") DataSize rate,
            @DefaultValue("30s") Duration writeTimeout,
            @DefaultValue("false") boolean singleWriter,
            @DefaultValue("4MB") DataSize verifyRate,
            @DefaultValue("7d") Duration verifyEvery,
            @DefaultValue("refuse") OnEmpty onEmpty) {
        public enum OnEmpty {
            REFUSE,
            /** Takes the archive over. */
            RESTORE,
            START
        }

        public Archiving {
            try {
                var unused = url == null ? null : ArchiveUrl.parse(url);
            } catch (IllegalArgumentException e) {
                throw refused("archive.url", String.valueOf(e.getMessage()));
            }
            requireBetween("archive.interval", interval, Duration.ofMillis(50), Duration.ofHours(1));
            requireBetween("archive.keep", keep, Duration.ZERO, Duration.ofDays(36_500));
            requireBetween("archive.write-timeout", writeTimeout, Duration.ofMillis(100), Duration.ofMinutes(5));
            requireBetween("archive.verify-every", verifyEvery, Duration.ofMillis(100), Duration.ofDays(365));
            if (rate.isNegative() || verifyRate.isNegative()) {
                throw refused(rate.isNegative() ? "archive.rate" : "archive.verify-rate", "must not be negative");
            }
        }
    }

    /**
     * The settings of a cluster, which apply when metadataUri is set.
     *
     * @param metadataUri the cluster's metadata store, for example zk:host:2181; absent = a single node with its own files
     * @param bookkeeperUri BookKeeper's metadata store; absent = /ledgers in the same ZooKeeper
     * @param brokerName unique in the cluster and the same after a restart; absent = the advertised address
     * @param advertisedAddress host:port where clients reach this broker; absent = server.address (peerHost if that is 0.0.0.0) and server.port
     * @param peerHost address where this broker accepts connections of other brokers; use a network that only brokers can reach
     * @param peerPort port for the same; 0 = any free port
     * @param ensembleSize default of a stream's ensemble size (E): the bookies that a ledger is striped over
     * @param writeQuorum default of a stream's write quorum (Qw): the bookies that store each entry
     * @param ackQuorum default of a stream's ack quorum (Qa): the bookies that must have synced an entry before it is acknowledged
     * @param sessionTimeout a broker that is silent for this long loses its partitions
     * @param pendingBytes entries that bookies have not confirmed yet, over all partitions; writes beyond it get 503. By default a share of the heap, at most 64 MB
     * @param auditRate bytes per second that this broker reads in the background to count the copies of entries
     * @param minRacksPerWriteQuorum racks that the copies of an entry are spread over, at most Qw
     * @param enforceMinRacks whether to refuse a ledger that cannot be spread over that many racks, instead of placing it as well as possible
     */
    public record Cluster(
            @Nullable String metadataUri,
            @Nullable String bookkeeperUri,
            @Nullable String brokerName,
            @Nullable String advertisedAddress,
            @DefaultValue("127.0.0.1") String peerHost,
            @DefaultValue("0") int peerPort,
            @Nullable String peerSslBundle,
            @Nullable String bookieSslBundle,
            @DefaultValue("2") int ensembleSize,
            @DefaultValue("2") int writeQuorum,
            @DefaultValue("2") int ackQuorum,
            @DefaultValue("4s") Duration sessionTimeout,
            @Nullable DataSize pendingBytes,
            @DefaultValue("8MB") DataSize auditRate,
            @DefaultValue("2") int minRacksPerWriteQuorum,
            @DefaultValue("false") boolean enforceMinRacks) {}

    private static final long REQUEST_BODY_MIN_BYTES = 1024;

    public KeptlogProperties {
        allowedOrigins = List.copyOf(allowedOrigins);
        trustedProxies = List.copyOf(trustedProxies);
        if (dataDir.toString().isBlank()) {
            throw refused("data-dir", "must not be empty");
        }
        requireBetween("write-timeout", writeTimeout, Duration.ofMillis(100), Duration.ofMinutes(1));
        requireBetween("flush-age", flushAge, Duration.ofMillis(10), Duration.ofHours(1));
        requireBetween("retention-interval", retentionInterval, Duration.ofMillis(10), Duration.ofDays(1));
        long body = maxRequestBody.toBytes();
        if (body < REQUEST_BODY_MIN_BYTES || body > Limits.BATCH_MAX_BYTES) {
            throw refused(
                    "max-request-body",
                    "must be between " + REQUEST_BODY_MIN_BYTES + " and " + Limits.BATCH_MAX_BYTES + " bytes, but is "
                            + body);
        }
        if (maxBytesInFlight != null && maxBytesInFlight.toBytes() < RequestBudget.heldBy(body)) {
            throw refused(
                    "max-bytes-in-flight",
                    "must be at least " + RequestBudget.heldBy(body)
                            + " bytes, the memory for one request body of keptlog.max-request-body (" + body
                            + " bytes), but is " + maxBytesInFlight.toBytes());
        }
        if (maxWritesInFlightPerUser < 1) {
            throw refused("max-writes-in-flight-per-user", "must be at least 1, but is " + maxWritesInFlightPerUser);
        }
        if (isBelowOne(maxConnectionsPerAddress)) {
            throw refused("max-connections-per-address", "must be at least 1, but is " + maxConnectionsPerAddress);
        }
        if (maxBodyWithoutMessages.toBytes() < REQUEST_BODY_MIN_BYTES) {
            throw refused(
                    "max-body-without-messages",
                    "must be at least " + REQUEST_BODY_MIN_BYTES + " bytes, but is "
                            + maxBodyWithoutMessages.toBytes());
        }
        if (maxDecodedLines.toBytes() < REQUEST_BODY_MIN_BYTES) {
            throw refused(
                    "max-decoded-lines",
                    "must be at least " + REQUEST_BODY_MIN_BYTES + " bytes, but is " + maxDecodedLines.toBytes());
        }
        requirePositive("max-groups-per-topic", maxGroupsPerTopic);
        requirePositive("max-consumers-per-partition", maxConsumersPerPartition);
        requirePositive("max-permissions-per-level", maxPermissionsPerLevel);
        if (accessLog != null && accessLog.isBlank()) {
            throw refused("access-log", "must be stdout or a directory, but is empty");
        }
        allowedOrigins.forEach(KeptlogProperties::requireOrigin);
        requireAddresses(trustedProxies);
        if ((rootUsername == null) != (rootPassword == null)) {
            throw refused(
                    rootUsername == null ? "root-password" : "root-username",
                    "is set alone. Set both KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD, or neither");
        }
    }

    /** Memory for request bodies that are being processed; by default a share of the heap, but at least enough for one body. */
    public long bytesInFlight() {
        return maxBytesInFlight != null
                ? maxBytesInFlight.toBytes()
                : heapShares(false).bodyBytes(maxRequestBody.toBytes());
    }

    HeapBudget heap() {
        return HeapBudget.ofProcess(cluster.metadataUri() != null);
    }

    HeapShares heapShares(boolean tls) {
        return new HeapShares(heap(), OpenFileLimit.ofProcess(), tls);
    }

    long pendingBytes() {
        return cluster.pendingBytes() != null
                ? cluster.pendingBytes().toBytes()
                : Math.min(Limits.LEDGER_PENDING_DEFAULT_BYTES, heap().bytes(Share.PENDING_ENTRIES));
    }

    private static void requirePositive(String name, int value) {
        if (value < 1) {
            throw refused(name, "must be at least 1, but is " + value);
        }
    }

    private static boolean isBelowOne(@Nullable Integer number) {
        return number != null && number < 1;
    }

    @Override
    public String toString() {
        return "KeptlogProperties[" + dataDir + "]";
    }

    private static void requireBetween(String name, Duration value, Duration min, Duration max) {
        if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
            throw refused(
                    name,
                    "must be between " + min.toMillis() + " and " + max.toMillis() + " ms, but is " + value.toMillis()
                            + " ms");
        }
    }

    private static void requireOrigin(String origin) {
        if (!origin.matches("https?://[^/?#\\s]+")) {
            throw refused(
                    "allowed-origins",
                    "contains '" + origin + "', which is not an origin such as https://console.example.org");
        }
    }

    private static void requireAddresses(List<String> proxies) {
        try {
            var unused = new TrustedProxies(proxies);
        } catch (IllegalArgumentException e) {
            throw refused(
                    "trusted-proxies",
                    "contains '" + e.getMessage()
                            + "', which is neither an IP address nor a CIDR block such as 10.0.0.0/8");
        }
    }

    private static KeptlogException refused(String name, String why) {
        return new KeptlogException(ErrorCode.INVALID_CONFIGURATION, "keptlog." + name + " " + why + ".");
    }

    /**
     * The defaults of the settings that limit memory, as shares of the heap, so that a server with a small heap refuses requests before it runs
     * out of memory. With a large heap the values of {@link Limits} apply.
     */
    record HeapShares(HeapBudget heap, OpenFileLimit openFiles, boolean tls) {
        private static final int CONNECTIONS_MIN = 64;
        /** This part of the connections' share is left for requests when all readers wait. */
        private static final int BUSY_PART = 12;

        /** For request bodies being processed: their share, but at least enough for the largest body. */
        long bodyBytes(long largestBodyBytes) {
            return Math.max(RequestBudget.heldBy(largestBodyBytes), heap.bytes(Share.BODIES));
        }

        /** All connections together take at most their share of the heap and of the open files. */
        int connections() {
            long share = heap.bytes(Share.CONNECTIONS);
            long eachBytes = connectionBytes() + ConnectionMemory.WAITING_BYTES * 3L / 4;
            return Math.min(
                    openFiles.connections(),
                    Math.clamp((share - share / BUSY_PART) / eachBytes, CONNECTIONS_MIN, CONNECTIONS_MAX));
        }

        long connectionBytes() {
            return (long) ConnectionMemory.CONNECTION_BYTES + (tls ? ConnectionMemory.TLS_BYTES : 0);
        }

        /** What open connections leave for busy and waiting ones. More than that only if the settings allow more than the heap does. */
        long connectionMemoryBytes(int connections, int readers) {
            long share = heap.bytes(Share.CONNECTIONS);
            return Math.max(
                    share - connections * connectionBytes(),
                    (long) readers * ConnectionMemory.WAITING_BYTES + share / BUSY_PART);
        }

        /** At most three quarters of the connections, so that writers can always connect. */
        int liveReaders() {
            return Math.min(LIVE_READERS_DEFAULT, connections() * 3 / 4);
        }

        /** One user can never take all of them. */
        int liveReadersPerUser() {
            return Math.min(LIVE_READERS_PER_USER_DEFAULT, liveReaders() * 15 / 16);
        }
    }
}
