// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Admin;
import io.keptlog.client.GroupInfo;
import io.keptlog.client.KeptlogException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.Status;

/** Up if a server answers and accepts the credentials, no listener has been refused, and no listener's group has paused itself. */
final class KeptlogHealthIndicator extends AbstractHealthIndicator {
    private static final Log LOG = LogFactory.getLog(KeptlogHealthIndicator.class);

    private final Admin admin;
    private final ListenerRegistry listeners;

    KeptlogHealthIndicator(Admin admin, ListenerRegistry listeners) {
        super("Keptlog's health check failed");
        this.admin = admin.withoutRetries();
        this.listeners = listeners;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        admin.ping();
        Map<String, String> refused = listeners.refused();
        Map<String, String> paused = new TreeMap<>();
        for (GroupName group : listeners.groups()) {
            pauseReason(group).ifPresent(reason -> paused.put(group.toString(), reason));
        }
        health.status(refused.isEmpty() && paused.isEmpty() ? Status.UP : Status.DOWN);
        if (!refused.isEmpty()) {
            health.withDetail("refusedListeners", refused);
        }
        if (!paused.isEmpty()) {
            health.withDetail("pausedGroups", paused);
        }
    }

    private Optional<String> pauseReason(GroupName group) {
        try {
            return admin.group(group.stream(), group.topic(), group.name()).map(GroupInfo::pauseReason);
        } catch (KeptlogException e) {
            // A listener works without read_topic, and through the failover of a partition.
            LOG.debug("Health cannot tell whether a group has paused itself: group=" + group, e);
            return Optional.empty();
        }
    }
}
