// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.RejectException;
import jakarta.validation.Constraint;
import jakarta.validation.ConstraintViolation;
import jakarta.validation.ElementKind;
import jakarta.validation.NoProviderFoundException;
import jakarta.validation.Path;
import jakarta.validation.Validation;
import jakarta.validation.ValidationException;
import jakarta.validation.Validator;
import jakarta.validation.constraints.NotNull;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedParameterizedType;
import java.lang.reflect.AnnotatedType;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.MethodParameter;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.messaging.Message;
import org.springframework.validation.annotation.ValidationAnnotationUtils;

/** Checks the values for the method of one listener or task with Bean Validation. The class needs that library, which is optional. */
final class ParameterValidator {
    private final Validator validator;
    private final Object target;
    private final Method method;
    private final boolean isBatch;
    private final boolean hasConstraints;
    /** The validation groups of each parameter that has {@code @Valid} or {@code @Validated}, by its index. */
    private final Map<Integer, Class<?>[]> groups;

    private ParameterValidator(
            Validator validator,
            Object bean,
            Method method,
            boolean isBatch,
            boolean hasConstraints,
            Map<Integer, Class<?>[]> groups) {
        this.validator = validator;
        this.target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(bean), bean);
        this.method = method;
        this.isBatch = isBatch;
        this.hasConstraints = hasConstraints;
        this.groups = groups;
        if (hasConstraints) {
            // Throws for a constraint that is declared wrongly.
            var _ = validator.getConstraintsForClass(target.getClass());
        }
    }

    /** Returns null if the parameters ask for no validation. */
    static @Nullable ParameterValidator of(
            Object bean,
            Method method,
            MethodParameter[] parameters,
            IntPredicate isPayload,
            boolean isBatch,
            BeanFactory beans) {
        Map<Integer, Class<?>[]> groups = new HashMap<>();
        boolean hasConstraints = false;
        for (int i = 0; i < parameters.length; i++) {
            for (Annotation annotation : annotationsOf(parameters[i])) {
                Object[] hints = ValidationAnnotationUtils.determineValidationHints(annotation);
                if (isConstraint(annotation)) {
                    // A payload is never null unless its parameter allows that, so this one needs no library.
                    hasConstraints |= !(annotation instanceof NotNull
                            && isPayload.test(i)
                            && parameters[i].hasParameterAnnotation(NotNull.class));
                } else if (hints != null) {
                    groups.putIfAbsent(
                            i,
                            Arrays.stream(hints).filter(Class.class::isInstance).toArray(Class<?>[]::new));
                }
            }
        }
        if (groups.isEmpty() && !hasConstraints) {
            return null;
        }
        try {
            Validator validator = beans.getBeanProvider(Validator.class)
                    .getIfUnique(() -> Validation.buildDefaultValidatorFactory().getValidator());
            return new ParameterValidator(validator, bean, method, isBatch, hasConstraints, groups);
        } catch (NoProviderFoundException e) {
            throw new IllegalStateException(ListenerMethod.NO_VALIDATOR, e);
        } catch (ValidationException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    /** The compiler wraps a repeated constraint in a container, such as {@code Pattern.List}. */
    private static boolean isConstraint(Annotation annotation) {
        return annotation.annotationType().isAnnotationPresent(Constraint.class)
                || (AnnotationUtils.getValue(annotation) instanceof Annotation[] repeated
                        && Arrays.stream(repeated).anyMatch(ParameterValidator::isConstraint));
    }

    /** Also those of type arguments, as in {@code List<@Valid Order>}. */
    private static List<Annotation> annotationsOf(MethodParameter parameter) {
        return Stream.concat(
                        Arrays.stream(parameter.getParameterAnnotations()),
                        annotationsIn(parameter.getParameter().getAnnotatedType()))
                .toList();
    }

    private static Stream<Annotation> annotationsIn(AnnotatedType type) {
        return type instanceof AnnotatedParameterizedType generic
                ? Arrays.stream(generic.getAnnotatedActualTypeArguments())
                        .flatMap(inner -> Stream.concat(Arrays.stream(inner.getAnnotations()), annotationsIn(inner)))
                : Stream.empty();
    }

    /**
     * @param values of one event
     * @throws RejectException with the violations, but without the values, which may be personal data
     */
    void validate(List<@Nullable Object> values) {
        Set<String> violations = new TreeSet<>();
        groups.forEach((index, own) -> validate(values.get(index), "", own, violations));
        if (hasConstraints) {
            List<@Nullable Object> arguments = new ArrayList<>();
            values.forEach(value -> arguments.add(isBatch ? Collections.singletonList(value) : value));
            for (ConstraintViolation<Object> violation :
                    validator.forExecutables().validateParameters(target, method, arguments.toArray())) {
                parameterOf(violation).ifPresent(name -> violations.add(name + " " + violation.getMessage()));
            }
        }
        if (!violations.isEmpty()) {
            throw new RejectException("The event is not valid: " + String.join("; ", violations) + ".");
        }
    }

    private void validate(@Nullable Object value, String path, Class<?>[] own, Set<String> violations) {
        if (value instanceof Message<?> message) {
            validate(message.getPayload(), path, own, violations);
        } else if (value instanceof Optional<?> optional) {
            validate(optional.orElse(null), path, own, violations);
        } else if (value instanceof Object[] array) {
            validate(Arrays.asList(array), path, own, violations);
        } else if (value instanceof Collection<?> elements) {
            int index = 0;
            for (Object element : elements) {
                validate(element, path + "[" + index++ + "].", own, violations);
            }
        } else if (value instanceof Map<?, ?> map) {
            map.forEach((key, element) -> validate(element, path + "[" + key + "].", own, violations));
        } else if (value != null) {
            for (ConstraintViolation<Object> violation : validator.validate(value, own)) {
                violations.add((path + violation.getPropertyPath() + " " + violation.getMessage()).strip());
            }
        }
    }

    /** Empty for a violation inside an object, which the validation of that object has found too. */
    private static Optional<String> parameterOf(ConstraintViolation<?> violation) {
        String name = "";
        for (Path.Node node : violation.getPropertyPath()) {
            if (node.getKind() == ElementKind.PROPERTY || node.getKind() == ElementKind.BEAN) {
                return Optional.empty();
            } else if (node.getKind() == ElementKind.PARAMETER) {
                name = node.getName();
            }
        }
        return Optional.of(name);
    }
}
