// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.GroupOptions;
import java.lang.reflect.RecordComponent;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;

/**
 * The members of the catalog's JSON that earlier formats lack. Reading completes a missing one with its default. Writing
 * leaves one out while it has its default, because a broker of the previous release refuses members that it does not
 * know. A default is what old data means, so never change one.
 */
final class OptionalMembers {
    private static final Map<Class<?>, Map<String, @Nullable Object>> DEFAULTS = new HashMap<>();

    static {
        add(CatalogJson.Snapshot.class, "definitions", AppliedDefinitions.NONE);
        add(CatalogJson.Snapshot.class, "issuerKeys", Map.of());
        add(CatalogChange.DefinitionsApplied.class, "snsTopics", List.of());
        add(AppliedDefinitions.class, "knownFiles", List.of());
        add(InboxEntry.class, "dropped", false);
        add(SnsTopicEntry.Subscription.class, "dropped", false);
        add(StreamEntry.class, "snsTopics", Map.of());
        add(TopicEntry.class, "inboxes", Map.of());
        add(TopicEntry.class, "schedules", Map.of());
        add(TopicEntry.class, "resize", null);
        add(TopicEntry.PartitionEntry.class, "carryIncarnation", 0L);
        add(TopicEntry.PartitionEntry.class, "resultLogs", List.of());
        add(TopicEntry.PartitionEntry.class, "copiesAdopted", false);
        add(TopicEntry.GroupEntry.class, "options", GroupOptions.DEFAULT);
        add(TopicEntry.GroupEntry.class, "claimed", false);
        add(TopicEntry.GroupEntry.class, "orderOpen", false);
        add(TopicEntry.GroupEntry.class, "starts", null);
        // The first format with options had the components up to "explicit".
        Stream.of(GroupOptions.class.getRecordComponents())
                .map(RecordComponent::getName)
                .dropWhile(name -> !name.equals("explicit"))
                .skip(1)
                .forEach(name -> add(GroupOptions.class, name, GroupOptions.DEFAULT.get(name)));
        add(ScheduleEntry.class, "declarer", Declarer.NONE);
        add(ScheduleEntry.class, "dropped", false);
        add(ScheduleEntry.Settings.class, "task", null);
        add(ScheduleEntry.Settings.class, "expiresMillis", 0L);
        add(ScheduleEntry.Settings.class, "unique", false);
        add(StoredUser.class, "accessKeys", Map.of());
        add(StoredUser.class, "identities", List.of());
        add(AccessKeyEntry.class, "chosenSecret", null);
    }

    private OptionalMembers() {}

    private static void add(Class<?> type, String member, @Nullable Object byDefault) {
        DEFAULTS.computeIfAbsent(type, _ -> new HashMap<>()).put(member, byDefault);
    }

    static JacksonModule module() {
        return new SimpleModule()
                .setDeserializerModifier(new ValueDeserializerModifier() {
                    @Override
                    public ValueDeserializer<?> modifyDeserializer(
                            DeserializationConfig config, BeanDescription.Supplier type, ValueDeserializer<?> strict) {
                        var defaults = DEFAULTS.get(type.getBeanClass());
                        return defaults == null ? strict : new Completing(strict, defaults);
                    }
                })
                .setSerializerModifier(new ValueSerializerModifier() {
                    @Override
                    public List<BeanPropertyWriter> changeProperties(
                            SerializationConfig config, BeanDescription.Supplier type, List<BeanPropertyWriter> all) {
                        var defaults = DEFAULTS.get(type.getBeanClass());
                        return all.stream()
                                .map(one -> defaults != null && defaults.containsKey(one.getName())
                                        ? new Omitting(one, defaults.get(one.getName()))
                                        : one)
                                .collect(Collectors.toList());
                    }
                });
    }

    private static final class Completing extends DelegatingDeserializer {
        private final Map<String, @Nullable Object> defaults;

        Completing(ValueDeserializer<?> strict, Map<String, @Nullable Object> defaults) {
            super(strict);
            this.defaults = defaults;
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> strict) {
            return new Completing(strict, defaults);
        }

        @Override
        public Object deserialize(JsonParser parser, DeserializationContext context) {
            JsonNode json = context.readTree(parser);
            if (json instanceof ObjectNode object) {
                defaults.forEach((member, value) -> {
                    if (!object.has(member)) {
                        object.set(member, CatalogJson.Mapper.MAPPER.valueToTree(value));
                    }
                });
            }
            try (JsonParser complete = json.traverse(context)) {
                complete.nextToken();
                return super.deserialize(complete, context);
            }
        }
    }

    private static final class Omitting extends BeanPropertyWriter {
        private final @Nullable Object byDefault;

        Omitting(BeanPropertyWriter always, @Nullable Object byDefault) {
            super(always);
            this.byDefault = byDefault;
        }

        @Override
        public void serializeAsProperty(Object owner, JsonGenerator out, SerializationContext context)
                throws Exception {
            if (!Objects.equals(get(owner), byDefault)) {
                super.serializeAsProperty(owner, out, context);
            }
        }
    }
}
