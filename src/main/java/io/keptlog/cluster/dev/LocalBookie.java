// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.dev;

import com.sun.net.httpserver.HttpExchange;
import io.keptlog.cluster.bookies.RepairableLedgerStorage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executors;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.http.HttpRouter;
import org.apache.bookkeeper.http.HttpServer;
import org.apache.bookkeeper.http.HttpServerConfiguration;
import org.apache.bookkeeper.http.HttpServiceProvider;
import org.apache.bookkeeper.http.service.HttpServiceRequest;
import org.apache.bookkeeper.replication.AutoRecoveryMain;
import org.apache.bookkeeper.server.EmbeddedServer;
import org.apache.bookkeeper.server.conf.BookieConfiguration;
import org.jspecify.annotations.Nullable;

/**
 * A bookie for development and tests, with small buffers, so that several fit on one machine. It syncs its journal before it answers, as in production.
 */
public final class LocalBookie implements AutoCloseable {
    private final EmbeddedServer server;
    private final String id;
    private final int port;

    /**
     * @param metadataUri for example {@code zk+hierarchical://127.0.0.1:2181/ledgers}
     * @param host the address of this machine that brokers connect to
     * @param port 0 for any free port
     * @param journalSync false to see how brokers treat such a bookie
     */
    public LocalBookie(String metadataUri, Path directory, String host, int port, boolean journalSync)
            throws Exception {
        this(metadataUri, directory, host, port, Map.of("journalSyncData", Boolean.toString(journalSync)));
    }

    /**
     * @param settings as in a bookie's configuration file; they replace the ones chosen here
     */
    public LocalBookie(String metadataUri, Path directory, String host, int port, Map<String, String> settings)
            throws Exception {
        Files.createDirectories(directory);
        this.port = port == 0 ? FreePorts.next() : port;
        ServerConfiguration conf = configuration(metadataUri, directory, host, this.port);
        settings.forEach(conf::setProperty);
        id = settings.getOrDefault("bookieId", host + ":" + this.port);
        server = EmbeddedServer.builder(new BookieConfiguration(conf)).build();
        server.getLifecycleComponentStack().start();
    }

    private static ServerConfiguration configuration(String metadataUri, Path directory, String host, int port)
            throws Exception {
        var conf = new ServerConfiguration();
        conf.setMetadataServiceUri(metadataUri);
        conf.setBookiePort(port);
        conf.setAdvertisedAddress(host);
        // Without an interface, a bookie listens on all addresses. With any, it listens on the advertised one.
        conf.setListeningInterface("default");
        conf.setAllowLoopback(true);
        conf.setJournalDirName(directory.resolve("journal").toString());
        conf.setLedgerDirNames(new String[] {directory.resolve("ledgers").toString()});
        conf.setLedgerStorageClass(RepairableLedgerStorage.class.getName());
        // Several JVMs start at once, and on a small machine a shorter session would expire meanwhile.
        conf.setZkTimeout(10_000);
        // By default, it waits for a whole session timeout before it registers again.
        conf.setZkRetryBackoffStartMs(100);
        conf.setZkRetryBackoffMaxMs(1_000);
        // This needs access to internals of the JDK.
        conf.setJournalRemovePagesFromCache(false);
        // Answers without waiting for more entries when its queue is empty.
        conf.setJournalFlushWhenQueueEmpty(true);
        conf.setProperty("journalPreAllocSizeMB", 4);
        conf.setJournalWriteBufferSizeKB(256);
        conf.setMaxJournalSizeMB(64);
        conf.setEntryLogSizeLimit(64L << 20);
        conf.setSkipListSizeLimit(8 << 20);
        conf.setWriteBufferBytes(256 << 10);
        // By default, it makes a system call for every 512 bytes of an entry.
        conf.setReadBufferBytes(32 << 10);
        conf.setNumAddWorkerThreads(1);
        conf.setNumReadWorkerThreads(2);
        conf.setNumHighPriorityWorkerThreads(1);
        conf.setServerNumIOThreads(2);
        conf.setDiskUsageThreshold(0.99f);
        conf.setDiskUsageWarnThreshold(0.98f);
        conf.setProperty("allowStorageExpansion", true);
        conf.setHttpServerEnabled(true);
        conf.setHttpServerPort(FreePorts.next());
        conf.setProperty("httpServerHost", host);
        conf.setProperty("httpServerClass", BookieAdminServer.class.getName());
        conf.setStatsProviderClass(org.apache.bookkeeper.stats.prometheus.PrometheusMetricsProvider.class);
        conf.setProperty("prometheusStatsHttpEnable", false);
        return conf;
    }

    /** Creates BookKeeper's root in the metadata store. It must not exist yet. */
    public static void format(String metadataUri) throws Exception {
        var conf = new ServerConfiguration();
        conf.setMetadataServiceUri(metadataUri);
        if (!BookKeeperAdmin.initNewCluster(conf)) {
            throw new IllegalStateException("the cluster's root cannot be made at " + metadataUri);
        }
    }

    public int port() {
        return port;
    }

    /** False once it has shut itself down, for example because it could not register in a new session. */
    public boolean isAlive() {
        return server.getBookieService().getServer().isRunning();
    }

    /** The bookie's ID in the cluster. */
    public String id() {
        return id;
    }

    @Override
    public void close() {
        server.getLifecycleComponentStack().close();
    }

    /**
     * The bookie's admin server, on the JDK's own HTTP server and with BookKeeper's paths for heartbeat, configuration, metrics and free disk space. BookKeeper creates it by
     * its class name.
     */
    public static final class BookieAdminServer implements HttpServer {
        private static final Map<String, ApiType> PATHS = Map.of(
                HttpRouter.HEARTBEAT, ApiType.HEARTBEAT,
                HttpRouter.SERVER_CONFIG, ApiType.SERVER_CONFIG,
                HttpRouter.METRICS, ApiType.METRICS,
                HttpRouter.BOOKIE_INFO, ApiType.BOOKIE_INFO);

        private @Nullable HttpServiceProvider provider;
        private com.sun.net.httpserver.@Nullable HttpServer server;

        @Override
        public void initialize(HttpServiceProvider provider) {
            this.provider = provider;
        }

        @Override
        public boolean startServer(int port) {
            return startServer(port, "127.0.0.1");
        }

        @Override
        public boolean startServer(int port, String host, HttpServerConfiguration configuration) {
            return startServer(port, host);
        }

        @Override
        public boolean startServer(int port, String host) {
            try {
                var made = com.sun.net.httpserver.HttpServer.create(new InetSocketAddress(host, port), 16);
                made.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
                PATHS.forEach((path, type) -> made.createContext(path, exchange -> answer(exchange, type)));
                made.start();
                server = made;
                return true;
            } catch (IOException e) {
                throw new UncheckedIOException("admin port " + port, e);
            }
        }

        private void answer(HttpExchange exchange, ApiType type) throws IOException {
            try (exchange) {
                if (!exchange.getRequestMethod().equals("GET")) {
                    exchange.sendResponseHeaders(405, -1);
                    return;
                }
                var service = Objects.requireNonNull(provider).provideHttpEndpointService(type);
                var reply = service.handle(new HttpServiceRequest(null, Method.GET, Map.of()));
                byte[] body =
                        reply.getBody() == null ? new byte[0] : reply.getBody().getBytes(StandardCharsets.UTF_8);
                exchange.sendResponseHeaders(reply.getStatusCode(), body.length == 0 ? -1 : body.length);
                if (body.length > 0) {
                    exchange.getResponseBody().write(body);
                }
            } catch (IOException e) {
                throw e;
            } catch (Exception e) {
                throw new IOException(type + " failed", e);
            }
        }

        /** The provider has a BookKeeper client of its own, and nobody else closes it. */
        @Override
        public void stopServer() {
            if (server != null) {
                server.stop(0);
            }
            try {
                Objects.requireNonNull(provider).close();
            } catch (IOException e) {
                throw new UncheckedIOException("admin port", e);
            }
        }

        @Override
        public boolean isRunning() {
            return server != null;
        }
    }

    /**
     * Copies the ledgers of lost bookies to other bookies. Run it in a process of its own: when its ZooKeeper session expires, it ends, and a bookie in the same process
     * would end with it.
     */
    public static final class LocalAutoRecovery implements AutoCloseable {
        private final AutoRecoveryMain main;

        public LocalAutoRecovery(String metadataUri) throws Exception {
            var conf = new ServerConfiguration();
            conf.setMetadataServiceUri(metadataUri);
            conf.setZkTimeout(10_000);
            conf.setHttpServerEnabled(false);
            conf.setAllowLoopback(true);
            conf.setAdvertisedAddress("127.0.0.1");
            main = new AutoRecoveryMain(conf);
            main.start();
        }

        public boolean running() {
            return main.isAutoRecoveryRunning();
        }

        @Override
        public void close() {
            main.shutdown();
        }
    }
}
