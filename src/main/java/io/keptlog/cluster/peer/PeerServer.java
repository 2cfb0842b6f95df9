// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.common.collect.Lists;
import io.grpc.Grpc;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerCredentials;
import io.grpc.ServerInterceptor;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Accepts the requests of other brokers, each on a virtual thread. Every request must prove the cluster's secret. A connection that has not done so is closed
 * after a few seconds, and there can be only a few of them.
 */
public final class PeerServer implements AutoCloseable {
    /** Connections to the port for brokers that have not yet proven to come from a broker. */
    static final int PEER_CONNECTIONS_UNPROVEN_MAX = 64;

    private static final int PROVE_SECONDS = 5;
    private static final int KEEP_ALIVE_SECONDS = 2;
    private static final int STOP_MILLIS = 2_000;
    /** Interrupted requests still get an answer. */
    private static final int QUIET_MILLIS = 100;

    /** By the address of the other side, oldest first. */
    private final LinkedHashMap<SocketAddress, Channel> unproven = new LinkedHashMap<>();

    private final ExecutorService executor = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("peer-", 0).factory());
    private final EventLoopGroup eventLoops = new MultiThreadIoEventLoopGroup(NioIoHandler.newFactory());
    private final Server server;
    private volatile List<ServerServiceDefinition> services = List.of();

    /**
     * Listens, but refuses all requests until {@link #start}.
     *
     * @param port 0 for any free one
     * @param credentials TLS, or {@link io.grpc.InsecureServerCredentials}
     */
    public PeerServer(String host, int port, ClusterSecret secret, ServerCredentials credentials) throws IOException {
        server = NettyServerBuilder.forAddress(new InetSocketAddress(host, port), credentials)
                .bossEventLoopGroup(eventLoops)
                .workerEventLoopGroup(eventLoops)
                .channelFactory(Listener::new)
                .executor(executor)
                .handshakeTimeout(PROVE_SECONDS, TimeUnit.SECONDS)
                .permitKeepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .maxInboundMessageSize(PeerCodec.PEER_MESSAGE_MAX_BYTES)
                .intercept(new Guard(secret))
                .fallbackHandlerRegistry(new HandlerRegistry() {
                    @Override
                    public @Nullable ServerMethodDefinition<?, ?> lookupMethod(
                            String method, @Nullable String authority) {
                        return services.stream()
                                .map(service -> service.getMethod(method))
                                .filter(Objects::nonNull)
                                .findFirst()
                                .orElse(null);
                    }
                })
                .build()
                .start();
    }

    public int port() {
        return server.getPort();
    }

    public void start(PeerService answers, ServerServiceDefinition... others) {
        services = Lists.asList(answers.bindService(), others);
    }

    /** Limits the connections that have not proven anything: a new one replaces the oldest, because a broker proves itself at once. */
    private final class Listener extends NioServerSocketChannel {
        @Override
        protected int doReadMessages(List<Object> accepted) throws Exception {
            int count = super.doReadMessages(accepted);
            if (count > 0) {
                watch((Channel) accepted.getLast());
            }
            return count;
        }

        private void watch(Channel connection) {
            SocketAddress from = connection.remoteAddress();
            SocketAddress oldest = null;
            synchronized (unproven) {
                unproven.put(from, connection);
                if (unproven.size() > PEER_CONNECTIONS_UNPROVEN_MAX) {
                    oldest = unproven.firstEntry().getKey();
                }
            }
            if (oldest != null) {
                closeUnproven(oldest);
            }
            var _ = eventLoop().schedule(() -> closeUnproven(from), PROVE_SECONDS, TimeUnit.SECONDS);
        }
    }

    private void closeUnproven(SocketAddress from) {
        Channel connection = removeUnproven(from);
        if (connection != null) {
            var _ = connection.close();
        }
    }

    private @Nullable Channel removeUnproven(SocketAddress from) {
        synchronized (unproven) {
            return unproven.remove(from);
        }
    }

    private final class Guard implements ServerInterceptor {
        private final ClusterSecret secret;

        Guard(ClusterSecret secret) {
            this.secret = secret;
        }

        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            if (!secret.isProvenBy(headers)) {
                if (BrokerClocks.SERVICE.equals(call.getMethodDescriptor().getServiceName())
                        && secret.hasSigned(headers)) {
                    // The proof may be an old one, so the connection stays unproven.
                    return next.startCall(call, headers);
                }
                call.close(
                        Status.UNAUTHENTICATED.withDescription("This broker does not belong to the cluster."),
                        new Metadata());
                return new ServerCall.Listener<>() {};
            }
            SocketAddress from = call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR);
            if (from != null) {
                removeUnproven(from);
            }
            return next.startCall(call, headers);
        }
    }

    /** Lets running requests finish for a moment. */
    @Override
    public void close() {
        server.shutdown();
        try {
            server.awaitTermination(STOP_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        server.shutdownNow();
        executor.shutdownNow();
        var _ = eventLoops.shutdownGracefully(QUIET_MILLIS, STOP_MILLIS, TimeUnit.MILLISECONDS);
    }
}
