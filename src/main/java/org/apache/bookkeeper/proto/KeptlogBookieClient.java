// SPDX-License-Identifier: Apache-2.0
package org.apache.bookkeeper.proto;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import org.apache.bookkeeper.auth.AuthProviderFactoryFactory;
import org.apache.bookkeeper.auth.ClientAuthProvider;
import org.apache.bookkeeper.client.ClientContext;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.stats.StatsLogger;
import org.apache.bookkeeper.tls.SecurityException;
import org.apache.bookkeeper.tls.SecurityHandlerFactory;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Connections to bookies that give up a request for TLS on their own I/O thread. The library does that on the thread that
 * finds the time-out. It then waits for the I/O thread while it holds the connection's lock and that of its pending requests,
 * and the I/O thread needs both. This class is in the library's package because what it needs is package-private.
 */
@NullMarked
public final class KeptlogBookieClient extends BookieClientImpl {
    private final BookieClientImpl replaced;
    private final PerChannelBookieClientFactory factory;

    /** @param replaced the client that the library has made, and that its health check goes on asking */
    public KeptlogBookieClient(
            BookieClientImpl replaced,
            ClientConfiguration conf,
            EventLoopGroup loops,
            ClientContext context,
            StatsLogger stats,
            BookieAddressResolver resolver)
            throws IOException {
        super(
                conf,
                loops,
                context.getByteBufAllocator(),
                context.getMainWorkerPool(),
                context.getScheduler(),
                stats,
                resolver);
        this.replaced = replaced;
        ClientAuthProvider.Factory logins = AuthProviderFactoryFactory.newClientAuthProviderFactory(conf);
        ClientConfiguration v3 = new ClientConfiguration(conf).setUseV2WireProtocol(false);
        factory = (bookie, pool, tls, needsV3) ->
                new PerChannelBookieClient(
                        needsV3 ? v3 : conf,
                        context.getMainWorkerPool(),
                        loops,
                        context.getByteBufAllocator(),
                        bookie,
                        stats,
                        logins,
                        pool,
                        tls,
                        resolver) {
                    @Override
                    protected void failTLS(int code) {
                        Channel failed = channel;
                        if (failed == null) {
                            // The end of the connection fails the requests that wait for it.
                            return;
                        }
                        if (failed.eventLoop().inEventLoop()) {
                            super.failTLS(code);
                        } else {
                            failed.eventLoop().execute(() -> {
                                if (failed.equals(channel)) {
                                    super.failTLS(code);
                                }
                            });
                        }
                    }

                    @Override
                    public void disconnect() {
                        disconnect(false);
                    }
                };
    }

    @Override
    public PerChannelBookieClient create(
            BookieId bookie, PerChannelBookieClientPool pool, SecurityHandlerFactory tls, boolean needsV3)
            throws SecurityException {
        return factory.create(bookie, pool, tls, needsV3);
    }

    @Override
    public @Nullable PerChannelBookieClientPool lookupClient(BookieId bookie) {
        PerChannelBookieClientPool pool = super.lookupClient(bookie);
        if (pool != null && !replaced.channels.containsKey(bookie)) {
            replaced.channels.put(bookie, pool);
        }
        return pool;
    }
}
