// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Admin;
import io.keptlog.client.GroupInfo;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.KeptlogException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.Status;

/** Up if a server answers and accepts the credentials, no listener or queue has been refused, none of their groups has paused itself, and no publication is overdue. */
final class KeptlogHealthIndicator extends AbstractHealthIndicator {
    private static final Log LOG = LogFactory.getLog(KeptlogHealthIndicator.class);

    private final Admin admin;
    private final boolean isInline;
    private final ListenerRegistry listeners;
    private final TaskContainer tasks;
    private final @Nullable PublicationBacklog backlog;

    KeptlogHealthIndicator(
            KeptlogClient client,
            ListenerRegistry listeners,
            TaskContainer tasks,
            @Nullable PublicationBacklog backlog) {
        super("Keptlog's health check failed");
        this.admin = client.admin().withoutRetries();
        this.isInline = client.isInline();
        this.listeners = listeners;
        this.tasks = tasks;
        this.backlog = backlog;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        if (isInline) {
            health.up().withDetail("inline", true);
            return;
        }
        if (backlog != null) {
            health.withDetail("publications", backlog.details());
        }
        admin.ping();
        Map<String, String> refused = listeners.refused();
        Map<String, String> paused = new TreeMap<>();
        Stream.concat(listeners.groups().stream(), tasks.groups().stream())
                .forEach(group -> pauseReason(group).ifPresent(reason -> paused.put(group.toString(), reason)));
        Map<String, String> queues = tasks.problems();
        boolean isUp =
                refused.isEmpty() && queues.isEmpty() && paused.isEmpty() && (backlog == null || backlog.isHealthy());
        health.status(isUp ? Status.UP : Status.DOWN);
        if (!refused.isEmpty()) {
            health.withDetail("refusedListeners", refused);
        }
        if (!queues.isEmpty()) {
            health.withDetail("stoppedQueues", queues);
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
