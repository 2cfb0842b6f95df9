// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.declarations;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.OptionSetter;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.declarations.Declaration.Mode;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.TaskPayloads;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.QueueLifecycle;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Decides what one declaration does to the options of a group, in one state of the catalog. It stores nothing. */
final class OptionPlan {
    static final String MAX_DELIVERIES = GroupOption.MAX_DELIVERIES.key();
    static final String BACKOFF = GroupOption.BACKOFF.key();
    static final String TARGET_TOPIC = GroupOption.DEAD_LETTER_TOPIC.key();
    static final String TARGET_QUEUE = GroupOption.DEAD_LETTER_QUEUE.key();

    /** The server's own defaults for a queue are those of SQS, which retries at once and for ever. */
    static final Map<String, String> TASK_DEFAULTS =
            Map.of(MAX_DELIVERIES, "10", BACKOFF, "1s", GroupOption.FAIR.key(), "true");

    /** Dropping one of these would fail, or would make the group another one. */
    private static final Set<String> NEVER_DROPPED =
            Set.of(GroupOption.ORDER.key(), GroupOption.QUEUE.key(), GroupOption.PAUSED.key());

    private final CatalogState state;
    private final TopicEntry topic;
    private final GroupEntry group;
    private final Declaration declared;
    private final Map<String, String> present;
    /** The declared options, spelled as the server shows them. */
    private final Map<String, String> named = new TreeMap<>();

    /** @throws KeptlogException UNSUPPORTED_OPTION_KEY, INVALID_OPTION_VALUE */
    OptionPlan(CatalogState state, TopicEntry topic, GroupEntry group, Declaration declared, Instant now) {
        this.state = state;
        this.topic = topic;
        this.group = group;
        this.declared = declared;
        present = values(state, topic, group);
        boolean isQueue = group.options().queue() != null;
        declared.options()
                .forEach((key, text) -> named.put(
                        key, key.equals(TARGET_TOPIC) ? topicName(text) : GroupOption.shown(key, text, isQueue, now)));
        // A start such as "now" means another time in each declaration.
        named.remove(GroupOption.START.key());
    }

    /** Returns all options of a group as texts. A queue also has {@code dead_letter_queue}. */
    static Map<String, String> values(CatalogState state, TopicEntry topic, GroupEntry group) {
        var values = new LinkedHashMap<String, String>();
        GroupView.of(state, topic, group).options().forEach(option -> values.put(option.key(), option.value()));
        QueueEntry queue = group.options().queue();
        if (queue != null) {
            Queue target = QueueLifecycle.deadLetterQueue(state, new Queue(topic, group, queue));
            values.put(TARGET_QUEUE, target == null ? "" : target.entry().name());
        }
        return values;
    }

    /** A declaration may give a topic's id. An id that names another topic than the present one stays as it is. */
    private String topicName(String text) {
        TopicEntry target = GroupView.of(state, topic, group).deadLetterTopic();
        if (target == null) {
            return text.equals("none") ? "" : text;
        }
        return Identifier.parse(text.isEmpty() ? "none" : text, TARGET_TOPIC)
                        .equals(new Identifier.Numeric(target.id()))
                ? target.name()
                : text;
    }

    /** Returns the key under which the setter of an option is stored. */
    static String storedKey(String key) {
        return key.equals(TARGET_QUEUE) ? TARGET_TOPIC : key;
    }

    Set<String> namedKeys() {
        return named.keySet().stream().map(OptionPlan::storedKey).collect(Collectors.toSet());
    }

    String present(String key) {
        return present.getOrDefault(key, "");
    }

    /** Returns the declared options that have another value on the server. */
    Map<String, String> differences() {
        var differing = new TreeMap<>(named);
        differing.entrySet().removeAll(present.entrySet());
        differing.entrySet().removeIf(one -> one.getValue().isEmpty() && !present.containsKey(one.getKey()));
        return differing;
    }

    /** Returns the options that code has set, and that this declaration lacks. */
    Set<String> leftovers() {
        var keys = new HashSet<>(group.options().setBy().keySet());
        keys.removeIf(key -> !setterOf(key).equals(OptionSetter.CODE));
        keys.removeAll(namedKeys());
        return keys;
    }

    /** The libraries create a queue with their defaults and their tag. Nobody has named those values either. */
    String setterOf(String key) {
        GroupOptions options = group.options();
        boolean isFromLibrary = !options.setBy().containsKey(key)
                && options.explicit().contains(key)
                && TaskPayloads.isTagged(options.queue())
                && present(key).equals(TASK_DEFAULTS.get(key));
        return isFromLibrary ? OptionSetter.DEFAULT : options.setterOf(key);
    }

    boolean isUnset(String key) {
        return setterOf(key).equals(OptionSetter.NOBODY) || setterOf(key).equals(OptionSetter.DEFAULT);
    }

    /** The other consumers of a queue from SQS's CreateQueue expect the defaults of SQS. */
    private boolean takesTaskDefaults() {
        QueueEntry queue = group.options().queue();
        return declared.tasks() != null && queue != null && !queue.isFromSqs();
    }

    /**
     * Returns the group as the declaration leaves it.
     *
     * @param abandoned those of the {@link #leftovers} that no live worker declares
     * @param storesSetters false while a cluster has brokers that cannot read them
     */
    GroupEntry changed(GroupService groups, Set<String> abandoned, boolean storesSetters, int userId) {
        var texts = new HashMap<String, String>();
        var reset = new HashSet<String>();
        var setters = new HashMap<String, String>();
        Set<String> differing = differences().keySet();
        for (String key : named.keySet()) {
            String stored = storedKey(key);
            boolean sets = differing.contains(key) && (declared.mode() != Mode.REPEAT || wasDropped(stored));
            boolean belongsToCode = declared.mode() != Mode.ONCE && !NEVER_DROPPED.contains(key);
            boolean adopts = belongsToCode && storesSetters && !differing.contains(key) && mayAdopt(stored);
            // Naming a target again would send the dead letters with this user's permissions.
            if (sets || (adopts && !stored.equals(TARGET_TOPIC))) {
                texts.put(key, Objects.requireNonNull(declared.options().get(key)));
            }
            if (belongsToCode && (sets || adopts)) {
                setters.put(stored, OptionSetter.CODE);
            }
        }
        Set<String> dropped = new HashSet<>(leftovers());
        dropped.retainAll(abandoned);
        for (String key : dropped) {
            setters.put(key, OptionSetter.DEFAULT);
            if (!wouldShortenExpiry(key)) {
                reset.add(key.equals(TARGET_TOPIC) && group.options().queue() != null ? TARGET_QUEUE : key);
            }
        }
        GroupEntry after = with(groups, group, texts, reset, userId);
        if (takesTaskDefaults()) {
            after = withTaskDefaults(groups, after, dropped, setters, userId);
        }
        for (var setter :
                storesSetters ? setters.entrySet() : Map.<String, String>of().entrySet()) {
            after = after.with(after.options().withSetter(setter.getKey(), setter.getValue()));
        }
        return after;
    }

    /** A repeat brings back what was dropped while its worker was cut off, but not what a user has reset. */
    private boolean wasDropped(String key) {
        return setterOf(key).equals(OptionSetter.DEFAULT)
                || (isUnset(key) && takesTaskDefaults() && TASK_DEFAULTS.containsKey(key));
    }

    /** Code takes over an option that already has its value, unless a file has set it, or a user since the worker's start. */
    private boolean mayAdopt(String key) {
        String setter = setterOf(key);
        boolean isStored = group.options().setBy().containsKey(key);
        return !setter.equals(OptionSetter.CODE)
                && !OptionSetter.isFile(setter)
                && !(declared.mode() == Mode.REPEAT && isStored && setter.equals(OptionSetter.USER));
    }

    private boolean wouldShortenExpiry(String key) {
        return key.equals(GroupOption.RESULT_EXPIRY.key())
                && group.options().resultExpiryMillis() > GroupOptions.DEFAULT.resultExpiryMillis();
    }

    private GroupEntry withTaskDefaults(
            GroupService groups, GroupEntry before, Set<String> dropped, Map<String, String> setters, int userId) {
        Map<String, String> values = values(state, topic, before);
        var texts = new HashMap<String, String>();
        for (String key : TASK_DEFAULTS.keySet()) {
            if (!named.containsKey(key) && (isUnset(key) || dropped.contains(key))) {
                String value = taskDefault(key, before.options());
                if (!value.equals(values.get(key))) {
                    texts.put(key, value);
                }
                // The record also tells a value that a user sets later from the default.
                if (texts.containsKey(key) || before.options().explicit().contains(key)) {
                    setters.put(key, OptionSetter.DEFAULT);
                }
            }
        }
        GroupEntry after = with(groups, before, texts, Set.of(), userId);
        QueueEntry queue = Objects.requireNonNull(after.options().queue());
        return declared.mode() == Mode.REPEAT
                        || !TaskPayloads.lacksTag(queue)
                        || queue.tags().size() >= QueueEntry.TAGS_MAX
                ? after
                : after.with(after.options().withQueue(QueueAdmin.withTags(queue, TaskPayloads.TAGS, List.of())));
    }

    private String taskDefault(String key, GroupOptions options) {
        String usual = Objects.requireNonNull(TASK_DEFAULTS.get(key));
        if (key.equals(MAX_DELIVERIES)) {
            // The limit never falls, because another worker's task may have raised it.
            int now = options.maxDeliveries() == GroupOptions.UNLIMITED_DELIVERIES ? 0 : options.maxDeliveries();
            int needed = tasks().values().stream()
                    .mapToInt(Declaration.Task::deliveriesNeeded)
                    .reduce(Math.max(now, Integer.parseInt(usual)), Math::max);
            return Integer.toString(Math.min(needed, GroupOptions.DELIVERIES_MAX));
        }
        return key.equals(BACKOFF) && options.backoffMaxMillis() < GroupOptions.DEFAULT.backoffMillis()
                ? GroupOption.shown(key, options.backoffMaxMillis() + "ms", true, Instant.EPOCH)
                : usual;
    }

    private Map<String, Declaration.Task> tasks() {
        return Objects.requireNonNullElse(declared.tasks(), Map.of());
    }

    private GroupEntry with(
            GroupService groups, GroupEntry entry, Map<String, String> texts, Set<String> reset, int userId) {
        return texts.isEmpty() && reset.isEmpty()
                ? entry
                : groups.withOptions(state, topic, entry, texts, reset, userId);
    }

    /** Returns the defaults that the group's present options do not enforce, so that the worker must. */
    Map<String, String> taskDefaults() {
        var defaults = new TreeMap<String, String>();
        for (String key : List.of(MAX_DELIVERIES, BACKOFF)) {
            String usual = Objects.requireNonNull(TASK_DEFAULTS.get(key));
            if (declared.tasks() != null && !named.containsKey(key) && isUnset(key) && !usual.equals(present(key))) {
                defaults.put(key, usual);
            }
        }
        return defaults;
    }

    /** Refuses a task whose jobs the server would make dead letters before the worker has given them up. */
    void requireRoomForTasks(int limit, String subject) {
        for (var entry : new TreeMap<>(tasks()).entrySet()) {
            Declaration.Task task = entry.getValue();
            if (task.deliveriesNeeded() > limit) {
                throw new KeptlogException(
                        ErrorCode.INVALID_OPTION_VALUE,
                        "The task '" + entry.getKey() + "' needs " + task.deliveriesNeeded() + " deliveries"
                                + (task.onDead() ? ", of which the last is for its on_dead" : "") + ", but the "
                                + subject + " has max_deliveries=" + limit
                                + ". Raise that limit, or lower the task's.",
                        "tasks");
            }
        }
    }
}
