// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import com.google.common.primitives.Ints;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.net.URLDecoder;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the proxy for a request as curl does: by the request's scheme, from {@code https_proxy}, {@code http_proxy} and {@code no_proxy}, in
 * lower or upper case. Java's own properties, such as {@code https.proxyHost}, come first. The SDK would take the proxy for HTTP whatever the
 * scheme, and know neither domains nor networks in {@code no_proxy}.
 */
record Proxies(Map<String, String> environment) {
    private static final Pattern URL = Pattern.compile("(?i)(?:http://)?(?:([^:/]*)(?::(?!//)(.*))?@)?([^/@]+)/?");
    private static final int DEFAULT_PORT = 80;

    record Route(Proxy proxy, @Nullable PasswordAuthentication login) {
        static final Route DIRECT = new Route(Proxy.NO_PROXY, null);
    }

    Route routeTo(URI target) throws IOException {
        String scheme = target.getScheme().toLowerCase(Locale.ROOT);
        if (System.getProperty(scheme + ".proxyHost") != null) {
            return new Route(
                    ProxySelector.getDefault().select(target).getFirst(),
                    login(System.getProperty(scheme + ".proxyUser"), System.getProperty(scheme + ".proxyPassword")));
        }
        String url = variable(scheme + "_proxy");
        if (url.isEmpty() || isExempt(target)) {
            return Route.DIRECT;
        }
        try {
            Matcher parts = URL.matcher(url);
            if (!parts.matches()) {
                throw new IllegalArgumentException();
            }
            HostAndPort address = HostAndPort.fromString(parts.group(3));
            return new Route(
                    new Proxy(
                            Proxy.Type.HTTP,
                            InetSocketAddress.createUnresolved(
                                    address.getHost(), address.getPortOrDefault(DEFAULT_PORT))),
                    login(decoded(parts.group(1)), decoded(parts.group(2))));
        } catch (IllegalArgumentException mayQuoteThePassword) {
            throw new IOException(
                    scheme.toUpperCase(Locale.ROOT)
                            + "_PROXY must look like http://host:3128 or http://user:password@host:3128, with %25 for a percent sign");
        }
    }

    private String variable(String name) {
        String lower = environment.getOrDefault(name, "").strip();
        return lower.isEmpty()
                ? environment.getOrDefault(name.toUpperCase(Locale.ROOT), "").strip()
                : lower;
    }

    private static @Nullable String decoded(@Nullable String text) {
        return text == null ? null : URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
    }

    private static @Nullable PasswordAuthentication login(@Nullable String user, @Nullable String password) {
        return user == null ? null : new PasswordAuthentication(user, (password == null ? "" : password).toCharArray());
    }

    private boolean isExempt(URI target) {
        // URI.getHost is null for a name with an underscore.
        HostAndPort address = HostAndPort.fromString(target.getAuthority().toLowerCase(Locale.ROOT));
        int port = address.getPortOrDefault(target.getScheme().equalsIgnoreCase("https") ? 443 : DEFAULT_PORT);
        return Splitter.onPattern("[,|\\s]")
                .omitEmptyStrings()
                .splitToStream(variable("no_proxy").toLowerCase(Locale.ROOT))
                .map(entry -> entry.replaceFirst(":" + port + "$", "").replaceAll("^\\*?\\.|[\\[\\]]", ""))
                .anyMatch(entry -> covers(entry, address.getHost()));
    }

    private static boolean covers(String entry, String host) {
        int slash = entry.indexOf('/');
        if (slash < 0) {
            return host.matches("(.*\\.)?" + Pattern.quote(entry).replace("*", "\\E.*\\Q"));
        }
        String network = entry.substring(0, slash);
        Integer bits = Ints.tryParse(entry.substring(slash + 1));
        if (bits == null || !InetAddresses.isInetAddress(network) || !InetAddresses.isInetAddress(host)) {
            return false;
        }
        byte[] first = InetAddresses.forString(network).getAddress();
        byte[] own = InetAddresses.forString(host).getAddress();
        return first.length == own.length
                && new BigInteger(1, first).xor(new BigInteger(1, own)).bitLength() <= own.length * Byte.SIZE - bits;
    }
}
