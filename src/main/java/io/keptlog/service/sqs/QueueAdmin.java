// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import com.google.common.base.Suppliers;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.claims.QueueDelay;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.service.Micros;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupReset;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.LetterSource;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.QueueService;
import io.keptlog.service.groups.RedriveAllowPolicy;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.PurgedMessages;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Creates, describes, changes and deletes queues as SQS does. It checks no permission. Thread-safe. */
public final class QueueAdmin {
    /** The attributes that a definitions file can set: those that no option of a group or a topic stands for. */
    public static final List<String> DECLARED_ATTRIBUTES = Stream.of(
                    QueueAttribute.DELAY_SECONDS,
                    QueueAttribute.MAXIMUM_MESSAGE_SIZE,
                    QueueAttribute.RECEIVE_MESSAGE_WAIT_TIME_SECONDS,
                    QueueAttribute.REDRIVE_ALLOW_POLICY,
                    QueueAttribute.CONTENT_BASED_DEDUPLICATION,
                    QueueAttribute.DEDUPLICATION_SCOPE,
                    QueueAttribute.FIFO_THROUGHPUT_LIMIT,
                    QueueAttribute.POLICY,
                    QueueAttribute.KMS_MASTER_KEY_ID,
                    QueueAttribute.KMS_DATA_KEY_REUSE_PERIOD_SECONDS,
                    QueueAttribute.SQS_MANAGED_SSE_ENABLED)
            .map(QueueAttribute::wireName)
            .toList();

    private static final int TAG_KEY_MAX_CHARS = 128;
    private static final int TAG_VALUE_MAX_CHARS = 256;

    private final Catalog catalog;
    private final QueueLifecycle lifecycle;
    private final SqsSettings settings;
    private final GroupService groups;
    private final GroupReset reset;
    private final QueueService queues;
    private final DiskSpace disk;
    private final InstantSource clock;

    public QueueAdmin(
            Catalog catalog,
            QueueLifecycle lifecycle,
            SqsSettings settings,
            GroupService groups,
            GroupReset reset,
            QueueService queues,
            DiskSpace disk,
            InstantSource clock) {
        this.disk = disk;
        this.catalog = catalog;
        this.lifecycle = lifecycle;
        this.settings = settings;
        this.groups = groups;
        this.reset = reset;
        this.queues = queues;
        this.clock = clock;
    }

    public @Nullable Queue find(Account account, String name) {
        return lifecycle.find(account.streamId(), name);
    }

    /** Sorted by name. */
    public List<Queue> list(Account account) {
        return Queue.all(catalog.state(), account.streamId());
    }

    /** The queues whose dead letters go to this one, sorted by name. */
    public List<Queue> deadLetterSources(Account account, Queue target) {
        return list(account).stream()
                .filter(source -> {
                    GroupOptions.DeadLetterTopic topic =
                            source.group().options().deadLetterTopic();
                    return topic != null && topic.topicId() == target.topic().id();
                })
                .toList();
    }

    /** The ARN of the queue that a dead letter comes from; null for any other message. */
    public @Nullable String deadLetterSourceArn(
            Account account, Queue queue, QueueService.Delivery delivery, EventAttributes attributes) {
        LetterSource source = queues.sourceOf(catalog.state(), queue, delivery, attributes);
        QueueEntry entry = source == null ? null : source.group().options().queue();
        return entry == null ? null : account.arn(entry.name());
    }

    /** Does nothing if the queue exists and has the given attributes. */
    public void create(Account account, String name, Map<String, String> attributes, Map<String, String> tags) {
        boolean fifo = QueueEntry.isFifo(name);
        boolean saysFifo = Boolean.parseBoolean(attributes.get(QueueAttribute.FIFO_QUEUE.wireName()));
        Queue existing = find(account, name);
        if (!QueueEntry.isValidName(name) || (existing == null && fifo != saysFifo)) {
            throw SqsException.invalid(
                    "A queue's name must have 1 to 80 letters, digits, hyphens and underscores. It must end with .fifo if"
                            + " the attribute FifoQueue is true, and only then.");
        }
        Map<QueueAttribute, String> wanted = parse(
                account, existing == null ? attributes : withoutReportedPolicy(account, existing, attributes), fifo);
        requireValid(tags);
        if (existing == null) {
            try {
                createTopicAndGroup(account, name, wanted, tags);
                return;
            } catch (KeptlogException e) {
                // Workers that start together create their queue together.
                existing = find(account, name);
                if (existing == null) {
                    throw e.code() == ErrorCode.TOPIC_NAME_ALREADY_EXISTS
                            ? new SqsException(SqsError.QUEUE_NAME_EXISTS, e.reason())
                            : e;
                }
            }
        }
        for (var attribute : wanted.entrySet()) {
            if (!attribute.getKey().isSame(value(account, existing, attribute.getKey()), attribute.getValue())) {
                // These are the words of AWS, which clients look for.
                throw new SqsException(
                        SqsError.QUEUE_NAME_EXISTS,
                        "A queue already exists with the same name and a different value for attribute "
                                + attribute.getKey().wireName() + ".");
            }
        }
    }

    private void createTopicAndGroup(
            Account account, String name, Map<QueueAttribute, String> wanted, Map<String, String> tags) {
        String retention = wanted.get(QueueAttribute.MESSAGE_RETENTION_PERIOD);
        lifecycle.create(
                account.streamId(),
                name,
                groupOptions(account, wanted, QueueEntry.isFifo(name)),
                account.userId(),
                retention == null ? QueueAttribute.RETENTION_DEFAULT_SECONDS : Long.parseLong(retention),
                entry -> new QueueEntry(name, entry.modifiedAtMicros(), with(entry, wanted), new TreeMap<>(tags)));
    }

    private Map<QueueAttribute, String> parse(Account account, Map<String, String> attributes, boolean fifo) {
        Map<QueueAttribute, String> wanted = QueueAttribute.parse(attributes, fifo);
        if (!settings.acceptUnenforcedAttributes()) {
            wanted.forEach((attribute, value) -> attribute.requireEnforced(value, account));
        }
        var allowed = RedriveAllowPolicy.parse(wanted.getOrDefault(QueueAttribute.REDRIVE_ALLOW_POLICY, ""));
        for (String source : allowed.sourceArns()) {
            QueueArn arn = QueueArn.parse(source)
                    .orElseThrow(() ->
                            RedriveAllowPolicy.invalid(SqsException.quoted(source) + " is not the ARN of a queue"));
            account.requireSame(arn.accountId());
        }
        return wanted;
    }

    /** By name. Attributes that are not set are left out. */
    public Map<String, String> attributes(Account account, Queue queue, Collection<QueueAttribute> wanted) {
        Supplier<QueueCounts> counts = Suppliers.memoize(() -> queues.counts(queue));
        var values = new LinkedHashMap<String, String>();
        wanted.forEach(attribute ->
                values.put(attribute.wireName(), attribute.value(queue, account, catalog.state(), counts)));
        values.values().removeIf(String::isEmpty);
        return values;
    }

    private String value(Account account, Queue queue, QueueAttribute attribute) {
        return attributes(account, queue, List.of(attribute)).getOrDefault(attribute.wireName(), "");
    }

    public void setAttributes(Account account, Queue queue, Map<String, String> attributes) {
        change(
                account,
                queue,
                parse(
                        account,
                        withoutReportedPolicy(account, queue, attributes),
                        queue.entry().fifo()));
    }

    /** A tool may write back a policy that stands for the options of the group, also one that SQS could not set. */
    private Map<String, String> withoutReportedPolicy(Account account, Queue queue, Map<String, String> attributes) {
        var rest = new HashMap<>(attributes);
        String reported = value(account, queue, QueueAttribute.REDRIVE_POLICY);
        String written = attributes.get(QueueAttribute.REDRIVE_POLICY.wireName());
        if (written != null
                && RedrivePolicy.repeats(written, reported)
                && !reported.equals(RedrivePolicy.asSet(queue, catalog.state()))
                && !RedrivePolicy.wouldNameAQueue(queue, catalog.state())) {
            rest.remove(QueueAttribute.REDRIVE_POLICY.wireName());
        }
        return rest;
    }

    private void change(Account account, Queue queue, Map<QueueAttribute, String> wanted) {
        Set<String> reset = "".equals(wanted.get(QueueAttribute.REDRIVE_POLICY))
                ? Set.of(GroupOption.DEAD_LETTER_TOPIC.key(), GroupOption.MAX_DELIVERIES.key())
                : Set.of();
        QueueAttribute period = QueueAttribute.MESSAGE_RETENTION_PERIOD;
        String retention = wanted.get(period);
        // A topic that keeps its messages forever shows the longest period. A tool that writes back what it has read
        // must not change that.
        String newRetention = value(account, queue, period).equals(retention) ? null : retention;
        long now = Micros.now(clock);
        groups.update(
                queue.groupName(),
                groupOptions(account, wanted, queue.entry().fifo()),
                reset,
                account.userId(),
                entry -> {
                    var changed = new QueueEntry(entry.name(), now, with(entry, wanted), entry.tags());
                    if (newRetention != null && !queue.ownsTopic()) {
                        changed = changed.withAttribute(period.wireName(), newRetention);
                    }
                    return QueueDelay.of(entry).rememberIn(changed, TimeUnit.MICROSECONDS.toMillis(now));
                });
        if (newRetention != null && queue.ownsTopic()) {
            lifecycle.setRetention(queue.topic(), Long.parseLong(newRetention));
        }
    }

    private Map<String, String> groupOptions(Account account, Map<QueueAttribute, String> wanted, boolean fifo) {
        var options = new HashMap<String, String>();
        String visibility = wanted.get(QueueAttribute.VISIBILITY_TIMEOUT);
        if (visibility != null) {
            options.put(GroupOption.LEASE.key(), visibility + "s");
        }
        String delay = wanted.get(QueueAttribute.DELAY_SECONDS);
        if (delay != null && fifo) {
            options.put(GroupOption.DELAY.key(), delay + "s");
        }
        String redrive = wanted.getOrDefault(QueueAttribute.REDRIVE_POLICY, "");
        if (!redrive.isEmpty()) {
            RedrivePolicy policy = RedrivePolicy.parse(redrive);
            account.requireSame(policy.accountId());
            options.put(GroupOption.DEAD_LETTER_QUEUE.key(), policy.queueName());
            options.put(GroupOption.MAX_DELIVERIES.key(), Integer.toString(policy.maxReceiveCount()));
        }
        return options;
    }

    private static SortedMap<String, String> with(QueueEntry entry, Map<QueueAttribute, String> wanted) {
        var stored = new TreeMap<>(entry.attributes());
        wanted.forEach((attribute, value) -> {
            if (attribute.isStored(entry.fifo())) {
                stored.put(attribute.wireName(), value);
            }
        });
        if (wanted.containsKey(QueueAttribute.REDRIVE_POLICY)) {
            stored.remove(QueueEntry.DEAD_LETTER_QUEUE);
        }
        stored.values().removeIf(String::isEmpty);
        return stored;
    }

    /** The entry with one of {@link #DECLARED_ATTRIBUTES}; the same entry if it has that value. Changes nothing. */
    public QueueEntry withAttribute(Account account, QueueEntry entry, String name, String text) {
        if (text.equals(entry.attributes().get(name))) {
            return entry;
        }
        if (!QueueAttribute.named(name).isStored(entry.fifo())) {
            throw SqsException.invalid("A FIFO queue has the option 'delay' instead of this attribute.");
        }
        return withStored(entry, with(entry, parse(account, Map.of(name, text), entry.fifo())));
    }

    /** The entry with the default of one of {@link #DECLARED_ATTRIBUTES}. Changes nothing. */
    public QueueEntry withoutAttribute(QueueEntry entry, String name) {
        return withStored(entry, with(entry, Map.of(QueueAttribute.named(name), "")));
    }

    private QueueEntry withStored(QueueEntry entry, SortedMap<String, String> attributes) {
        return attributes.equals(entry.attributes())
                ? entry
                : QueueDelay.of(entry)
                        .rememberIn(
                                new QueueEntry(entry.name(), Micros.now(clock), attributes, entry.tags()),
                                clock.millis());
    }

    public void changeTags(Account account, Queue queue, Map<String, String> added, Collection<String> removed) {
        groups.update(
                queue.groupName(), Map.of(), Set.of(), account.userId(), entry -> withTags(entry, added, removed));
    }

    public static QueueEntry withTags(QueueEntry entry, Map<String, String> added, Collection<String> removed) {
        var tags = new TreeMap<>(entry.tags());
        tags.putAll(added);
        removed.forEach(tags::remove);
        requireValid(tags);
        return new QueueEntry(entry.name(), entry.modifiedAtMicros(), entry.attributes(), tags);
    }

    public static void requireValid(Map<String, String> tags) {
        if (tags.size() > QueueEntry.TAGS_MAX) {
            throw SqsException.invalid("A queue can have at most " + QueueEntry.TAGS_MAX + " tags.");
        }
        tags.forEach((key, value) -> {
            if (key.isEmpty()
                    || key.length() > TAG_KEY_MAX_CHARS
                    || value.length() > TAG_VALUE_MAX_CHARS
                    || !SqsMessage.isXmlText(key)
                    || !SqsMessage.isXmlText(value)) {
                throw SqsException.invalid(
                        "A tag's key must have 1 to " + TAG_KEY_MAX_CHARS + " characters and its value at most "
                                + TAG_VALUE_MAX_CHARS + ", all of which XML must allow.");
            }
        });
    }

    /** Ends all of the queue's messages, and frees their deduplication ids. They stay in the topic for its readers; but see {@link PurgedMessages}. */
    public void purge(Account account, Queue queue) {
        long now = Micros.now(clock);
        String purge = UUID.randomUUID().toString();
        disk.withReserve(() -> reset.toEnd(queue.groupName(), account.userId()));
        disk.withReserve(() -> groups.update(queue.groupName(), Map.of(), Set.of(), account.userId(), entry -> {
            var attributes = new TreeMap<>(entry.attributes());
            attributes.put(PurgedMessages.PURGED_AT, Long.toString(now));
            if (entry.fifo()) {
                attributes.put(QueueSender.LAST_PURGE, purge);
            }
            return new QueueEntry(entry.name(), entry.modifiedAtMicros(), attributes, entry.tags());
        }));
    }

    public void delete(Queue queue) {
        lifecycle.delete(queue);
    }
}
