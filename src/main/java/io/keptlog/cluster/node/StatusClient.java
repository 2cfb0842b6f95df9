// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.base.Throwables;
import com.google.common.collect.Maps;
import io.keptlog.cluster.node.NodeAnswer.Differs;
import io.keptlog.cluster.node.NodeAnswer.Silent;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.channels.UnresolvedAddressException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Asks the {@link StatusServer} of the other listed nodes. Thread-safe. */
final class StatusClient implements AutoCloseable {
    private static final Duration CONNECT = Duration.ofSeconds(2);
    private static final Duration ANSWER = Duration.ofSeconds(3);
    private static final int REPLY_MAX_BYTES = 16 << 10;

    private final List<NodeAddress> others;
    private final NodeLogin login;
    private final HttpClient http;

    StatusClient(List<NodeAddress> others, NodeLogin login) {
        this.others = others;
        this.login = login;
        this.http = login.httpClient().connectTimeout(CONNECT).build();
    }

    Map<NodeAddress, NodeAnswer> askAll(NodeState own) {
        return askAll(own, ANSWER);
    }

    Map<NodeAddress, NodeAnswer> askAll(NodeState own, Duration wait) {
        var asked = Maps.toMap(
                others, node -> CompletableFuture.supplyAsync(() -> ask(node, own, wait), Thread::startVirtualThread));
        return Map.copyOf(Maps.transformValues(asked, CompletableFuture::join));
    }

    private NodeAnswer ask(NodeAddress node, NodeState own, Duration wait) {
        try {
            HttpResponse<String> reply = get(node, Deadline.in(wait));
            return switch (reply.statusCode()) {
                case HttpURLConnection.HTTP_OK ->
                    NodeAnswer.compare(own, node, JsonMapper.shared().readValue(reply.body(), NodeState.class));
                case StatusServer.REFUSED_BEFORE_JOINING, StatusServer.REFUSED_BY_MEMBER ->
                    new Differs(
                            "has another keptlog.cluster.secret", reply.statusCode() == StatusServer.REFUSED_BY_MEMBER);
                default -> new Silent("is the address of another program");
            };
        } catch (IOException | ExecutionException | TimeoutException | JacksonException e) {
            return new Silent(why(e));
        }
    }

    HttpResponse<String> get(NodeAddress node, Deadline deadline)
            throws IOException, ExecutionException, TimeoutException {
        var sent = http.sendAsync(
                login.request(node.at(NodeAddress.Port.STATUS), StatusServer.STATE)
                        .build(),
                BodyHandlers.limiting(BodyHandlers.ofString(), REPLY_MAX_BYTES));
        try {
            return deadline.get(sent);
        } finally {
            sent.cancel(true);
        }
    }

    private String why(Exception failure) {
        Throwable root = Throwables.getRootCause(failure);
        if (root instanceof UnresolvedAddressException || root instanceof UnknownHostException) {
            return "has a name that does not resolve";
        }
        String silent = "does not answer";
        return switch (Objects.requireNonNullElse(failure.getCause(), failure)) {
            case SSLException e ->
                "fails the TLS handshake (" + e.getMessage() + "); check keptlog.cluster.ssl-bundle on both nodes";
            case HttpConnectTimeoutException e ->
                login.tls() == null ? silent : silent + ", or has no keptlog.cluster.ssl-bundle";
            case ConnectException e -> silent;
            case TimeoutException e -> silent;
            default -> "gives no valid answer; check that keptlog.cluster.ssl-bundle is set on all nodes or on none";
        };
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
