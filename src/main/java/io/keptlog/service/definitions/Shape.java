// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.Permissions.GlobalPermissions;
import io.keptlog.domain.catalog.Permissions.StreamPermissions;
import io.keptlog.domain.catalog.Permissions.TopicPermissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.sns.SnsRules;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.QueueLifecycle;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** The keys that a definitions file may have at each place. The parser and the JSON Schema both follow it. */
sealed interface Shape {
    String NAME = "name";
    String STREAMS = "streams";
    String TOPICS = "topics";
    String QUEUES = "queues";
    String SNS_TOPICS = "sns_topics";
    String SUBSCRIPTIONS = "subscriptions";
    String GROUPS = "groups";
    String INBOXES = "inboxes";
    String SCHEDULES = "schedules";
    String OPTIONS = "options";
    String PARTITIONS = "partitions";
    String ATTRIBUTES = "attributes";
    String TAGS = "tags";
    String USERS = "users";
    String PASSWORD = "password";
    String STATUS = "status";
    String PERMISSIONS = "permissions";
    String IDENTITIES = "identities";
    String ISSUER = "issuer";
    String CLAIMS = "claims";
    String ALLOW_ANYBODY = "allow_anybody";
    String GLOBAL = "global";
    String ACCESS_KEYS = "access_keys";
    String STREAM = "stream";
    String ID = "id";
    String SECRET = "secret";
    String EXPIRY = "expiry";
    String KEY_FROM = "key_from";
    String ID_FROM = "id_from";
    String KEEP_HEADERS = "keep_headers";
    String SPLIT = "split";
    String TOKENS = "personal_access_tokens";

    /** Keys at the top that are there for editors, or to hold anchors. */
    Pattern IGNORED = Pattern.compile("^(x-.*|\\$schema)$");

    /** A mapping with fixed keys. */
    record Members(SortedMap<String, Shape> members) implements Shape {
        Members() {
            this(new TreeMap<>());
        }

        Members and(String key, Shape shape) {
            return and(List.of(key), shape);
        }

        Members and(Collection<String> keys, Shape shape) {
            var more = new TreeMap<>(members);
            keys.forEach(key -> more.put(key, shape));
            return new Members(more);
        }
    }

    /** A mapping whose keys are names. */
    record Named(Shape each) implements Shape {}

    /** A list, whose entries are named by their positions. */
    record Listed(Shape each) implements Shape {}

    enum Value implements Shape {
        TEXT,
        /** A text or a list of texts, which are joined by commas. */
        TEXTS,
        FLAG,
        /** A text that must come from a variable or a file. */
        CONFIDENTIAL
    }

    static Shape ofFile() {
        return texts(List.of(NAME)).and(STREAMS, new Named(ofStream())).and(USERS, new Named(ofUser()));
    }

    private static Shape ofStream() {
        Members queue = texts(QueueLifecycle.OPTION_KEYS)
                .and(ATTRIBUTES, texts(QueueAdmin.DECLARED_ATTRIBUTES))
                .and(TAGS, new Named(Value.TEXT));
        Members inbox = texts(List.of(KEY_FROM, ID_FROM, SPLIT))
                .and(KEEP_HEADERS, Value.TEXTS)
                .and(SECRET, Value.CONFIDENTIAL);
        Members topic = texts(List.of(PARTITIONS))
                .and(
                        OPTIONS,
                        texts(OptionSpec.TOPIC.stream().map(OptionSpec::key).toList()))
                .and(GROUPS, new Named(queue.and(GroupOption.KEYS, Value.TEXT)))
                .and(INBOXES, new Named(inbox))
                .and(SCHEDULES, new Named(SchedulePlanner.SHAPE));
        Members snsTopic = new Members()
                .and(ATTRIBUTES, texts(SnsRules.TOPIC_ATTRIBUTES))
                .and(TAGS, new Named(Value.TEXT))
                .and(SUBSCRIPTIONS, new Named(texts(SnsRules.SUBSCRIPTION_ATTRIBUTES)));
        return texts(List.of(StreamEntry.ACCOUNT_ID))
                .and(OPTIONS, texts(CatalogService.STREAM_OPTION_KEYS))
                .and(TOPICS, new Named(topic))
                .and(QUEUES, new Named(queue.and(SCHEDULES, new Named(SchedulePlanner.SHAPE))))
                .and(SNS_TOPICS, new Named(snsTopic));
    }

    private static Shape ofUser() {
        Members onStream = flags(StreamPermissions.class).and(TOPICS, new Named(flags(TopicPermissions.class)));
        return texts(List.of(STATUS))
                .and(PASSWORD, Value.CONFIDENTIAL)
                .and(
                        IDENTITIES,
                        new Listed(texts(List.of(ISSUER))
                                .and(CLAIMS, new Named(Value.TEXT))
                                .and(ALLOW_ANYBODY, Value.FLAG)))
                .and(
                        PERMISSIONS,
                        new Members()
                                .and(GLOBAL, flags(GlobalPermissions.class))
                                .and(STREAMS, new Named(onStream)))
                .and(ACCESS_KEYS, new Named(texts(List.of(STREAM, ID)).and(SECRET, Value.CONFIDENTIAL)))
                .and(TOKENS, new Named(texts(List.of(EXPIRY)).and(SECRET, Value.CONFIDENTIAL)));
    }

    private static Members texts(Collection<String> keys) {
        return new Members().and(keys, Value.TEXT);
    }

    private static Members flags(Class<? extends Record> permissions) {
        return new Members().and(NamedPermissions.keys(permissions), Value.FLAG);
    }
}
