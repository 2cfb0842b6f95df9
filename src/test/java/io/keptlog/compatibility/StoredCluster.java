// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.cluster.LocalCluster;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.zip.GZIPInputStream;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.client.api.DigestType;
import org.apache.bookkeeper.client.api.LedgerEntries;
import org.apache.bookkeeper.client.api.LedgerEntry;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.apache.bookkeeper.client.api.WriteAdvHandle;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.meta.LedgerMetadataSerDe;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import tools.jackson.databind.json.JsonMapper;

/**
 * What Keptlog keeps in ZooKeeper and BookKeeper, as raw bytes in a zip file: {@code metadata/…} has the values by their paths, {@code
 * ledgers/{id}/{entry}} the entries and {@code ledgers/{id}/metadata} what BookKeeper knows of the ledger. Uses only the libraries, no class of Keptlog.
 */
final class StoredCluster implements AutoCloseable {
    private static final String[] ROOTS = {"/keptlog", "/managed-ledgers"};
    private static final String CATALOG = "/keptlog/catalog";
    private static final String METADATA = "metadata";
    private static final byte[] NO_PASSWORD = new byte[0];

    private final ZooKeeper zooKeeper;
    private final BookKeeper bookKeeper;

    StoredCluster(LocalCluster cluster) throws Exception {
        zooKeeper = new ZooKeeper(cluster.metadataUri().substring("zk:".length()), 30_000, event -> {});
        bookKeeper = new BookKeeper(new ClientConfiguration().setMetadataServiceUri(cluster.bookKeeperUri()));
    }

    /** Only for a catalog of format 2 or later, which is compressed. */
    int catalogFormat() throws Exception {
        try (var json = new GZIPInputStream(new ByteArrayInputStream(zooKeeper.getData(CATALOG, false, null)))) {
            return JsonMapper.shared().readTree(json).get("format").asInt();
        }
    }

    /** No broker may be running. */
    void save(Path zip) throws Exception {
        var entries = new TreeMap<String, byte[]>();
        for (String root : ROOTS) {
            saveValues(root, entries);
        }
        try (var admin = new BookKeeperAdmin(bookKeeper)) {
            for (long ledgerId : admin.listLedgers()) {
                saveLedger(ledgerId, entries);
            }
        }
        Archive.write(zip, entries);
    }

    private void saveValues(String path, Map<String, byte[]> entries) throws Exception {
        var stat = new Stat();
        byte[] value = zooKeeper.getData(path, false, stat);
        if (value != null && value.length > 0 && stat.getEphemeralOwner() == 0) {
            entries.put(METADATA + path, value);
        }
        for (String child : zooKeeper.getChildren(path, false)) {
            saveValues(path + "/" + child, entries);
        }
    }

    private void saveLedger(long ledgerId, Map<String, byte[]> entries) throws Exception {
        String directory = "ledgers/" + ledgerId + "/";
        try (ReadHandle ledger = bookKeeper
                .newOpenLedgerOp()
                .withLedgerId(ledgerId)
                .withRecovery(true)
                .withDigestType(DigestType.CRC32C)
                .withPassword(NO_PASSWORD)
                .execute()
                .get()) {
            entries.put(directory + METADATA, new LedgerMetadataSerDe().serialize(ledger.getLedgerMetadata()));
            if (ledger.getLastAddConfirmed() >= 0) {
                try (LedgerEntries read = ledger.read(0, ledger.getLastAddConfirmed())) {
                    for (LedgerEntry entry : read) {
                        entries.put(directory + entry.getEntryId(), entry.getEntryBytes());
                    }
                }
            }
        }
    }

    void restore(Path zip) throws Exception {
        Map<String, byte[]> entries = Archive.read(zip);
        long highest = -1;
        for (Map.Entry<String, byte[]> entry : entries.entrySet()) {
            String name = entry.getKey();
            if (name.startsWith(METADATA)) {
                restoreValue(name.substring(METADATA.length()), entry.getValue());
            } else if (name.endsWith(METADATA)) {
                long ledgerId = Long.parseLong(name.split("/")[1]);
                restoreLedger(ledgerId, entry.getValue(), entries);
                highest = Math.max(highest, ledgerId);
            }
        }
        useUpLedgerIds(highest);
    }

    /** A bookie keeps the entries of a deleted ledger for a while, so a broker must never be given the number of a restored one. */
    private void useUpLedgerIds(long highest) throws Exception {
        long ledgerId = -1;
        while (ledgerId <= highest) {
            try (WriteHandle unused = bookKeeper
                    .newCreateLedgerOp()
                    .withEnsembleSize(1)
                    .withWriteQuorumSize(1)
                    .withAckQuorumSize(1)
                    .withPassword(NO_PASSWORD)
                    .execute()
                    .get()) {
                ledgerId = unused.getId();
            }
            bookKeeper.newDeleteLedgerOp().withLedgerId(ledgerId).execute().get();
        }
    }

    private void restoreValue(String path, byte[] value) throws Exception {
        for (int slash = path.indexOf('/', 1); slash > 0; slash = path.indexOf('/', slash + 1)) {
            create(path.substring(0, slash), new byte[0]);
        }
        create(path, value);
        zooKeeper.setData(path, value, -1);
    }

    private void create(String path, byte[] value) throws Exception {
        try {
            zooKeeper.create(path, value, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        } catch (KeeperException.NodeExistsException e) {
            // The parent of a value before.
        }
    }

    private void restoreLedger(long ledgerId, byte[] metadata, Map<String, byte[]> entries) throws Exception {
        String directory = "ledgers/" + ledgerId + "/";
        LedgerMetadata was = parse(ledgerId, metadata);
        try (WriteAdvHandle ledger = bookKeeper
                .newCreateLedgerOp()
                .withEnsembleSize(was.getEnsembleSize())
                .withWriteQuorumSize(was.getWriteQuorumSize())
                .withAckQuorumSize(was.getAckQuorumSize())
                .withDigestType(DigestType.CRC32C)
                .withPassword(NO_PASSWORD)
                .withCustomMetadata(was.getCustomMetadata())
                .makeAdv()
                .withLedgerId(ledgerId)
                .execute()
                .get()) {
            for (long entry = 0; entries.containsKey(directory + entry); entry++) {
                ledger.write(entry, entries.get(directory + entry));
            }
        }
    }

    private static LedgerMetadata parse(long ledgerId, byte[] metadata) throws IOException {
        return new LedgerMetadataSerDe().parseConfig(metadata, ledgerId, Optional.empty());
    }

    @Override
    public void close() throws Exception {
        bookKeeper.close();
        zooKeeper.close();
    }
}
