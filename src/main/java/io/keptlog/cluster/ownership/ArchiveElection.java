// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.ArchivedCluster.Choice;
import io.keptlog.storage.ArchivedCluster.Election;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * Elects the archive leader, which is the broker that holds an ephemeral lock in the metadata store. A former leader
 * that still writes is fenced by {@link ArchiveLineage} and by the archive's commit numbers.
 *
 * <p>A second, persistent value names the cluster's archive. It keeps a broker with different settings from archiving
 * to another place, and from letting retention delete what is not archived yet. Only one thread may call
 * {@link #round}.
 */
final class ArchiveElection {
    private static final String LOCK = ClusterMetadata.ROOT + "/archiver";
    private static final String CHOICE = ClusterMetadata.ROOT + "/archive";

    /**
     * When the leader's lock becomes free, the brokers that are still configured for the cluster's archive get this
     * long to take it. Only then may the last leader switch the cluster to another archive.
     */
    private static final Duration OTHERS_FIRST = Duration.ofSeconds(3);

    private final ClusterMetadata metadata;
    private final Brokers brokers;
    private final ChangeWatch choiceWatch;
    private ClusterMetadata.@Nullable Value lastChoice;
    private Deadline othersFirst = Deadline.in(OTHERS_FIRST);

    /** The value of the lock when it was last read: the broker's id, a space, and a random text. */
    private volatile @Nullable String holder;

    ArchiveElection(ClusterMetadata metadata, Brokers brokers) {
        this.metadata = metadata;
        this.brokers = brokers;
        this.choiceWatch = metadata.watch(CHOICE);
    }

    /** Runs one round of the election. See {@link io.keptlog.storage.ArchivedCluster#elect}. */
    Election round(@Nullable String archiveId, boolean able) {
        choiceWatch.readIfChanged(() -> lastChoice = metadata.get(CHOICE));
        ClusterMetadata.Value stored = lastChoice;
        Choice chosen = stored == null || stored.bytes().length == 0
                ? null
                : JsonMapper.shared().readValue(stored.bytes(), Choice.class);
        if (chosen == null && archiveId == null) {
            holder = null;
            return new Election(null, null);
        }
        ClusterMetadata.Value lock = readLock();
        Choice own =
                archiveId == null ? null : new Choice(archiveId, brokers.self().name());
        boolean mayChange = chosen == null
                || (chosen.broker().equals(brokers.self().name()) && lock == null && othersFirst.passed());
        // An empty id means that this broker has not read its archive yet. That archive may well be the chosen one, so
        // an empty id must not replace the choice.
        if (mayChange && !Objects.equals(chosen, own) && (chosen == null || !"".equals(archiveId))) {
            if (!choose(own, stored)) {
                return new Election(chosen, null);
            }
            return round(archiveId, able);
        }
        boolean fits = own != null
                && chosen != null
                && !own.archiveId().isEmpty()
                && (chosen.archiveId().isEmpty() || chosen.archiveId().equals(own.archiveId()));
        if (lock == null && fits && able) {
            boolean _ = metadata.createEphemeral(LOCK, (brokers.self().id() + " " + UUID.randomUUID()).getBytes(UTF_8));
            lock = readLock();
        }
        if (lock == null || !lock.mine()) {
            return new Election(chosen, null);
        }
        if (!fits || !(Objects.equals(chosen, own) || choose(own, stored))) {
            resign();
            return new Election(chosen, null);
        }
        return new Election(own, lock.text());
    }

    private ClusterMetadata.@Nullable Value readLock() {
        ClusterMetadata.Value lock = metadata.get(LOCK);
        holder = lock == null ? null : lock.text();
        if (lock != null) {
            othersFirst = Deadline.in(OTHERS_FIRST);
        }
        return lock;
    }

    /**
     * @return whether the choice of archive was stored; false if another broker has changed it since {@code stored} was
     *     read
     */
    private boolean choose(@Nullable Choice choice, ClusterMetadata.@Nullable Value stored) {
        byte[] bytes = choice == null ? new byte[0] : JsonMapper.shared().writeValueAsBytes(choice);
        return metadata.replace(CHOICE, bytes, stored == null ? -1 : stored.version())
                .isPresent();
    }

    void resign() {
        metadata.deleteOwn(LOCK);
    }

    void requireLeader(String term) {
        ClusterMetadata.Value lock = metadata.getLatest(LOCK);
        if (lock == null || !lock.mine() || !lock.text().equals(term)) {
            throw ClusterErrors.notPrimary("Another broker archives now.");
        }
    }

    /**
     * Returns the broker that was the archive leader in the last round of the election, and throws if there was none.
     */
    Broker archiver() {
        String lock = holder;
        Broker found = lock == null ? null : brokers.find(lock.substring(0, lock.indexOf(' ')));
        if (found == null) {
            throw ClusterErrors.notPrimary("No broker archives.");
        }
        return found;
    }
}
