// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ClassUtils;

/** Finds the methods that have an annotation, also those of lazy beans. Use it when all singletons exist. */
record AnnotatedBeans(ConfigurableListableBeanFactory beans) {
    /**
     * @param bean the bean's proxy, if it has one
     * @param type the class behind that proxy
     */
    record Found<A extends Annotation>(String beanName, Object bean, Class<?> type, Method method, A annotation) {
        String name() {
            return type.getSimpleName() + "." + method.getName();
        }
    }

    /** Returns the methods in the order of their names. */
    <A extends Annotation> List<Found<A>> methodsWith(Class<A> annotation) {
        List<Found<A>> found = new ArrayList<>();
        for (String name : beans.getBeanNamesForType(Object.class)) {
            if (ScopedProxyUtils.isScopedTarget(name)) {
                continue;
            }
            Class<?> type = AutoProxyUtils.determineTargetClass(beans, name);
            if (type != null && AnnotationUtils.isCandidateClass(type, annotation)) {
                MethodIntrospector.MetadataLookup<A> lookup =
                        method -> AnnotatedElementUtils.findMergedAnnotation(method, annotation);
                MethodIntrospector.selectMethods(type, lookup)
                        .forEach((method, own) -> found.add(
                                new Found<>(name, beans.getBean(name), ClassUtils.getUserClass(type), method, own)));
            }
        }
        found.sort(Comparator.comparing(Found::name));
        return found;
    }

    /** Replaces <code>${…}</code> and <code>#{…}</code>. Spring leaves a placeholder as it is if the application has no configurer for them. */
    String resolve(String attribute) {
        String resolved =
                Objects.requireNonNullElse(new EmbeddedValueResolver(beans).resolveStringValue(attribute), "");
        if (resolved.contains("${")) {
            throw new IllegalArgumentException("No property resolves " + resolved + ".");
        }
        return resolved;
    }
}
