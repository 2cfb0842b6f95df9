// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a server's URL.
 *
 * @param host without the brackets of an IPv6 address
 * @param authority the value of the Host header
 * @param prefix of every path, percent-encoded and without a slash at its end
 */
record Endpoint(URI url, boolean encrypted, String host, int port, String authority, String prefix) {
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;

    static Endpoint of(String base) {
        URI url = URI.create(URI.create(base).toASCIIString());
        boolean encrypted = url.getScheme().equalsIgnoreCase("https");
        int usualPort = encrypted ? HTTPS_PORT : HTTP_PORT;
        int port = url.getPort() < 0 ? usualPort : url.getPort();
        String host = url.getHost();
        return new Endpoint(
                url,
                encrypted,
                host.startsWith("[") ? host.substring(1, host.length() - 1) : host,
                port,
                port == usualPort ? host : host + ":" + port,
                url.getRawPath());
    }

    /** The HTTP proxy that the Java runtime chooses, for example by {@code https.proxyHost}; null for none. */
    @Nullable
    InetSocketAddress proxy() {
        ProxySelector selector = ProxySelector.getDefault();
        List<Proxy> proxies = selector == null ? List.of() : selector.select(url);
        return !proxies.isEmpty() && proxies.get(0).type() == Proxy.Type.HTTP
                ? (InetSocketAddress) proxies.get(0).address()
                : null;
    }
}
