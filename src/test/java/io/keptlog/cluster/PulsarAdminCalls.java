// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import java.util.List;
import java.util.Map;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.admin.PulsarAdminException;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.common.policies.data.PersistencePolicies;

/** Calls Pulsar's own admin client. */
final class PulsarAdminCalls {
    private PulsarAdminCalls() {}

    /** Returns the answers: set and get, an invalid quorum, remove and get, an unknown namespace. */
    static Map<String, String> call(String url, String token, String namespace) throws Exception {
        try (var admin = PulsarAdmin.builder()
                .serviceHttpUrl(url)
                .authentication(AuthenticationFactory.token(token))
                .build()) {
            admin.namespaces().setPersistence(namespace, new PersistencePolicies(3, 3, 2, 0));
            String set = numbers(admin.namespaces().getPersistence(namespace)).toString();
            String refused =
                    refusal(() -> admin.namespaces().setPersistence(namespace, new PersistencePolicies(2, 3, 2, 0)));
            String kept = numbers(admin.namespaces().getPersistence(namespace)).toString();
            admin.namespaces().removePersistence(namespace);
            String removed =
                    numbers(admin.namespaces().getPersistence(namespace)).toString();
            String absent = refusal(() -> admin.namespaces().getPersistence("public/absent"));
            return Map.of("set", set, "refused", refused, "kept", kept, "removed", removed, "absent", absent);
        }
    }

    private static List<Integer> numbers(PersistencePolicies policies) {
        return List.of(
                policies.getBookkeeperEnsemble(),
                policies.getBookkeeperWriteQuorum(),
                policies.getBookkeeperAckQuorum());
    }

    private interface Call {
        void run() throws PulsarAdminException;
    }

    private static String refusal(Call call) {
        try {
            call.run();
            return "not refused";
        } catch (PulsarAdminException e) {
            return e.getStatusCode() + " " + e.getMessage();
        }
    }
}
