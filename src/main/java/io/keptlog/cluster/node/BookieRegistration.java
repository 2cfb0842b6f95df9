// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.metadata.DefaultQuorums;
import io.keptlog.cluster.metadata.MoveCounter;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Deadline;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.bookkeeper.bookie.BookieException;
import org.apache.bookkeeper.bookie.BookieImpl;
import org.apache.bookkeeper.bookie.Cookie;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.discover.ZKRegistrationManager;
import org.apache.bookkeeper.meta.AbstractZkLedgerManagerFactory;
import org.apache.bookkeeper.meta.LedgerManagerFactory;
import org.apache.bookkeeper.meta.ZkLayoutManager;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.versioning.Version;
import org.apache.bookkeeper.versioning.Versioned;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The values of a node's bookie in ZooKeeper. */
final class BookieRegistration extends ZKRegistrationManager {
    static final String ROOT = "/ledgers";

    private static final Logger LOG = LoggerFactory.getLogger(BookieRegistration.class);

    private final ServerConfiguration conf;
    private final ZooKeeper zooKeeper;
    private final NodeAddress self;

    BookieRegistration(ServerConfiguration conf, ZooKeeper zooKeeper, NodeAddress self) {
        super(conf, zooKeeper);
        this.conf = conf;
        this.zooKeeper = zooKeeper;
        this.self = self;
    }

    /** Creates BookKeeper's root unless it exists, and returns the ID of the cluster. That is one transaction, so all nodes may try it at once. */
    String formatOnce() throws Exception {
        try {
            if (zooKeeper.exists(ROOT, false) == null) {
                DefaultQuorums.storeForNewCluster(zooKeeper);
                if (initNewCluster()) {
                    LOG.info("The nodes have formed a new cluster.");
                }
            }
        } catch (KeeperException.NodeExistsException e) {
            LOG.debug("another node has formatted the cluster");
        }
        return getClusterInstanceId();
    }

    long moves(Deadline deadline) {
        return MoveCounter.read(zooKeeper, deadline);
    }

    LedgerManagerFactory ledgers() throws IOException, InterruptedException {
        return AbstractZkLedgerManagerFactory.newLedgerManagerFactory(
                conf, new ZkLayoutManager(zooKeeper, ROOT, ZooDefs.Ids.OPEN_ACL_UNSAFE));
    }

    /**
     * Lets the bookie pass its cookie check with an empty disk or in a moved directory. {@link NodeDirectory} has checked whose data this is, and brokers do not
     * take one bookie's word that an entry never existed (docs/adr/0181).
     */
    void renewCookie(NodeDirectory directory) throws BookieException, IOException {
        Cookie cookie = Cookie.generateCookie(conf)
                .setInstanceId(getClusterInstanceId())
                .build();
        for (Path part : List.of(directory.ledgers(), directory.bookieJournal())) {
            File current = BookieImpl.getCurrentDirectory(part.toFile());
            BookieImpl.checkDirectoryStructure(current);
            cookie.writeToDirectory(current);
        }
        try {
            Versioned<Cookie> stored = Cookie.readFromRegistrationManager(this, conf);
            if (!stored.getValue().equals(cookie)) {
                cookie.writeToRegistrationManager(this, conf, stored.getVersion());
            }
        } catch (BookieException.CookieNotFoundException e) {
            cookie.writeToRegistrationManager(this, conf, Version.NEW);
        }
    }

    /** Adds the {@link StatusServer} as the bookie's admin server. */
    @Override
    public void registerBookie(BookieId id, boolean readOnly, BookieServiceInfo info) throws BookieException {
        var endpoints = new ArrayList<>(info.getEndpoints());
        endpoints.add(
                new BookieServiceInfo.Endpoint("httpserver", self.port(), self.host(), "http", List.of(), List.of()));
        super.registerBookie(id, readOnly, new BookieServiceInfo(info.getProperties(), endpoints));
    }

    /**
     * Removes the registration of a former session, and returns whether the present one has one. BookKeeper would wait for one session timeout and then end
     * the bookie, but each election prolongs that session.
     */
    @Override
    protected boolean checkRegNodeAndWaitExpired(String path) throws IOException {
        try {
            Stat found = zooKeeper.exists(path, false);
            if (found == null || found.getEphemeralOwner() == zooKeeper.getSessionId()) {
                return found != null;
            }
            zooKeeper.delete(path, -1);
            return false;
        } catch (KeeperException.NoNodeException e) {
            return false;
        } catch (KeeperException e) {
            throw new IOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
