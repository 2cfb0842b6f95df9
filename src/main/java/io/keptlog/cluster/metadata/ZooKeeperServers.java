// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import com.google.common.base.Suppliers;
import com.google.common.net.HostAndPort;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.FourLetterWordMain;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.common.X509Exception;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks each configured ZooKeeper server for its role and its number of nodes, because a session reaches only one
 * server. It uses the command {@code srvr}, which ZooKeeper always allows. Thread-safe.
 */
public final class ZooKeeperServers {
    private static final Logger LOG = LoggerFactory.getLogger(ZooKeeperServers.class);

    private static final int ANSWER_MILLIS = 2_000;
    private static final Duration FRESH = Duration.ofSeconds(2);
    /**
     * Finds the role in an answer. It does not match for a server outside the quorum, which names no mode or says
     * read-only.
     */
    private static final Pattern ROLE = Pattern.compile("(?m)^Mode: (leader|follower|observer|standalone)$");

    private static final Pattern ZNODES = Pattern.compile("(?m)^Node count: (\\d{1,18})$");

    private final Supplier<List<ZooKeeperView>> views;

    /** @param uri for example {@code zk:one:2181,two:2181} */
    public ZooKeeperServers(String uri) {
        List<InetSocketAddress> servers = new ConnectStringParser(ZooKeeperStore.servers(uri)).getServerAddresses();
        views = Suppliers.memoizeWithExpiration(() -> askAll(servers), FRESH.plusMillis(ANSWER_MILLIS));
    }

    /** Returns the servers in the order in which they are configured. The answers can be a few seconds old. */
    public List<ZooKeeperView> list() {
        return views.get();
    }

    private static List<ZooKeeperView> askAll(List<InetSocketAddress> servers) {
        var answers = servers.stream().map(ZooKeeperServers::ask).toList();
        return answers.stream().map(CompletableFuture::join).toList();
    }

    private static CompletableFuture<ZooKeeperView> ask(InetSocketAddress server) {
        String address =
                HostAndPort.fromParts(server.getHostString(), server.getPort()).toString();
        return CompletableFuture.supplyAsync(() -> view(server, address), Thread::startVirtualThread)
                .completeOnTimeout(new ZooKeeperView(address, null), ANSWER_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static ZooKeeperView view(InetSocketAddress server, String address) {
        try {
            String answer = FourLetterWordMain.send4LetterWord(
                    server.getHostString(), server.getPort(), "srvr", new ZKClientConfig(), ANSWER_MILLIS);
            var mode = ROLE.matcher(answer);
            var znodes = ZNODES.matcher(answer);
            return new ZooKeeperView(
                    address, mode.find() ? mode.group(1) : null, znodes.find() ? Long.parseLong(znodes.group(1)) : 0);
        } catch (IOException | X509Exception e) {
            LOG.debug("ZooKeeper server {} does not answer: {}", server, e.toString());
            return new ZooKeeperView(address, null);
        }
    }
}
