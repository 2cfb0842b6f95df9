// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Lag;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.Progress;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.PartitionLags.Standing;
import io.keptlog.service.groups.PartitionLags.View;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells operators how far groups and consumers are behind, and what holds them up. A partition that does not answer makes a result incomplete. Thread-safe. */
public final class LagService {
    private static final Logger LOG = LoggerFactory.getLogger(LagService.class);
    /** Blocked messages, and keys that block, in the details of a group. */
    private static final int LISTED_MAX = 100;

    /** A request that looks at more partitions, counted once for each group, is a {@link LongComputation}. */
    private static final int SHORT_MAX_PARTITIONS = 500;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionLags lags;
    private final Duration timeout;

    public LagService(Catalog catalog, OpenLogs openLogs, PartitionLags lags, Duration timeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lags = lags;
        this.timeout = timeout;
    }

    public record GroupLag(GroupView group, Lag lag) {}

    /** Returns when the group's pause for a time ends, or null if it has none now. */
    public @Nullable Instant pausedUntil(GroupEntry group) {
        long endMillis = group.options().pausedUntilMillis(lags.nowMillis());
        return endMillis == 0 ? null : Instant.ofEpochMilli(endMillis);
    }

    public List<GroupLag> of(List<GroupView> groups) {
        return inSlicesIfLong(groups, () -> lagsOf(groups));
    }

    private static <T> T inSlicesIfLong(List<GroupView> groups, Supplier<T> work) {
        long partitions = groups.stream()
                .mapToLong(group -> group.topic().partitions().size())
                .sum();
        return partitions > SHORT_MAX_PARTITIONS ? LongComputation.run(work) : work.get();
    }

    private List<GroupLag> lagsOf(List<GroupView> groups) {
        var deadline = Deadline.in(timeout);
        var views = new IdentityHashMap<TopicEntry, List<View>>();
        return groups.stream()
                .map(group -> new GroupLag(
                        group,
                        total(standings(group, views.computeIfAbsent(group.topic(), topic -> views(topic, deadline))))))
                .toList();
    }

    /** Whether the group's {@code max_in_flight} is full, and it has handed out no job for so long. */
    public boolean isStalled(TopicEntry topic, TopicEntry.GroupEntry group, Duration time) {
        return group.options().maxInFlight() > 0 && lags.isStalled(topic, group, time, Deadline.in(timeout));
    }

    private List<View> views(TopicEntry topic, Deadline deadline) {
        return topic.specs().stream()
                .map(partition -> lags.view(partition, deadline))
                .toList();
    }

    private static Stream<Standing> standings(GroupView group, List<View> views) {
        return views.stream().map(view -> {
            LongComputation.awaitTimeSlice();
            return view.of(new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id()), group.entry());
        });
    }

    public static Lag total(Stream<Standing> standings) {
        return standings.map(Standing::lag).reduce(Lag.NONE, Lag::plus);
    }

    /**
     * @param key null if the message has none, or cannot be read
     * @param id null if the message cannot be read
     */
    public record Named<T>(
            int partitionId,
            T message,
            byte @Nullable [] key,
            @Nullable UUID id) {}

    /** In {@code blockingKeys} and {@code limitedKeys}, the keys for which most messages wait come first. */
    public record GroupDetails(
            GroupLag total,
            List<Standing> partitions,
            List<Named<Progress.DeadLetter>> blockedMessages,
            List<Named<Progress.Blocking>> blockingKeys,
            List<Named<Progress.Blocking>> limitedKeys) {}

    public GroupDetails details(GroupView group) {
        return inSlicesIfLong(List.of(group), () -> detailsOf(group));
    }

    private GroupDetails detailsOf(GroupView group) {
        var deadline = Deadline.in(timeout);
        List<Standing> standings = standings(
                        group,
                        group.topic().specs().stream()
                                .map(partition -> lags.view(partition, true, deadline))
                                .toList())
                .toList();
        return new GroupDetails(
                new GroupLag(group, total(standings.stream())),
                standings,
                withKeys(
                        group.topic(),
                        listed(standings, Progress::blockedMessages),
                        Progress.DeadLetter::offset,
                        deadline),
                busiestKeys(group, listed(standings, Progress::blockingKeys), deadline),
                busiestKeys(group, listed(standings, Progress::limitedKeys), deadline));
    }

    private List<Named<Progress.Blocking>> busiestKeys(
            GroupView group, Stream<Named<Progress.Blocking>> keys, Deadline deadline) {
        return withKeys(
                group.topic(),
                keys.sorted(Comparator.comparingInt(one -> -one.message.waiting())),
                Progress.Blocking::offset,
                deadline);
    }

    private static <T> Stream<Named<T>> listed(List<Standing> standings, Function<Progress, List<T>> list) {
        return standings.stream()
                .flatMap(one -> Stream.ofNullable(one.claims())
                        .flatMap(claims -> list.apply(claims).stream())
                        .map(message -> new Named<>(one.partitionId(), message, null, null)));
    }

    private <T> List<Named<T>> withKeys(
            TopicEntry topic, Stream<Named<T>> messages, Function<T, Long> offset, Deadline deadline) {
        return messages.limit(LISTED_MAX)
                .map(one -> deadline.passed()
                        ? one
                        : read(one, CatalogLookup.partition(topic, one.partitionId), offset.apply(one.message)))
                .toList();
    }

    private <T> Named<T> read(Named<T> listed, PartitionSpec partition, long offset) {
        var found = new ArrayList<Named<T>>(1);
        try {
            PartitionLog log = openLogs.findNow(partition);
            if (log != null) {
                new JobMessages(catalog, openLogs, log, new long[] {offset}, Map.of())
                        .forEach((index, message, attributes) -> found.add(new Named<>(
                                listed.partitionId,
                                listed.message,
                                attributes.key(),
                                new UUID(message.idHigh(), message.idLow()))));
            }
        } catch (KeptlogException e) {
            LOG.debug(
                    "A message is listed without its key: partition={} offset={}: {}",
                    partition.ref(),
                    offset,
                    e.reason());
        }
        return found.isEmpty() ? listed : found.getFirst();
    }

    public record ConsumerLag(ConsumerKey consumer, Lag lag) {}

    /** The lag of these consumers and groups in all partitions, including those in which they have no offset. */
    public List<ConsumerLag> of(Identifier stream, Identifier topic, List<ConsumerKey> consumers) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.PLAIN);
        var deadline = Deadline.in(timeout);
        List<View> views = consumers.isEmpty() ? List.of() : views(entry, deadline);
        return consumers.stream()
                .map(consumer -> new ConsumerLag(consumer, total(entry, consumer, views, deadline)))
                .toList();
    }

    private static Lag total(TopicEntry topic, ConsumerKey consumer, List<View> views, Deadline deadline) {
        TopicEntry.GroupEntry group = consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                ? topic.groups().get(consumer.id())
                : null;
        return deadline.passed() ? Lag.UNKNOWN : total(views.stream().map(view -> view.of(consumer, group)));
    }
}
