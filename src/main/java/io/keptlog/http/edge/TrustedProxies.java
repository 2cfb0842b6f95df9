// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.google.common.primitives.Ints;
import jakarta.servlet.ServletException;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import org.apache.catalina.Globals;
import org.apache.catalina.Valve;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.util.NetMaskSet;
import org.apache.catalina.valves.RemoteIpValve;
import org.apache.catalina.valves.ValveBase;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;

/** Reverse proxies whose headers X-Forwarded-For, -Proto, -Host and -Port are trusted. From all other addresses, these headers are ignored. */
public final class TrustedProxies {
    private static final String FORWARDED_HOST = "X-Forwarded-Host";

    private final List<String> blocks;
    private final NetMaskSet addresses;

    /**
     * @param proxies addresses or CIDR blocks, IPv4 or IPv6; empty = none
     * @throws IllegalArgumentException with the first invalid entry as its message
     */
    public TrustedProxies(List<String> proxies) {
        blocks = proxies.stream().map(TrustedProxies::block).toList();
        addresses = NetMaskSet.parse(String.join(",", blocks));
    }

    /** Adds the prefix length if it is missing, because Tomcat takes entries without one for regular expressions. */
    private static String block(String proxy) {
        int slash = proxy.indexOf('/');
        try {
            int bits = InetAddress.ofLiteral(slash < 0 ? proxy : proxy.substring(0, slash))
                            .getAddress()
                            .length
                    * 8;
            int prefix = slash < 0 ? bits : Integer.parseInt(proxy.substring(slash + 1));
            if (prefix >= 0 && prefix <= bits) {
                return slash < 0 ? proxy + "/" + bits : proxy;
            }
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(proxy, e);
        }
        throw new IllegalArgumentException(proxy);
    }

    boolean contains(InetAddress address) {
        return addresses.contains(address);
    }

    /** Valves that give requests the client's address, scheme, host and port; empty when no proxy is trusted. */
    List<Valve> valves() {
        if (blocks.isEmpty()) {
            return List.of();
        }
        var forwarded = new RemoteIpValve();
        forwarded.setInternalProxies(String.join(",", blocks));
        forwarded.setHostHeader(FORWARDED_HOST);
        return List.of(forwarded, new OnlyAddresses(), new ForwardedPort());
    }

    /**
     * Gives a forwarded request the port that the client has called; Tomcat would always use the scheme's default. A port behind the host's name wins
     * over X-Forwarded-Port, which is often the port on which the proxy listens behind a port mapping.
     */
    private static final class ForwardedPort extends ValveBase {
        private static final int PORT_MAX = 65_535;

        ForwardedPort() {
            super(true);
        }

        @Override
        public void invoke(Request request, Response response) throws IOException, ServletException {
            if (request.getAttribute(Globals.REQUEST_FORWARDED_ATTRIBUTE) != null) {
                request.setServerPort(portOf(request));
            }
            getNext().invoke(request, response);
        }

        private static int portOf(Request request) {
            String name = request.getServerName() + ":";
            int port = portBehind(name, request.getHeader(FORWARDED_HOST));
            if (port == 0) {
                port = portBehind(name, request.getHeader(HttpHeaders.HOST));
            }
            if (port == 0) {
                port = portBehind("", request.getHeader("X-Forwarded-Port"));
            }
            if (port == 0) {
                port = request.isSecure() ? 443 : 80;
            }
            return port;
        }

        /** @return 0 unless the header is this prefix and a port */
        private static int portBehind(String prefix, @Nullable String header) {
            if (header == null || !header.regionMatches(true, 0, prefix, 0, prefix.length())) {
                return 0;
            }
            Integer port = Ints.tryParse(header.substring(prefix.length()));
            return port != null && port > 0 && port <= PORT_MAX ? port : 0;
        }
    }

    /** Some proxies send "unknown", or add a port. Then the proxy's own address is used. */
    private static final class OnlyAddresses extends ValveBase {
        OnlyAddresses() {
            super(true);
        }

        @Override
        public void invoke(Request request, Response response) throws IOException, ServletException {
            try {
                var _ = InetAddress.ofLiteral(request.getRemoteAddr());
            } catch (IllegalArgumentException e) {
                request.setRemoteAddr(request.getPeerAddr());
                request.setRemoteHost(request.getPeerAddr());
            }
            getNext().invoke(request, response);
        }
    }
}
