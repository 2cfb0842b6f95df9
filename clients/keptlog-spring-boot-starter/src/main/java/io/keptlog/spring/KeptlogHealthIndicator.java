// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Admin;
import java.util.Map;
import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;

/** Up if a server answers and accepts the credentials, and no listener has been refused. */
final class KeptlogHealthIndicator extends AbstractHealthIndicator {
    private final Admin admin;
    private final ListenerRegistry listeners;

    KeptlogHealthIndicator(Admin admin, ListenerRegistry listeners) {
        super("Keptlog's health check failed");
        this.admin = admin;
        this.listeners = listeners;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        admin.ping();
        Map<String, String> refused = listeners.refused();
        if (refused.isEmpty()) {
            health.up();
        } else {
            health.down().withDetail("refusedListeners", refused);
        }
    }
}
