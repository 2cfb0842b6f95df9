// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.access.TemporaryKeys;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.HeapBudget.Share;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.http.edge.ConnectionMemory;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.edge.TrustedProxies;
import io.keptlog.service.identity.IssuerClient;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.ConsumerLimit;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.core.env.Environment;
import org.springframework.util.unit.DataSize;

/**
 * The settings of Keptlog. Each has a default. The constructors check limits and relations; an invalid value stops the start with a
 * message of one line. The comment of a component is its entry in docs/reference/settings.md, and ends with "Default:" if that is computed.
 *
 * @param dataDir The directory for all data. It is created if it does not exist, and only one process at a time can use it.
 * @param allowVolatileDisk Whether the server may start with its data on a file system in memory, such as a tmpfs. Receipts then promise
 *     more than the disk keeps, so set it only for tests.
 * @param writeTimeout How long a write waits for its durability before the reply is "outcome unknown" (504), from 100 ms to 1 min. Keep
 *     it shorter than your clients' timeouts. If the disk stalls, a few requests may wait longer.
 * @param flushAge The longest time between writing a message and its fsync, from 10 ms to 1 h. That is what a power failure can take
 *     from {@code replicated} topics.
 * @param retentionInterval How often retention looks for segments to delete, from 10 ms to 1 day.
 * @param maxRequestBody The largest request body with messages; for lines, CSV and arrays, the largest line, record or element. A batch
 *     with a last job can have four times as much. From 1 KiB to 512 MiB.
 * @param maxBodyWithoutMessages The largest body of any other request, if {@code max-request-body} allows it. Parsed JSON takes ten
 *     times its length in memory. A request with a definitions file may have 3 MiB.
 * @param maxDecodedLines The largest compressed body of lines, after decoding.
 * @param maxBytesInFlight The memory for all request bodies that are being processed. Writes beyond it get 503 {@code server_busy}.
 *     Default: its share of the heap.
 * @param maxWritesInFlightPerUser The sends that one user can have in progress; more get 429. All inboxes of a user count as one more
 *     user.
 * @param maxConnectionsPerAddress The connections from one address, except from trusted proxies; more are closed at once. Default: three
 *     quarters of all connections.
 * @param maxGroupsPerTopic The consumer groups of one topic. Every user who may read the topic can create them, and each takes space in
 *     the catalog.
 * @param maxConsumersPerPartition The consumers and groups that have a stored offset in one partition. In a cluster, at most 100,000.
 * @param maxPermissionsPerLevel The streams in the permissions of one user, and the topics in each of these streams.
 * @param accessLog Where one line of JSON is written for each request: {@code stdout}, or a directory that gets one file a day and keeps
 *     30.
 * @param allowedOrigins The origins of web pages that may call the API (CORS), separated by commas. Inboxes and read links work from any
 *     origin.
 * @param trustedProxies The addresses or CIDR blocks of reverse proxies whose {@code X-Forwarded} headers are used, separated by commas.
 * @param rootUsername The name of the first user of a new data directory or cluster. Set it together with {@code root-password}; both
 *     have no effect once users exist. {@code IGGY_ROOT_USERNAME} works too. Default: {@code iggy}.
 * @param rootPassword The password of that user. {@code IGGY_ROOT_PASSWORD} works too. Default: a random one, which is written to {@code secret/root-password} in the data directory.
 * @param definitions A file in YAML or JSON with streams, topics, queues and users. The server applies it before it accepts requests, if
 *     it has changed since the last start.
 * @param live Event streams, waiting polls and waiting claims
 * @param scrub The background check of old segments
 * @param archive The archive
 * @param sqs SQS
 * @param issuers Outside issuers
 * @param cluster A cluster
 */
@ConfigurationProperties("keptlog")
public record KeptlogProperties(
        @DefaultValue("./data") Path dataDir,
        @DefaultValue("false") boolean allowVolatileDisk,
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

        @DefaultValue("" + ConsumerLimit.DEFAULT_PER_PARTITION)
        int maxConsumersPerPartition,

        @DefaultValue("" + UserService.PERMISSIONS_PER_LEVEL_DEFAULT)
        int maxPermissionsPerLevel,

        @Nullable String accessLog,
        @DefaultValue List<String> allowedOrigins,
        @DefaultValue List<String> trustedProxies,
        @Nullable String rootUsername,
        @Nullable String rootPassword,
        @Nullable Path definitions,
        @DefaultValue Live live,
        @DefaultValue Scrubbing scrub,
        @DefaultValue Archiving archive,
        @DefaultValue Sqs sqs,
        @DefaultValue Map<String, TrustedIssuer> issuers,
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
     * @param maxReaders The event streams, waiting polls, waiting claims and waits for a job at a time. Keep it below {@code server.tomcat.max-connections},
     *     so that producers can connect. Default: 4096, or three quarters of the connections if that is less.
     * @param maxReadersPerUser The same for one user. Default: 3072, or fifteen sixteenths of the default of {@code max-readers} if that is
     *     less.
     * @param heartbeat An event stream sends something at least this often, from 100 ms to 5 min.
     * @param stallTimeout A reader that takes no data for this long is disconnected, from 100 ms to 5 min.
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

        public int readers(HeapShares heap) {
            return maxReaders != null ? maxReaders : heap.liveReaders();
        }

        public int readersPerUser(HeapShares heap) {
            return maxReadersPerUser != null ? maxReadersPerUser : heap.liveReadersPerUser();
        }
    }

    /**
     * An OpenID Connect issuer whose tokens are accepted.
     *
     * @param url The {@code iss} of its tokens, exactly. It is required, and needs https unless it is on loopback.
     * @param audience What the {@code aud} of a token must include. It is required.
     * @param sslBundle The SSL bundle with the certificates to trust when keys are fetched. Default: those of the Java runtime.
     * @param tokenFile A file with a bearer token for fetching the keys, which Kubernetes asks for.
     * @param keysFile A file with the issuer's JSON Web Key Set. The server then never calls the issuer.
     * @param consoleClientId The issuer's public client for the console and for {@code keptlog login}. It adds a button to the login page.
     * @param consoleScope The scopes that the console and {@code keptlog login} ask for, separated by spaces. An empty value means the default.
     * @param maxSession The longest lifetime of a temporary key that an AWS client gets for a token, from 15 min to 12 h.
     */
    public record TrustedIssuer(
            @DefaultValue("") String url,
            @DefaultValue("") String audience,
            @Nullable String sslBundle,
            @Nullable Path tokenFile,
            @Nullable Path keysFile,
            @Nullable String consoleClientId,
            @DefaultValue("openid") String consoleScope,
            @DefaultValue("12h") Duration maxSession) {
        public TrustedIssuer {
            consoleScope = consoleScope.isBlank() ? "openid" : consoleScope.strip();
        }
    }

    /**
     * The background check of sealed segments, which finds damage before a reader does.
     *
     * @param rate The bytes per second at which sealed segments are checked for damage; 0 turns the check off. A cluster reads its copies at {@code keptlog.cluster.audit-rate} instead, unless this is 0.
     * @param every The shortest time between the starts of two passes over all segments, or over all copies in a cluster.
     */
    public record Scrubbing(
            @DefaultValue("4MB") DataSize rate,
            @DefaultValue("7d") Duration every) {
        public Scrubbing {
            if (rate.isNegative()) {
                throw refused("scrub.rate", "must not be negative; 0 turns scrubbing off");
            }
            requireBetween("scrub.every", every, Duration.ofMillis(10), Duration.ofDays(365));
        }
    }

    /**
     * The archive of a node or a cluster.
     *
     * @param url The archive of a node or a cluster: {@code file:///path} or {@code s3://bucket/prefix}, prepared with {@code keptlog
     *     archive init}.
     * @param interval The time between commits, from 50 ms to 1 h. 8 MiB of messages, or a quarter of the budget of a commit, start one
     *     sooner.
     * @param keep How far back a restore can go. What is older is deleted later, normally after a day. The newest moment never expires.
     * @param rate The bytes that are uploaded per second, on average; 0 means no limit.
     * @param writeTimeout How long a write with the durability {@code archived} waits for the archive, from 100 ms to 5 min. It also sizes
     *     the budget of a commit.
     * @param singleWriter Accepts a store without conditional writes. You must then make sure that only one server writes there.
     * @param verifyRate The bytes per second at which the archive is read back to check it; 0 turns that off.
     * @param verifyEvery The time between two such passes.
     * @param onEmpty What a new data directory or cluster does if the archive has commits. {@code refuse} does not start, {@code restore}
     *     restores the archive and takes it over, and {@code start} starts empty and never writes to the archive.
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
                var _ = url == null ? null : ArchiveUrl.parse(url);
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
     * The settings of a cluster, which apply when nodes or metadataUri is set.
     *
     * @param nodes Three or five nodes as {@code host:port}, the same on all. It makes this server a node, which runs ZooKeeper, a bookie
     *     and a broker.
     * @param node This node's {@code host:port}. One that is not in {@code nodes} runs no ZooKeeper. Default: the entry of this machine.
     * @param secret A random text of at least 32 characters, the same on all nodes.
     * @param sslBundle The name of an SSL bundle for all connections between nodes. Default: none, so they are not encrypted.
     * @param journalDir The directory for a node's journals. Default: {@code journal} in the data directory.
     * @param metadataUri The cluster's metadata store, as {@code zk:host:2181[,host:2181]}. It turns a server into a broker, which has no
     *     data directory.
     * @param bookkeeperUri BookKeeper's metadata store, such as {@code zk+hierarchical://host:2181;host:2181/ledgers}. Default:
     *     {@code /ledgers} in the same ZooKeeper.
     * @param brokerName It must be different on every broker, and stay the same after a restart. A broker that finds another one with its
     *     name logs an error. Default: the advertised address.
     * @param advertisedAddress The {@code host:port} where clients reach this broker. Default: {@code server.address} and
     *     {@code server.port}, with {@code peer-host} in place of 0.0.0.0.
     * @param peerHost The name, IPv4 or IPv6 address where other brokers reach this one, over gRPC. Use a network that only brokers can
     *     reach.
     * @param peerPort The port for other brokers; 0 means any free port.
     * @param peerSslBundle The name of an SSL bundle for mutual TLS between brokers
     *     ({@code spring.ssl.bundle.pem.NAME.keystore.certificate}, {@code ….keystore.private-key} and {@code ….truststore.certificate}),
     *     whose certificate is valid for {@code peer-host}. All brokers need one. Default: none, so these calls are not encrypted.
     * @param bookieSslBundle The name of an SSL bundle that trusts the certificates of the bookies, for TLS to them. Default: none, so these
     *     calls are not encrypted.
     * @param ensembleSize For streams that set none, the ensemble size (E): the bookies that a ledger is striped over.
     *     Default: 3 for nodes, unless their cluster was formed with a default of two copies, and otherwise 2.
     * @param writeQuorum For streams that set none, the write quorum (Qw): the bookies that store each entry.
     *     Default: 3 where E defaults to 3 and is not set to 2, and otherwise 2.
     * @param ackQuorum For streams that set none, the ack quorum (Qa): the bookies that must have synced an entry before it is acknowledged.
     *     Default: 2.
     * @param sessionTimeout A broker that is silent for longer loses its partitions, from 2 s to 60 s. The default is the shortest that
     *     ZooKeeper grants with its usual {@code tickTime}. Raise it if brokers that were
     *     not down log "The session with the metadata store has ended".
     * @param pendingBytes The size of the entries that bookies have not acknowledged yet; beyond it, writes get 503. A quarter is reserved
     *     for partitions that have no such entries. Of the rest, one partition gets at most half of what the others leave free, and those
     *     that have waited 250 ms for a bookie get nothing beyond half of the total. So a slow bookie normally delays only the partitions
     *     that use it. It delays others too if those partitions send three quarters of this size within the 250 ms, or with one batch each.
     *     Default: its share of the heap, at most 64 MB.
     * @param auditRate The bytes per second that this broker reads in the background to check the copies of entries, from 64 KB to 1 GB. Repairs go faster if clients leave room.
     * @param minRacksPerWriteQuorum The number of racks that the copies of an entry are spread over, or Qw if that is less.
     * @param enforceMinRacks Whether to refuse a new ledger that cannot be spread over so many racks, instead of placing it as well as
     *     possible.
     */
    public record Cluster(
            @Nullable List<String> nodes,
            @Nullable String node,
            @Nullable String secret,
            @Nullable String sslBundle,
            @Nullable Path journalDir,
            @Nullable String metadataUri,
            @Nullable String bookkeeperUri,
            @Nullable String brokerName,
            @Nullable String advertisedAddress,
            @DefaultValue("127.0.0.1") String peerHost,
            @DefaultValue("0") int peerPort,
            @Nullable String peerSslBundle,
            @Nullable String bookieSslBundle,
            @Nullable Integer ensembleSize,
            @Nullable Integer writeQuorum,
            @Nullable Integer ackQuorum,
            @DefaultValue("4s") Duration sessionTimeout,
            @Nullable DataSize pendingBytes,
            @DefaultValue("8MB") DataSize auditRate,
            @DefaultValue("2") int minRacksPerWriteQuorum,
            @DefaultValue("false") boolean enforceMinRacks) {
        public Cluster {
            if (nodes == null && Stream.of(node, secret, sslBundle, journalDir).anyMatch(Objects::nonNull)) {
                throw refused("cluster.nodes", "is not set, but node, secret, ssl-bundle and journal-dir need it");
            }
            if (nodes != null
                    && (peerPort != 0
                            || !peerHost.equals("127.0.0.1")
                            || Stream.of(metadataUri, bookkeeperUri, brokerName, peerSslBundle, bookieSslBundle)
                                    .anyMatch(Objects::nonNull))) {
                throw refused(
                        "cluster.nodes",
                        "cannot be combined with the settings of a separate broker: metadata-uri, bookkeeper-uri, broker-name, peer-host, peer-port, peer-ssl-bundle and bookie-ssl-bundle");
            }
            if (nodes != null) {
                requireBetween("cluster.session-timeout", sessionTimeout, Duration.ofSeconds(2), Duration.ofMinutes(1));
            }
        }

        /** For the time before the settings are bound. */
        public static final String METADATA_URI = "keptlog.cluster.metadata-uri";

        public static boolean hasNodes(Environment environment) {
            return environment.containsProperty("keptlog.cluster.nodes")
                    || environment.containsProperty("keptlog.cluster.nodes[0]");
        }

        boolean isOn() {
            return nodes != null || metadataUri != null;
        }

        @Override
        public String toString() {
            return "Cluster[]";
        }
    }

    /**
     * The SQS API and its access keys.
     *
     * @param masterSecret A random text of at least 32 characters, the same on all brokers. It goes into the secrets of new access keys and is
     *     never stored, so that nobody can compute them from the data directory or the archive. Those keys stop working without it.
     *     A server with an archive needs it for access keys, or else the value {@code none}, which leaves them unprotected.
     * @param acceptUnenforcedAttributes Lets queues store and report {@code Policy} and the attributes for encryption, as Terraform modules
     *     expect. They have no effect: nothing is encrypted, and no policy is checked.
     */
    public record Sqs(
            @Nullable String masterSecret,
            @DefaultValue("false") boolean acceptUnenforcedAttributes) {
        private static final int MASTER_SECRET_MIN_CHARS = 32;

        public Sqs {
            if (masterSecret != null
                    && !masterSecret.equals(AccessKeyService.NO_MASTER_SECRET)
                    && masterSecret.length() < MASTER_SECRET_MIN_CHARS) {
                throw refused(
                        "sqs.master-secret",
                        "must have at least " + MASTER_SECRET_MIN_CHARS
                                + " characters, or be none; 'openssl rand -hex 32' makes one");
            }
        }

        @Override
        public String toString() {
            return "Sqs[]";
        }
    }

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
        issuers = Map.copyOf(issuers);
        requireIssuers(issuers);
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

    public HeapBudget heap() {
        return HeapBudget.ofProcess(cluster.isOn());
    }

    public HeapShares heapShares(boolean tls) {
        return new HeapShares(heap(), OpenFileLimit.ofProcess(), tls);
    }

    public long pendingBytes() {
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

    private static void requireIssuers(Map<String, TrustedIssuer> issuers) {
        var seen = new HashSet<List<String>>();
        issuers.forEach((name, issuer) -> {
            String setting = "issuers." + name;
            if (!name.matches("[a-z][a-z0-9-]{0,49}")) {
                throw refused(
                        setting,
                        "needs a name of up to 50 lower-case letters, digits and hyphens that begins with a letter");
            }
            if (!IssuerClient.isProtected(issuer.url) || issuer.url.matches(".*[?#].*")) {
                throw refused(
                        setting + ".url",
                        "must be a URL with https, or with http on loopback, and without credentials or a query");
            }
            if (issuer.audience.isBlank()) {
                throw refused(
                        setting + ".audience", "is required, because tokens for other services must not work here");
            }
            requireBetween(
                    setting + ".max-session",
                    issuer.maxSession,
                    Duration.ofSeconds(TemporaryKeys.LIFETIME_MIN_SECONDS),
                    Duration.ofSeconds(TemporaryKeys.LIFETIME_MAX_SECONDS));
            if (!seen.add(List.of(issuer.url, issuer.audience))) {
                throw refused(setting, "has the same url and audience as another issuer");
            }
        });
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
            var _ = new TrustedProxies(proxies);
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
    public record HeapShares(HeapBudget heap, OpenFileLimit openFiles, boolean tls) {
        private static final int CONNECTIONS_MIN = 64;
        /** This part of the connections' share is left for requests when all readers wait. */
        private static final int BUSY_PART = 12;

        /** For request bodies being processed: their share, but at least enough for the largest body. */
        long bodyBytes(long largestBodyBytes) {
            return Math.max(RequestBudget.heldBy(largestBodyBytes), heap.bytes(Share.BODIES));
        }

        /** All connections together take at most their share of the heap and of the open files. */
        public int connections() {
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
        public long connectionMemoryBytes(int connections, int readers) {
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
