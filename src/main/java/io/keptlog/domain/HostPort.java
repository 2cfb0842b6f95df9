// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/**
 * A network address. Its text has brackets around an IPv6 address, as a URL needs them.
 *
 * @param host a name or an IP address; brackets around it are removed
 */
public record HostPort(String host, int port) {
    public HostPort {
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        }
    }

    /**
     * The port follows the last colon, so an IPv6 address may come without brackets, as from {@code $(POD_IP):3000}.
     *
     * @throws IllegalArgumentException there is no port
     */
    public static HostPort parse(String text) {
        int colon = text.lastIndexOf(':');
        if (colon < 1 || !text.substring(colon + 1).matches("[0-9]{1,5}")) {
            throw new IllegalArgumentException("'" + text + "' is not host:port");
        }
        return new HostPort(text.substring(0, colon), Integer.parseInt(text.substring(colon + 1)));
    }

    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
