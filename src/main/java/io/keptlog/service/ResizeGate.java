// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.ResizeMark;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back the sends to a topic while a {@link Resize} changes its number of partitions. Every send chooses its
 * partitions and appends to them with a {@link Pass}. Thread-safe.
 *
 * <ol>
 *   <li>The resize puts a {@link ResizeMark} on the topic. New sends wait, and each broker lets its passes end.
 *   <li>The resize changes the mark to {@code counting}, waits until all brokers know that, and counts the jobs.
 *   <li>The change of the partitions removes the mark, and the waiting sends go on with the new number.
 * </ol>
 *
 * <p>A broker that does not answer may still have passes in step 2. So each pass looks at the catalog again after its
 * appends, and is not confirmed if the count may have missed them.
 *
 * <p>If the resize has crashed, a send that has waited long enough removes the mark. A resize that was only slow then
 * fails, because its change requires the mark. So a wrong clock can make a resize fail, but it cannot lose a job.
 */
public final class ResizeGate {
    private static final Logger LOG = LoggerFactory.getLogger(ResizeGate.class);

    /** A send removes a mark of this age. It allows for both waits for a broker that does not answer, and the count. */
    private static final long HOLD_MAX_MILLIS = 8_000;

    /** A send waits at least this long for any mark, because the clock that has dated it may be wrong. */
    private static final long HOLD_MIN_MILLIS = 1_000;

    /** A send gives up when so many resizes in a row have held it back. */
    private static final int WAITS_MAX = 3;

    private static final long LOOK_MILLIS = 5;

    private final Catalog catalog;
    private final CatalogLease lease;
    private final InstantSource clock;

    /** The number of open passes of each topic that has some. */
    private final Map<TopicId, Integer> passes = new ConcurrentHashMap<>();

    private final AtomicInteger heldSends = new AtomicInteger();

    private record TopicId(int streamId, int topicId) {
        static TopicId of(TopicEntry topic) {
            return new TopicId(topic.streamId(), topic.id());
        }

        @Nullable
        ResizeMark markIn(CatalogState state) {
            TopicEntry topic = state.findTopic(streamId, topicId);
            return topic == null ? null : topic.resize();
        }
    }

    public ResizeGate(Catalog catalog, CatalogLease lease, InstantSource clock) {
        this.catalog = catalog;
        this.lease = lease;
        this.clock = clock;
    }

    /** Returns a resize that has closed no topic yet. */
    public Resize newResize() {
        return new Resize(this, catalog, lease, clock);
    }

    /** Runs appends with a pass, which gives them the topic as it is now. Fails like {@link #enter} and {@link Pass#confirm}. */
    public <T> T whileOpen(Identifier stream, Identifier topic, Function<TopicEntry, T> appends) {
        try (Pass pass = enter(stream, topic)) {
            T result = appends.apply(pass.topic());
            pass.confirm();
            return result;
        }
    }

    /**
     * Waits until the topic is open. A thread that has a pass for the topic must not ask for another.
     *
     * @throws KeptlogException STREAM_ID_NOT_FOUND, TOPIC_ID_NOT_FOUND, TRANSIENT_NOT_ACCEPTED
     */
    public Pass enter(Identifier stream, Identifier topic) {
        for (int waits = 0; ; waits++) {
            TopicEntry found = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
            var id = TopicId.of(found);
            // Count the pass before looking for the mark, so that a resize either waits for it or is seen by it.
            passes.merge(id, 1, Integer::sum);
            TopicEntry present = Objects.requireNonNullElse(catalog.state().findTopic(id.streamId, id.topicId), found);
            if (present.resize() == null) {
                return new Pass(present);
            }
            leave(id);
            if (waits == WAITS_MAX) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The topic's partitions are being changed.", 1);
            }
            heldSends.incrementAndGet();
            try {
                awaitEndOfResize(present);
            } catch (KeptlogException e) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "An unfinished change of the topic's partitions holds back sends: " + e.reason(),
                        1);
            } finally {
                heldSends.decrementAndGet();
            }
            CallerCheck.current().ifOld();
        }
    }

    /** Returns how many sends are waiting for a resize on this server. */
    public int heldSends() {
        return heldSends.get();
    }

    private void leave(TopicId id) {
        passes.computeIfPresent(id, (_, count) -> count == 1 ? null : count - 1);
    }

    /** While a pass is open, its topic keeps its number of partitions, or else {@link #confirm} fails. For one thread. */
    public final class Pass implements AutoCloseable {
        private final TopicEntry topic;

        private Pass(TopicEntry topic) {
            this.topic = topic;
        }

        public TopicEntry topic() {
            return topic;
        }

        /**
         * Call this after the appends. When it returns, every later count of the topic's jobs includes them.
         *
         * @throws KeptlogException PRODUCE_TIMEOUT: the messages may be stored, but must not be confirmed
         */
        public void confirm() {
            TopicEntry present;
            try {
                present = catalog.current().findTopic(topic.streamId(), topic.id());
                ResizeMark mark = present == null ? null : present.resize();
                if (present != null && mark != null && mark.counting()) {
                    awaitEndOfResize(present);
                    present = catalog.current().findTopic(topic.streamId(), topic.id());
                }
            } catch (KeptlogException e) {
                throw KeptlogException.causedBy(
                        e,
                        ErrorCode.PRODUCE_TIMEOUT,
                        "This broker could not check its catalog after the write; the messages may be stored.");
            }
            if (present != null
                    && present.partitions().size() != topic.partitions().size()) {
                throw new KeptlogException(
                        ErrorCode.PRODUCE_TIMEOUT,
                        "The topic's partitions were changed during the write; the messages may be stored.");
            }
        }

        @Override
        public void close() {
            leave(TopicId.of(topic));
        }
    }

    /** Returns when the mark that this entry has is gone, and removes a mark that stays for too long. */
    void awaitEndOfResize(TopicEntry topic) {
        ResizeMark mark = topic.resize();
        if (mark == null) {
            return;
        }
        var id = TopicId.of(topic);
        long leftMillis = mark.atMillis() + HOLD_MAX_MILLIS - clock.millis();
        var stale = Deadline.inMillis(Math.clamp(leftMillis, HOLD_MIN_MILLIS, HOLD_MAX_MILLIS));
        if (!poll(stale, () -> !isSame(id.markIn(catalog.state()), mark)) && reopen(List.of(topic), mark)) {
            LOG.warn(
                    "A change of partitions has not finished in time, so the topic takes sends again: stream={} topic={}",
                    topic.streamId(),
                    topic.name());
        }
    }

    private static boolean isSame(@Nullable ResizeMark found, ResizeMark mark) {
        return found != null && found.id() == mark.id();
    }

    /** Removes the mark from those of the topics that still have it, and returns whether there were any. */
    boolean reopen(Collection<TopicEntry> topics, ResizeMark mark) {
        try {
            // This serves all senders of the topics, so it does not depend on the present caller.
            CatalogChange _ = CallerCheck.without(() -> catalog.change(state -> {
                List<CatalogChange.ResizeMarked.Topic> marked = topics.stream()
                        .filter(topic -> isSame(TopicId.of(topic).markIn(state), mark))
                        .map(CatalogChange.ResizeMarked.Topic::of)
                        .toList();
                if (marked.isEmpty()) {
                    throw new KeptlogException(ErrorCode.PRECONDITION_FAILED, "The topics are open.");
                }
                return new CatalogChange.ResizeMarked(marked, null);
            }));
            return true;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PRECONDITION_FAILED) {
                throw e;
            }
            return false;
        }
    }

    /** Waits for this server's passes of the topics, and returns whether they have all ended. */
    boolean awaitPasses(Collection<TopicEntry> topics, Deadline deadline) {
        return poll(deadline, () -> topics.stream().map(TopicId::of).noneMatch(passes::containsKey));
    }

    /** Waits for this server's passes of all topics whose jobs are about to be counted. */
    public void awaitPassesOfClosedTopics(Deadline deadline) {
        // A pass that takes longer finds the counting mark when it confirms.
        boolean _ = poll(
                deadline,
                () -> passes.keySet().stream()
                        .map(id -> id.markIn(catalog.state()))
                        .allMatch(mark -> mark == null || mark.counting()));
    }

    /** The catalog wakes nobody when it changes, and these waits are rare and short. */
    private static boolean poll(Deadline deadline, BooleanSupplier isDone) {
        while (!isDone.getAsBoolean()) {
            if (deadline.passed()) {
                return false;
            }
            Deadline.inMillis(LOOK_MILLIS).parkUntil(() -> false);
        }
        return true;
    }
}
