// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.net.URI;

/** Explains why a URL has no host for Java, although it has one for most other programs. */
public final class HostNames {
    private HostNames() {}

    /** A sentence with a space before it, or nothing if an underscore is not the cause. It does not quote the URL. */
    public static String advice(String url) {
        String authority;
        try {
            URI parsed = URI.create(url);
            authority = parsed.getHost() == null ? String.valueOf(parsed.getRawAuthority()) : "";
        } catch (IllegalArgumentException anotherCause) {
            return "";
        }
        return authority.substring(authority.lastIndexOf('@') + 1).contains("_")
                ? " Java's HTTP client cannot reach a host whose name contains '_'. Use its IP address, or give it a name"
                        + " without '_'; in Docker Compose, a network alias does that."
                : "";
    }
}
