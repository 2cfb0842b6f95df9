// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.keptlog.domain.SnsCounts;
import io.keptlog.domain.Usage;
import io.keptlog.domain.claims.JobState;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Size and rate of topics, lag of their consumers, and space on the disk, as they were last counted. Only one thread may call the methods. */
public final class UsageMeters {
    /** For topics and for subscriptions, in the order of their streams and names. */
    private static final int SNS_SHOWN_MAX = 1_000;

    private final MeterRegistry registry;
    private final Family<Usage.Topic> topics = new Family<>(one -> tags(one.stream(), one.topic()), this::ofTopic);
    /** The label that does not apply is empty, which Prometheus treats as absent. */
    private final Family<Usage.Consumer> consumers = new Family<>(
            one -> tags(one.stream(), one.topic())
                    .and("group", one.group() ? one.name() : "", "consumer", one.group() ? "" : one.name()),
            this::ofConsumer);

    private final Family<Usage.Consumer> groups = new Family<>(UsageMeters::groupTags, this::ofGroup);
    private final Family<Disk> disk = new Family<>(one -> Tags.empty(), this::ofDisk);

    private final Family<SnsCounts.OfTopic> snsTopics = new Family<>(UsageMeters::snsTags, this::ofSnsTopic);
    private final Family<Subscribed> subscriptions = new Family<>(Subscribed::tags, this::ofSubscription);

    private record Subscribed(Tags tags, SnsCounts.Copies copies) {}

    private record Disk(long freeBytes, long sizeBytes) {}

    public UsageMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    public void show(Usage usage) {
        topics.show(usage.topics());
        usage.topics().forEach(one -> appended(tags(one.stream(), one.topic())).increment((double) one.appended()));
        consumers.show(usage.consumers());
        List<Usage.Consumer> ofGroups =
                usage.consumers().stream().filter(Usage.Consumer::group).toList();
        groups.show(ofGroups);
        for (Usage.Consumer group : ofGroups) {
            done(groupTags(group)).increment((double) group.done());
            failed(groupTags(group)).increment((double) group.failed());
        }
    }

    public void showSns(List<SnsCounts.OfTopic> all) {
        snsTopics.show(all.stream().limit(SNS_SHOWN_MAX).toList());
        subscriptions.show(all.stream()
                .flatMap(topic -> topic.counts().queues().entrySet().stream()
                        .map(queue -> new Subscribed(snsTags(topic).and("queue", queue.getKey()), queue.getValue())))
                .limit(SNS_SHOWN_MAX)
                .toList());
    }

    private static Tags snsTags(SnsCounts.OfTopic topic) {
        return Tags.of("stream", topic.stream(), "sns_topic", topic.topic());
    }

    private List<Meter> ofSnsTopic(Tags tags, AtomicReference<SnsCounts.OfTopic> value) {
        var meters = new ArrayList<>(outcomes(
                "keptlog.sns.messages",
                "Messages for an SNS topic that were routed, unrouted, repeated or failed",
                tags,
                value,
                Map.of(
                        "routed", one -> one.counts().published() - one.counts().unrouted(),
                        "unrouted", one -> one.counts().unrouted(),
                        "repeated", one -> one.counts().repeated(),
                        "failed", one -> one.counts().failed())));
        meters.add(FunctionCounter.builder("keptlog.sns.refusals", value, held ->
                        (double) Objects.requireNonNull(held.get()).counts().refusedCalls())
                .description("Calls to publish to an SNS topic that were refused as invalid")
                .tags(tags)
                .register(registry));
        return meters;
    }

    private List<Meter> ofSubscription(Tags tags, AtomicReference<Subscribed> value) {
        return outcomes(
                "keptlog.sns.copies",
                "Copies for a subscription that were delivered or filtered, or whose queue was missing",
                tags,
                value,
                Map.of(
                        "delivered", one -> one.copies.delivered(),
                        "filtered", one -> one.copies.filtered(),
                        "missing", one -> one.copies.missing()));
    }

    private <T> List<Meter> outcomes(
            String name,
            String description,
            Tags tags,
            AtomicReference<T> value,
            Map<String, ToDoubleFunction<T>> counts) {
        return counts.entrySet().stream()
                .<Meter>map(count -> FunctionCounter.builder(
                                name, value, held -> count.getValue().applyAsDouble(held.get()))
                        .description(description)
                        .tags(tags.and("outcome", count.getKey()))
                        .register(registry))
                .toList();
    }

    public void showDisk(long freeBytes, long sizeBytes) {
        disk.show(List.of(new Disk(freeBytes, sizeBytes)));
    }

    private static Tags tags(String stream, String topic) {
        return Tags.of("stream", stream, "topic", topic);
    }

    private Counter appended(Tags tags) {
        return Counter.builder("keptlog.topic.appended.messages")
                .description("Messages appended to a topic; its rate is the topic's")
                .tags(tags)
                .register(registry);
    }

    private static Tags groupTags(Usage.Consumer group) {
        return tags(group.stream(), group.topic()).and("group", group.name());
    }

    private Counter done(Tags tags) {
        return Counter.builder("keptlog.group.done.messages")
                .description("Messages that a group has acknowledged")
                .tags(tags)
                .register(registry);
    }

    private Counter failed(Tags tags) {
        return Counter.builder("keptlog.group.failed.messages")
                .description("Deliveries that ended in a retry, a dead letter or an expired lease")
                .tags(tags)
                .register(registry);
    }

    private List<Meter> ofTopic(Tags tags, AtomicReference<Usage.Topic> value) {
        return List.of(
                gauge(
                        "keptlog.topic.size",
                        "bytes",
                        "Stored bytes of a topic, its carried jobs and its results, without copies",
                        tags,
                        value,
                        Usage.Topic::sizeBytes),
                gauge(
                        "keptlog.topic.messages",
                        null,
                        "Messages that a topic keeps",
                        tags,
                        value,
                        Usage.Topic::messages),
                appended(tags));
    }

    private List<Meter> ofConsumer(Tags tags, AtomicReference<Usage.Consumer> value) {
        return List.of(
                gauge(
                        "keptlog.consumer.lag.messages",
                        null,
                        "Messages that a consumer or group has not finished, also in partitions without a stored offset",
                        tags,
                        value,
                        one -> one.lag().messages()),
                gauge(
                        "keptlog.consumer.lag",
                        "seconds",
                        "Age of the oldest message that a consumer or group has not finished",
                        tags,
                        value,
                        one -> one.lag().seconds()),
                gauge(
                        "keptlog.consumer.holds.back.retention",
                        null,
                        "1 while messages that are due for deletion are kept for a consumer or group",
                        tags,
                        value,
                        one -> one.lag().holdsBackRetention() ? 1 : 0),
                gauge(
                        "keptlog.consumer.held.offset",
                        null,
                        "The first offset that is kept for a consumer or group beyond the topic's limits, or -1",
                        tags,
                        value,
                        one -> one.lag().heldOffset()));
    }

    private List<Meter> ofGroup(Tags tags, AtomicReference<Usage.Consumer> value) {
        var meters = new ArrayList<Meter>(List.of(
                gauge(
                        "keptlog.group.paused",
                        null,
                        "1 while a group is paused",
                        tags,
                        value,
                        one -> one.paused() ? 1 : 0),
                gauge(
                        "keptlog.group.open.claims",
                        null,
                        "Claims whose lease runs",
                        tags,
                        value,
                        one -> one.lag().openClaims()),
                gauge(
                        "keptlog.group.blocked.messages",
                        null,
                        "Dead letters that are still in their partition",
                        tags,
                        value,
                        one -> one.lag().blocked()),
                gauge(
                        "keptlog.group.dead.letters",
                        null,
                        "Dead letters since the group was last reset",
                        tags,
                        value,
                        one -> one.lag().deadLetters()),
                gauge(
                        "keptlog.group.lost.messages",
                        null,
                        "Messages that were deleted or damaged before the group had finished them; alert above 0",
                        tags,
                        value,
                        one -> one.lag().lost()),
                gauge(
                        "keptlog.group.hindered",
                        null,
                        "1 while a limit or a failure keeps a group from getting on",
                        tags,
                        value,
                        one -> one.lag().jobs().hinderedPartitions() > 0 ? 1 : 0),
                gauge(
                        "keptlog.group.at.limit",
                        null,
                        "1 while jobs wait for the rate_limit or max_in_flight of their group or their key",
                        tags,
                        value,
                        one -> one.lag().jobs().waitsForAnyLimit() ? 1 : 0),
                gauge(
                        "keptlog.group.due.retries",
                        null,
                        "Retrying jobs whose pause is over, so that they wait for a worker",
                        tags,
                        value,
                        one -> one.lag().dueRetries()),
                gauge(
                        "keptlog.group.runnable.messages",
                        null,
                        "Ready jobs and due retries that wait for a worker, and neither for a limit nor for the end of a pause",
                        tags,
                        value,
                        Usage.Consumer::runnable),
                gauge(
                        "keptlog.group.ready.age",
                        "seconds",
                        "How long the oldest ready job or due retry has waited for a worker",
                        tags,
                        value,
                        one -> one.lag().readyAgeSeconds()),
                gauge(
                        "keptlog.group.workers",
                        null,
                        "Workers that hold a job or have asked for one in the last 90 s. Each broker reports those of the whole cluster",
                        tags,
                        value,
                        Usage.Consumer::workers),
                done(tags),
                failed(tags)));
        for (JobState state : JobState.values()) {
            meters.add(gauge(
                    "keptlog.group." + state.wireName() + ".messages",
                    null,
                    state.description(),
                    tags,
                    value,
                    one -> state.countIn(one.lag())));
        }
        return meters;
    }

    private List<Meter> ofDisk(Tags tags, AtomicReference<Disk> value) {
        return List.of(
                gauge(
                        "keptlog.disk.free",
                        "bytes",
                        "Space that the server can still use on the disk of its data directory",
                        tags,
                        value,
                        Disk::freeBytes),
                gauge(
                        "keptlog.disk.size",
                        "bytes",
                        "Size of the disk of the data directory",
                        tags,
                        value,
                        Disk::sizeBytes));
    }

    private <T> Gauge gauge(
            String name,
            @Nullable String unit,
            String description,
            Tags tags,
            AtomicReference<T> value,
            ToDoubleFunction<T> read) {
        return Gauge.builder(name, value, held -> read.applyAsDouble(held.get()))
                .baseUnit(unit)
                .description(description)
                .tags(tags)
                .register(registry);
    }

    /** The meters of all things of one kind. They stay registered while their thing exists, so that no scrape misses them. */
    private final class Family<T> {
        private record Series<T>(AtomicReference<T> value, List<Meter> meters) {}

        private final Function<T, Tags> tags;
        private final BiFunction<Tags, AtomicReference<T>, List<Meter>> register;
        private final Map<Tags, Series<T>> shown = new HashMap<>();

        Family(Function<T, Tags> tags, BiFunction<Tags, AtomicReference<T>, List<Meter>> register) {
            this.tags = tags;
            this.register = register;
        }

        void show(List<T> things) {
            Map<Tags, T> present =
                    things.stream().collect(Collectors.toMap(tags, Function.identity(), (first, second) -> first));
            shown.entrySet().removeIf(series -> {
                boolean gone = !present.containsKey(series.getKey());
                if (gone) {
                    series.getValue().meters.forEach(registry::remove);
                }
                return gone;
            });
            present.forEach((key, thing) -> shown.computeIfAbsent(key, absent -> {
                        var value = new AtomicReference<>(thing);
                        return new Series<>(value, register.apply(key, value));
                    })
                    .value
                    .set(thing));
        }
    }
}
