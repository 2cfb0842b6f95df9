// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.util.ClassUtil;

/**
 * Gives a primitive member that the JSON lacks Java's default, so that a record can gain one while its events wait.
 * Jackson's own switch for that would also turn an explicit null into zero.
 */
final class AbsentPrimitives extends ValueDeserializerModifier {
    private static final long serialVersionUID = 1;

    private AbsentPrimitives() {}

    static JsonMapper addTo(JsonMapper mapper) {
        return mapper.rebuild()
                .addModule(new SimpleModule(AbsentPrimitives.class.getName())
                        .setDeserializerModifier(new AbsentPrimitives()))
                .build();
    }

    @Override
    public ValueDeserializer<?> modifyDeserializer(
            DeserializationConfig config, BeanDescription.Supplier type, ValueDeserializer<?> deserializer) {
        Class<?> wanted = type.getBeanClass();
        return wanted.isPrimitive() && wanted != void.class ? new WithDefault(deserializer, wanted) : deserializer;
    }

    private static final class WithDefault extends DelegatingDeserializer {
        private final Class<?> primitive;

        WithDefault(ValueDeserializer<?> deserializer, Class<?> primitive) {
            super(deserializer);
            this.primitive = primitive;
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> deserializer) {
            return new WithDefault(deserializer, primitive);
        }

        @Override
        public Object getAbsentValue(DeserializationContext context) {
            return ClassUtil.defaultValue(primitive);
        }
    }
}
