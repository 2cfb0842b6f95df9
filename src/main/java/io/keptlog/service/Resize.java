// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.ResizeMark;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One change of the number of partitions of some topics, in the steps that {@link ResizeGate} describes. Call
 * {@link #holdSends}, count the jobs, and make the change with a decision that calls {@link #requireAsCounted}. Closing
 * it opens the topics again if the change was not made. For one thread.
 */
public final class Resize implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Resize.class);

    /** How long the sends that have begun on this server may take to finish their appends. */
    private static final long PASSES_MAX_MILLIS = 2_000;

    private final ResizeGate gate;
    private final Catalog catalog;
    private final CatalogLease lease;
    private final InstantSource clock;
    private @Nullable ResizeMark mark;

    /** The topics as they were when their jobs were counted. It is null until {@link #holdSends} is called. */
    private @Nullable List<TopicEntry> held;

    Resize(ResizeGate gate, Catalog catalog, CatalogLease lease, InstantSource clock) {
        this.gate = gate;
        this.catalog = catalog;
        this.lease = lease;
        this.clock = clock;
    }

    /**
     * Closes the topics to sends on all brokers. Every send that is confirmed before they open again has been appended
     * when this returns. While a cluster has brokers that cannot read the mark, it closes nothing.
     *
     * @return the topics as they are now, in the same order
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED, and the errors of {@link Catalog#change}
     */
    public List<TopicEntry> holdSends(List<TopicEntry> topics) {
        close();
        held = topics;
        if (!topics.isEmpty() && catalog.uses(Format.BEGUN_JOBS)) {
            present(catalog.latest(), topics).forEach(gate::awaitEndOfResize);
            var closing = new ResizeMark(ThreadLocalRandom.current().nextLong(), clock.millis(), false);
            mark = closing;
            replaceMark(topics, null, closing);
            if (!gate.awaitPasses(topics, Deadline.inMillis(PASSES_MAX_MILLIS))) {
                throw notChanged("A send to the topic is taking too long.");
            }
            mark = closing.whileCounting();
            replaceMark(topics, closing, closing.whileCounting());
        }
        held = present(catalog.state(), topics);
        return held;
    }

    private void replaceMark(List<TopicEntry> topics, @Nullable ResizeMark expected, ResizeMark next) {
        catalog.change(state -> {
            if (!present(state, topics).stream().allMatch(topic -> Objects.equals(topic.resize(), expected))) {
                throw expected == null ? notChanged("Another request is changing the topic's partitions.") : tooSlow();
            }
            return new CatalogChange.ResizeMarked(
                    topics.stream().map(CatalogChange.ResizeMarked.Topic::of).toList(), next);
        });
        lease.awaitBrokers();
    }

    private static List<TopicEntry> present(CatalogState state, List<TopicEntry> topics) {
        return topics.stream()
                .map(topic -> {
                    TopicEntry found = state.findTopic(topic.streamId(), topic.id());
                    if (found == null) {
                        throw notChanged("The topic '" + topic.name() + "' has just been deleted.");
                    }
                    return found;
                })
                .toList();
    }

    /**
     * Refuses the change unless the topic has been closed since the count, and still has the same partitions and
     * groups. It does nothing before {@link #holdSends}, when a decision only serves to find the files that it needs.
     *
     * @param topic from the state that the change would replace
     */
    public void requireAsCounted(TopicEntry topic) {
        if (held == null) {
            return;
        }
        TopicEntry counted = held.stream()
                .filter(one -> one.streamId() == topic.streamId() && one.id() == topic.id())
                .findAny()
                .orElse(null);
        if (counted == null
                || !counted.specs().equals(topic.specs())
                || !orders(counted).equals(orders(topic))) {
            throw notChanged("Another request has just changed the topic's partitions or groups.");
        }
        if (!Objects.equals(topic.resize(), mark)) {
            throw tooSlow();
        }
    }

    private static Map<Integer, GroupOptions.Order> orders(TopicEntry topic) {
        return topic.groups().values().stream()
                .filter(GroupEntry::protectsJobs)
                .collect(Collectors.toMap(
                        GroupEntry::id, group -> group.options().order()));
    }

    private static KeptlogException tooSlow() {
        return notChanged("The change took so long that the topic had to take sends again.");
    }

    private static KeptlogException notChanged(String reason) {
        return KeptlogException.retryable(ErrorCode.TRANSIENT_NOT_ACCEPTED, reason + " Nothing was changed.", 1);
    }

    @Override
    public void close() {
        ResizeMark own = mark;
        mark = null;
        if (own == null || held == null || held.stream().noneMatch(this::isMarked)) {
            return;
        }
        try {
            boolean _ = gate.reopen(held, own);
        } catch (KeptlogException e) {
            LOG.warn("Topics stay closed after a change of their partitions, until a send opens them: {}", e.reason());
        }
    }

    private boolean isMarked(TopicEntry topic) {
        TopicEntry present = catalog.state().findTopic(topic.streamId(), topic.id());
        return present != null && present.resize() != null;
    }
}
