// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.base.Suppliers;
import com.google.common.collect.Range;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.support.ClusterErrors;
import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.bookkeeper.bookie.BookieImpl;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.http.HttpRouter;
import org.apache.bookkeeper.meta.LedgerManagerFactory;
import org.apache.bookkeeper.server.EmbeddedServer;
import org.apache.bookkeeper.server.conf.BookieConfiguration;
import tools.jackson.databind.json.JsonMapper;

/** A node's bookie. It runs no AutoRecovery, because the brokers restore missing copies. Thread-safe. */
final class EmbeddedBookie implements OwnBookie, AutoCloseable {
    private static final Duration SPACE_FRESH = Duration.ofSeconds(15);

    private final ServerConfiguration conf;
    private final EmbeddedServer server;
    private final SurplusCopies surplus;
    private final FailFastStorage storage;
    private final boolean hasOneDisk;
    private final Supplier<Space> space = Suppliers.memoizeWithExpiration(this::measure, SPACE_FRESH);

    /** @param failed is told of the first failed write or sync of the ledgers. One of the journal ends the bookie */
    EmbeddedBookie(ServerConfiguration conf, BookieRegistration registration, Consumer<IOException> failed)
            throws Exception {
        this.conf = conf;
        hasOneDisk = Files.getFileStore(conf.getLedgerDirs()[0].toPath())
                .equals(Files.getFileStore(conf.getJournalDirs()[0].toPath()));
        deleteEmptyDirectoriesIn(BookieImpl.getCurrentDirectory(conf.getLedgerDirs()[0]));
        LedgerManagerFactory ledgers = registration.ledgers();
        this.server = EmbeddedServer.builder(new BookieConfiguration(conf))
                .registrationManager(registration)
                .ledgerManagerFactory(ledgers)
                .diskChecker(new GrowingDiskChecker(conf))
                .build();
        storage = (FailFastStorage)
                server.getBookieService().getServer().getBookie().getLedgerStorage();
        var _ = storage.failure().thenAccept(failed);
        surplus = new SurplusCopies(
                storage, ledgers.newLedgerManager(), BookieImpl.getBookieId(conf), registration::moves);
    }

    /**
     * BookKeeper spreads its indexes over 65,536 directories, deletes none of them, and lists them all at each start. While
     * it runs, it could be about to put a file into an empty one.
     */
    private static void deleteEmptyDirectoriesIn(File parent) {
        for (File directory : Objects.requireNonNullElse(parent.listFiles(File::isDirectory), new File[0])) {
            if (!Files.isSymbolicLink(directory.toPath()) && !directory.delete()) {
                deleteEmptyDirectoriesIn(directory);
            }
        }
    }

    SurplusCopies surplus() {
        return surplus;
    }

    @Override
    public Map<Long, Range<Long>> takeBadCopies() {
        return storage.takeBadCopies();
    }

    @Override
    public Space space() {
        return space.get();
    }

    private Space measure() {
        File disk = conf.getLedgerDirs()[0];
        long ownBytes = bytesIn(disk) + (hasOneDisk ? bytesIn(conf.getJournalDirs()[0]) : 0);
        return new Space(
                conf.getBookieId(), disk.getTotalSpace(), disk.getTotalSpace() - disk.getUsableSpace() - ownBytes);
    }

    /** Leaves out the indexes, which are many small files in directories below. */
    private static long bytesIn(File directory) {
        try (Stream<Path> files =
                Files.list(BookieImpl.getCurrentDirectory(directory).toPath())) {
            return files.mapToLong(file -> file.toFile().length()).sum();
        } catch (IOException e) {
            throw ClusterErrors.unavailable(directory + " cannot be listed", e);
        }
    }

    /** Replays the journal, and registers the bookie. */
    void start() throws IOException {
        server.getLifecycleComponentStack().start();
        if (!isAlive()) {
            throw new IOException("the bookie has failed, and the log says why");
        }
    }

    boolean isAlive() {
        return server.getBookieService().getServer().isRunning();
    }

    /** The parts of BookKeeper's admin API that brokers read, by path. */
    Map<String, Supplier<String>> adminPages() {
        File disk = conf.getLedgerDirs()[0];
        JsonMapper json = JsonMapper.shared();
        return Map.of(
                HttpRouter.METRICS, this::metrics,
                HttpRouter.BOOKIE_INFO,
                        () -> json.writeValueAsString(
                                Map.of("freeSpace", disk.getUsableSpace(), "totalSpace", disk.getTotalSpace())),
                HttpRouter.SERVER_CONFIG,
                        () -> json.writeValueAsString(Map.of(
                                "journalSyncData", conf.getJournalSyncData(),
                                "journalWriteData", conf.getJournalWriteData(),
                                "journalDirectories", conf.getJournalDirNames()[0],
                                "ledgerDirectories", disk.getPath())));
    }

    private String metrics() {
        var text = new StringWriter();
        try {
            server.getStatsProvider().writeAllMetrics(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString();
    }

    @Override
    public void close() {
        server.getLifecycleComponentStack().close();
    }
}
