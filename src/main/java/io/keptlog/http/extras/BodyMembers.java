// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.google.common.base.CaseFormat;
import com.google.common.base.Suppliers;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Finds the extra members of a JSON body, at any depth, by comparing it with the record that it is read into. */
record BodyMembers(Class<?> type, JsonNode body, Supplier<GrantedPermissions> permissions) {
    /** What applies when a member is absent, where that is neither false nor nothing. */
    private static final Map<String, String> DEFAULTS = Map.of(
            "partitions_count", "1",
            "status", "active",
            "expiry", "0",
            "compression", "Deflated",
            "snapshot_types", "[\"All\"]");

    private static final ClassValue<Map<String, Type>> MEMBERS = new ClassValue<>() {
        @Override
        protected Map<String, Type> computeValue(Class<?> record) {
            Map<String, Type> members = new LinkedHashMap<>();
            for (RecordComponent component : record.getRecordComponents()) {
                JsonProperty named = component.getAccessor().getAnnotation(JsonProperty.class);
                if (!component.getAccessor().isAnnotationPresent(JsonAnySetter.class)) {
                    members.put(
                            named == null
                                    ? CaseFormat.LOWER_CAMEL.to(CaseFormat.LOWER_UNDERSCORE, component.getName())
                                    : named.value(),
                            component.getGenericType());
                }
            }
            return members;
        }
    };

    BodyMembers(Class<?> type, JsonNode body) {
        this(type, body, Suppliers.memoize(() -> new GrantedPermissions(body)));
    }

    List<Setting> settings() {
        return settings(type, body, "");
    }

    void check(Extras extras) {
        SentByIggy sent = type.getAnnotation(SentByIggy.class);
        List<String> usual = sent == null ? List.of() : List.of(sent.value());
        body.properties().forEach(member -> {
            String name = member.getKey();
            Type known = MEMBERS.get(type).get(name);
            if (known != null) {
                checkInside(known, member.getValue(), name + ".", List::of, extras);
            } else if (usual.contains(name)) {
                return;
            } else if (isUpdate() && !member.getValue().isNull()) {
                refuseMisspelledOption(name);
            } else {
                extras.checkMember("", name, text(member.getValue()), List.of());
            }
        });
    }

    private boolean isUpdate() {
        return type.isAnnotationPresent(FlatUpdate.class);
    }

    /** The service would refuse it as well, but without the right spelling. */
    private void refuseMisspelledOption(String name) {
        Setting meant = Setting.meant(name, settings());
        if (meant != null) {
            String shown = Extras.shown(name);
            throw new KeptlogException(
                    ErrorCode.UNSUPPORTED_OPTION_KEY,
                    "Unsupported option key: " + shown + ". " + meant.advice(),
                    shown);
        }
    }

    /** @param enclosing the settings of the objects that contain this one */
    private void checkInside(Type of, JsonNode node, String path, Supplier<List<Setting>> enclosing, Extras extras) {
        if (of instanceof ParameterizedType map && map.getRawType() == Map.class) {
            node.properties()
                    .forEach(entry -> checkInside(
                            map.getActualTypeArguments()[1],
                            entry.getValue(),
                            path + Extras.shown(entry.getKey()) + ".",
                            enclosing,
                            extras));
        } else if (of instanceof Class<?> record && isObject(record)) {
            Supplier<List<Setting>> near = Suppliers.memoize(() -> {
                List<Setting> all = settings(record, node, path);
                all.addAll(enclosing.get());
                return all;
            });
            node.properties().forEach(member -> {
                Type known = MEMBERS.get(record).get(member.getKey());
                if (known == null) {
                    extras.checkMember(path, member.getKey(), text(member.getValue()), near.get());
                } else {
                    checkInside(known, member.getValue(), path + member.getKey() + ".", near, extras);
                }
            });
        }
    }

    /** The members of an object, and then those of the objects inside it, which people put one level too high. */
    private List<Setting> settings(Class<?> record, JsonNode node, String path) {
        List<Setting> settings = new ArrayList<>();
        JsonNode granted = permissions.get().at(path);
        MEMBERS.get(record).keySet().forEach(name -> {
            String effective = granted.path(name).asBoolean(false) ? "true" : text(node.path(name));
            settings.add(Setting.withValue(
                    name,
                    "Use the member '" + path + name + "'.",
                    effective != null || isUpdate() ? effective : DEFAULTS.get(name)));
        });
        MEMBERS.get(record).forEach((name, of) -> {
            if (of instanceof Class<?> inner && isObject(inner)) {
                settings.addAll(settings(inner, node.path(name), path + name + "."));
            }
        });
        return settings;
    }

    /** A record with one component wraps a number or a text. */
    private static boolean isObject(Class<?> type) {
        return type.isRecord() && MEMBERS.get(type).size() > 1;
    }

    static @Nullable String text(JsonNode value) {
        if (value.isNull() || value.isMissingNode()) {
            return null;
        }
        return value.isString() ? value.stringValue() : value.toString();
    }
}
