// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import org.springframework.aot.hint.BindingReflectionHintsRegistrar;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.aot.hint.annotation.ReflectiveProcessor;

/** Tells Spring AOT that a listener is called by reflection, and that Jackson constructs its payloads and writes its results. */
final class ListenerHints implements ReflectiveProcessor {
    @Override
    public void registerReflectionHints(ReflectionHints hints, AnnotatedElement element) {
        if (element instanceof Method method) {
            hints.registerMethod(method, ExecutableMode.INVOKE);
            var bindings = new BindingReflectionHintsRegistrar();
            bindings.registerReflectionHints(hints, method.getGenericParameterTypes());
            bindings.registerReflectionHints(hints, method.getGenericReturnType());
            for (Class<?> parameter : method.getParameterTypes()) {
                TypeNames.withSubtypes(parameter).forEach(type -> bindings.registerReflectionHints(hints, type));
            }
        }
    }
}
