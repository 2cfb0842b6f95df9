// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Lag;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.Usage;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.RateLimit;
import io.keptlog.service.Micros;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.groups.PartitionLags.View;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLogs;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts topics and their consumers for the metrics. Each server counts the partitions that it writes, so the sum over a cluster has each once. For one thread. */
public final class UsageSurvey {
    /** The largest ones. */
    static final int TOPICS_MAX = 1_000;
    /** Groups that claim come first, then those that are furthest behind; but no topic gets a second place before every other has one. */
    static final int CONSUMERS_MAX = 1_000;

    private static final Logger LOG = LoggerFactory.getLogger(UsageSurvey.class);
    private static final int ROUND_MAX_MILLIS = 30_000;
    /** In each round, so many partitions of other brokers are asked for their consumers, in turn. */
    private static final int ASKED_ELSEWHERE_MAX = 200;

    private static final int ASKING_MAX_MILLIS = 1_000;
    /** A partition gets its time of creation before it is stored and opened, so a round that begins a little later may not see it. */
    private static final long CREATION_MAX_MICROS = 10_000_000;

    private final Catalog catalog;
    private final PartitionLogs logs;
    private final OffsetStore offsets;
    private final PartitionLags lags;
    private final GroupAttention attention;
    private final GroupRates rates;
    private final InstantSource clock;
    /** By incarnation: a consumer lags here also if all its offsets are with other brokers. */
    private final Map<Long, List<ConsumerKey>> consumersElsewhere = new HashMap<>();

    private final JobTotals totals = new JobTotals();

    private int lastAsked;
    /** By incarnation, as of the previous round. */
    private Map<Long, Long> endOffsets = Map.of();

    /** The messages of a partition that was created since then have not been counted. */
    private long newSinceMicros;

    public UsageSurvey(
            Catalog catalog,
            PartitionLogs logs,
            OffsetStore offsets,
            PartitionLags lags,
            GroupAttention attention,
            GroupRates rates,
            InstantSource clock) {
        this.catalog = catalog;
        this.logs = logs;
        this.offsets = offsets;
        this.lags = lags;
        this.attention = attention;
        this.rates = rates;
        this.clock = clock;
        this.newSinceMicros = Micros.now(clock);
    }

    /** A topic and its partitions on this server. */
    private record Share(String stream, TopicEntry topic, List<PartitionEntry> own) {}

    /** @param place among the consumers of its topic */
    private record Candidate(Share share, List<View> views, ConsumerKey consumer, long weight, int place) {}

    public Usage count() {
        long beganMicros = Micros.now(clock);
        Map<Long, LogStatus> own = new HashMap<>();
        for (PartitionLog log : logs.all()) {
            try {
                own.put(log.spec().incarnation(), log.status());
            } catch (KeptlogException e) {
                LOG.debug(
                        "A partition is not counted: partition={}: {}",
                        log.spec().ref(),
                        e.reason());
            }
        }
        List<Share> shares = new ArrayList<>();
        List<PartitionSpec> elsewhere = new ArrayList<>();
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                List<PartitionEntry> here = topic.partitions().stream()
                        .filter(p -> own.containsKey(p.incarnation()))
                        .toList();
                if (!here.isEmpty()
                        || topic.hiddenSpecs().stream().anyMatch(hidden -> own.containsKey(hidden.incarnation()))) {
                    shares.add(new Share(stream.name(), topic, here));
                    topic.partitions().stream()
                            .filter(p -> !own.containsKey(p.incarnation()))
                            .map(topic::spec)
                            .forEach(elsewhere::add);
                }
            }
        }
        askNextPartitions(elsewhere);
        Map<Long, Long> ends = new HashMap<>();
        List<Usage.Topic> topics = shares.stream()
                .map(share -> size(share, own, ends))
                .sorted(Comparator.comparingLong(Usage.Topic::sizeBytes).reversed())
                .limit(TOPICS_MAX)
                .toList();
        var gains = new HashMap<RateHistory.Group, JobTotals.Gain>();
        var usage = new Usage(topics, consumers(shares, gains));
        rates.history().add(gains, clock.millis());
        endOffsets = ends;
        totals.endRound();
        // Not beyond now, where a clock that was ahead has left it.
        newSinceMicros = Math.clamp(newSinceMicros, beganMicros - CREATION_MAX_MICROS, beganMicros);
        return usage;
    }

    private Usage.Topic size(Share share, Map<Long, LogStatus> own, Map<Long, Long> ends) {
        long sizeBytes = 0;
        long messages = 0;
        long appended = 0;
        for (PartitionEntry partition : share.own) {
            LogStatus status = own.get(partition.incarnation());
            if (status != null) {
                // An older partition that is new here came with its messages.
                long before = endOffsets.getOrDefault(
                        partition.incarnation(),
                        partition.createdAtMicros() >= newSinceMicros ? 0 : status.endOffset());
                sizeBytes += status.sizeBytes();
                messages += status.messages();
                appended += Math.max(0, status.endOffset() - before);
                ends.put(partition.incarnation(), status.endOffset());
            }
        }
        for (PartitionSpec hidden : share.topic.hiddenSpecs()) {
            LogStatus status = own.get(hidden.incarnation());
            sizeBytes += status == null ? 0 : status.sizeBytes();
        }
        return new Usage.Topic(share.stream, share.topic.name(), sizeBytes, messages, appended);
    }

    private void askNextPartitions(List<PartitionSpec> partitions) {
        Set<Long> present = new HashSet<>();
        partitions.forEach(partition -> present.add(partition.incarnation()));
        consumersElsewhere.keySet().retainAll(present);
        var deadline = Deadline.inMillis(ASKING_MAX_MILLIS);
        for (int asked = 0; asked < Math.min(partitions.size(), ASKED_ELSEWHERE_MAX) && !deadline.passed(); asked++) {
            lastAsked = (lastAsked + 1) % partitions.size();
            PartitionSpec partition = partitions.get(lastAsked);
            try {
                consumersElsewhere.put(
                        partition.incarnation(),
                        offsets.list(partition).stream()
                                .map(OffsetStore.ConsumerOffset::consumer)
                                .limit(CONSUMERS_MAX)
                                .toList());
            } catch (KeptlogException e) {
                LOG.debug(
                        "The consumers of a partition stay as they were last seen: partition={}: {}",
                        partition.ref(),
                        e.reason());
            }
        }
    }

    /** @param gains receives what each group has done since the previous round */
    private List<Usage.Consumer> consumers(List<Share> shares, Map<RateHistory.Group, JobTotals.Gain> gains) {
        var deadline = Deadline.inMillis(ROUND_MAX_MILLIS);
        GroupAttention.Check check = attention.check();
        return shares.stream()
                .flatMap(share -> candidates(share, deadline).stream())
                .sorted(Comparator.comparingInt(Candidate::place).thenComparingLong(one -> -one.weight))
                .limit(CONSUMERS_MAX)
                .map(one -> {
                    GroupEntry group = group(one.share.topic, one.consumer);
                    List<Lag> byPartition = one.views.stream()
                            .map(view -> deadline.passed()
                                    ? Lag.UNKNOWN
                                    : view.of(one.consumer, group).lag())
                            .toList();
                    Lag lag = byPartition.stream().reduce(Lag.NONE, Lag::plus);
                    JobTotals.Gain gain = group == null ? JobTotals.Gain.NONE : gain(group, one.share.own, byPartition);
                    if (group != null) {
                        gains.put(GroupRates.keyOf(one.share.topic, group), gain);
                    }
                    return new Usage.Consumer(
                            one.share.stream,
                            one.share.topic.name(),
                            group == null ? one.consumer.label() : group.name(),
                            group != null,
                            group != null && group.options().paused(),
                            lag,
                            gain.done(),
                            gain.failed(),
                            group == null ? 0 : runnable(lag, group.options()),
                            group == null ? 0 : check.workersOf(one.share.topic, group),
                            group == null
                                    ? GroupAttention.ofConsumer(lag)
                                    : check.of(one.share.topic, group, lag, one.views.size()));
                })
                .toList();
    }

    /** Returns how many ready jobs and due retries wait neither for a limit nor for the end of a pause. */
    private long runnable(Lag lag, GroupOptions options) {
        if (options.isPausedAt(clock.millis()) || lag.jobs().atLimit()) {
            return 0;
        }
        long jobs = lag.ready() + lag.dueRetries() - lag.jobs().limited();
        // A group without workers is not at its limits, but would reach them with these many jobs.
        RateLimit rate = options.rateLimit();
        jobs = rate == null ? jobs : Math.min(jobs, rate.deliveries());
        jobs = options.maxInFlight() == 0 ? jobs : Math.min(jobs, options.maxInFlight() - lag.claimed());
        return Math.max(0, jobs);
    }

    /** @param byPartition the group's lag in each of these partitions */
    private JobTotals.Gain gain(GroupEntry group, List<PartitionEntry> partitions, List<Lag> byPartition) {
        JobTotals.Gain sum = JobTotals.Gain.NONE;
        for (int i = 0; i < partitions.size(); i++) {
            sum = sum.plus(totals.since(group, partitions.get(i), byPartition.get(i), newSinceMicros));
        }
        return sum;
    }

    private List<Candidate> candidates(Share share, Deadline deadline) {
        TopicEntry topic = share.topic;
        List<View> views = share.own.stream()
                .map(partition -> lags.view(topic.spec(partition), deadline))
                .toList();
        Set<ConsumerKey> all = new LinkedHashSet<>();
        views.forEach(view -> all.addAll(view.consumers()));
        topic.partitions()
                .forEach(partition -> all.addAll(consumersElsewhere.getOrDefault(partition.incarnation(), List.of())));
        all.removeIf(consumer -> consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP);
        topic.groups().keySet().forEach(id -> all.add(new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, id)));

        List<Candidate> ranked = all.stream()
                .takeWhile(consumer -> !deadline.passed())
                .map(consumer -> {
                    GroupEntry group = group(topic, consumer);
                    long weight = group != null && group.claimed()
                            ? Long.MAX_VALUE
                            : views.stream()
                                    .mapToLong(view -> view.roughLag(consumer))
                                    .sum();
                    return new Candidate(share, views, consumer, weight, 0);
                })
                .sorted(Comparator.comparingLong(one -> -one.weight))
                .limit(CONSUMERS_MAX)
                .toList();
        List<Candidate> placed = new ArrayList<>();
        ranked.forEach(one -> placed.add(new Candidate(share, views, one.consumer, one.weight, placed.size())));
        return placed;
    }

    private static @Nullable GroupEntry group(TopicEntry topic, ConsumerKey consumer) {
        return consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                ? topic.groups().get(consumer.id())
                : null;
    }
}
