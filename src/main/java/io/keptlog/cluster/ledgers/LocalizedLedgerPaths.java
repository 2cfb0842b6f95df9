// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.List;
import java.util.regex.Pattern;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * BookKeeper writes the path of a ledger in ZooKeeper with the digits of the JVM's locale. This moves the ledgers that earlier releases created in
 * a locale such as Persian to where everybody looks for them. Each ledger moves atomically, so brokers can do it together and after a crash.
 */
final class LocalizedLedgerPaths {
    private static final Logger LOG = LoggerFactory.getLogger(LocalizedLedgerPaths.class);
    private static final Pattern LOCALIZED = Pattern.compile("[\\p{Nd}&&[^0-9]]+");

    private LocalizedLedgerPaths() {}

    static void rename(ZooKeeper zooKeeper, String root) throws KeeperException, InterruptedException {
        if (zooKeeper.exists(root, false) == null) {
            return;
        }
        for (String child : zooKeeper.getChildren(root, false)) {
            if (LOCALIZED.matcher(child).matches()) {
                move(zooKeeper, root + "/" + child, root + "/" + inAscii(child));
                LOG.warn("Renamed ledgers that were created in another locale: to={}/{}", root, inAscii(child));
            }
        }
    }

    private static void move(ZooKeeper zooKeeper, String from, String to) throws KeeperException, InterruptedException {
        try {
            var stat = new Stat();
            byte[] data = zooKeeper.getData(from, false, stat);
            Op create = Op.create(to, data, zooKeeper.getACL(from, new Stat()), CreateMode.PERSISTENT);
            if (stat.getDataLength() > 0) {
                zooKeeper.multi(List.of(create, Op.delete(from, stat.getVersion())));
                return;
            }
            try {
                zooKeeper.multi(List.of(create));
            } catch (KeeperException.NodeExistsException e) {
                LOG.debug("Other ledgers are there already: path={}", to);
            }
            for (String child : zooKeeper.getChildren(from, false)) {
                move(zooKeeper, from + "/" + child, to + "/" + inAscii(child));
            }
            zooKeeper.delete(from, -1);
        } catch (KeeperException.NoNodeException | KeeperException.NodeExistsException e) {
            if (zooKeeper.exists(from, false) != null) {
                throw e;
            }
            LOG.debug("Another broker was faster: path={}", to);
        }
    }

    private static String inAscii(String name) {
        var ascii = new StringBuilder();
        name.chars().forEach(c -> ascii.append((char) (Character.isDigit(c) ? '0' + Character.digit(c, 10) : c)));
        return ascii.toString();
    }
}
