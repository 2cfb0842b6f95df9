// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.SerializableString;
import tools.jackson.core.util.JsonGeneratorDelegate;
import tools.jackson.databind.JsonNode;

/** Notes the {@link Members} of a value while Jackson writes it, so that they follow all of Jackson's annotations. */
final class MemberRecorder extends JsonGeneratorDelegate {
    private final Members root = new Members();
    private final Deque<Level> open = new ArrayDeque<>();
    /** Where the members of the next value belong. */
    private Members next = root;

    /** @param hasNames false for an array, and for a map or a tree, whose names are data */
    private record Level(Members members, boolean hasNames) {}

    MemberRecorder(JsonGenerator target) {
        super(target, false);
    }

    Members members() {
        return root;
    }

    private void enter(boolean hasNames) {
        next.markComposite();
        open.push(new Level(next, hasNames));
        if (!hasNames) {
            next = next.branch(Members.EACH);
        }
    }

    private void enterObject(@Nullable Object value) {
        enter(!(value instanceof Map || value instanceof JsonNode));
    }

    private void name(String name) {
        Level level = open.element();
        if (level.hasNames()) {
            next = level.members().branch(name);
        }
    }

    private void leave() {
        next = open.pop().members();
    }

    @Override
    public JsonGenerator writeStartObject() {
        enter(true);
        return super.writeStartObject();
    }

    @Override
    public JsonGenerator writeStartObject(@Nullable Object value) {
        enterObject(value);
        return super.writeStartObject(value);
    }

    @Override
    public JsonGenerator writeStartObject(@Nullable Object value, int size) {
        enterObject(value);
        return super.writeStartObject(value, size);
    }

    @Override
    public JsonGenerator writeEndObject() {
        leave();
        return super.writeEndObject();
    }

    @Override
    public JsonGenerator writeStartArray() {
        enter(false);
        return super.writeStartArray();
    }

    @Override
    public JsonGenerator writeStartArray(@Nullable Object value) {
        enter(false);
        return super.writeStartArray(value);
    }

    @Override
    public JsonGenerator writeStartArray(@Nullable Object value, int size) {
        enter(false);
        return super.writeStartArray(value, size);
    }

    @Override
    public JsonGenerator writeEndArray() {
        leave();
        return super.writeEndArray();
    }

    @Override
    public JsonGenerator writeName(String name) {
        name(name);
        return super.writeName(name);
    }

    @Override
    public JsonGenerator writeName(SerializableString name) {
        name(name.getValue());
        return super.writeName(name);
    }

    @Override
    public JsonGenerator writePropertyId(long id) {
        name(Long.toString(id));
        return super.writePropertyId(id);
    }
}
