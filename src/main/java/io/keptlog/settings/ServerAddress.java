// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.util.Set;
import java.util.UUID;
import org.springframework.core.env.Environment;

/** Derives from the settings how clients and other brokers reach this server. */
public final class ServerAddress {
    private static final Set<String> EVERY_ADDRESS = Set.of("0.0.0.0", "::", "[::]", "::0", "0:0:0:0:0:0:0:0");

    private ServerAddress() {}

    public static boolean isEncrypted(Environment environment) {
        return environment.containsProperty("server.ssl.bundle")
                || environment.containsProperty("server.ssl.certificate")
                || environment.containsProperty("server.ssl.key-store");
    }

    public static String httpAddress(KeptlogProperties.Cluster cluster, Environment environment, String peerHost) {
        if (cluster.advertisedAddress() != null) {
            return cluster.advertisedAddress();
        }
        String host = environment.getProperty("server.address", "127.0.0.1");
        return (EVERY_ADDRESS.contains(host) ? peerHost : host) + ":" + environment.getProperty("server.port", "3000");
    }

    /** Two brokers must never get the same name by default: each would take the other for its own former run. */
    public static String brokerName(KeptlogProperties.Cluster cluster, Environment environment) {
        if (cluster.brokerName() != null) {
            return cluster.brokerName();
        }
        String http = httpAddress(cluster, environment, cluster.peerHost());
        return http.endsWith(":0") ? http + "/" + UUID.randomUUID() : http;
    }
}
