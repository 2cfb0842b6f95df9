// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.List;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.aot.hint.annotation.ReflectiveProcessor;
import org.springframework.core.annotation.MergedAnnotations;

/** Gives Spring AOT the hints of a listener for a task's method, and one for its {@code onDead}. */
final class TaskHints implements ReflectiveProcessor {
    @Override
    public void registerReflectionHints(ReflectionHints hints, AnnotatedElement element) {
        new ListenerHints().registerReflectionHints(hints, element);
        if (element instanceof Method method) {
            MergedAnnotations annotations =
                    MergedAnnotations.from(method, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY);
            for (var annotation : List.of(annotations.get(KeptlogTask.class), annotations.get(KeptlogSchedule.class))) {
                if (annotation.isPresent()) {
                    TaskMethod.named(method.getDeclaringClass(), annotation.getString("onDead"))
                            .forEach(hook -> hints.registerMethod(hook, ExecutableMode.INVOKE));
                }
            }
        }
    }
}
