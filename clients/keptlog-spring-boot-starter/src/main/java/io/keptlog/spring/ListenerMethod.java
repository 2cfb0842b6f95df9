// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedMethod;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.validation.annotation.Validated;

/** Reads the arguments of one listener method from its events, and calls it. */
final class ListenerMethod {
    static final String NO_VALIDATOR =
            "It asks for validation, so the application needs spring-boot-starter-validation.";
    private static final boolean HAS_VALIDATION =
            ClassUtils.isPresent("jakarta.validation.Validator", ListenerMethod.class.getClassLoader());

    private final BeanMethod target;
    private final List<ListenerParameter> parameters;
    private final @Nullable ParameterValidator validator;
    private final boolean isBatch;
    private final Type payloadType;
    private final boolean storesResult;
    private final PayloadConverter converter;

    ListenerMethod(
            Object bean, Class<?> type, Method method, boolean isBatch, boolean storesResult, ListenerSupport support) {
        Class<?> result = method.getReturnType();
        if (storesResult) {
            requireResult(result, isBatch);
        } else {
            Assert.state(
                    BeanMethod.isFuture(result) || result == void.class,
                    "The method must return void or a CompletableFuture, not " + result.getName()
                            + ". To store a value as the job's result, set storeResult = \"true\".");
        }
        target = new BeanMethod(bean, type, method);
        for (Annotation annotation : method.getAnnotations()) {
            // A method may well be called in other ways too.
            if (annotation instanceof SendTo
                    || annotation.annotationType().getSimpleName().equals("RetryableTopic")) {
                ListenerParameter.requireHonoured(annotation.annotationType());
            }
        }

        this.isBatch = isBatch;
        this.storesResult = storesResult;
        converter = support.converter();
        // These have the annotations of an interface too.
        MethodParameter[] declared = new AnnotatedMethod(method).getMethodParameters();
        parameters = Arrays.stream(declared)
                .map(parameter -> ListenerParameter.of(parameter, type, isBatch, support))
                .toList();
        List<Type> payloads = parameters.stream()
                .map(ListenerParameter::payloadType)
                .filter(Objects::nonNull)
                .toList();
        Assert.state(
                !parameters.isEmpty() && payloads.size() <= 1,
                "The method must take one payload, an " + Event.class.getName()
                        + ", or both. Any other parameter needs @Header or @Headers.");
        payloadType = payloads.isEmpty() ? Event.class : payloads.get(0);
        validator = validatorOf(
                bean, method, declared, index -> parameters.get(index).payloadType() != null, isBatch, support.beans());
    }

    /** Returns null if the parameters ask for no validation. This works without the library, which is optional. */
    static @Nullable ParameterValidator validatorOf(
            Object bean,
            Method method,
            MethodParameter[] declared,
            IntPredicate isPayload,
            boolean isBatch,
            BeanFactory beans) {
        Assert.state(
                HAS_VALIDATION || Arrays.stream(declared).noneMatch(one -> one.hasParameterAnnotation(Validated.class)),
                NO_VALIDATOR);
        return HAS_VALIDATION ? ParameterValidator.of(bean, method, declared, isPayload, isBatch, beans) : null;
    }

    private static void requireResult(Class<?> result, boolean isBatch) {
        Assert.state(!isBatch, "A batch has no single result. Take a List of RunningJob instead of storeResult.");
        Assert.state(result != void.class, "With storeResult, the method must return a value.");
    }

    /** Whether the method needs its event to be a job, which the event of a broadcast is not. */
    boolean usesJob() {
        return storesResult || parameters.stream().anyMatch(ListenerParameter::isJob);
    }

    /** {@code Event} if the method takes no payload. */
    Type payloadType() {
        return payloadType;
    }

    Class<?> payloadClass() {
        return ResolvableType.forType(payloadType).toClass();
    }

    /** Converts and validates what the method takes from the event, without calling it. */
    Argument read(Event event) {
        List<@Nullable Object> values = new ArrayList<>(parameters.size());
        parameters.forEach(parameter -> values.add(parameter.reader().apply(event)));
        if (validator != null) {
            validator.validate(values);
        }
        return new Argument(event, values);
    }

    /** @param values one for each parameter */
    record Argument(Event event, List<@Nullable Object> values) {}

    /** Takes one argument unless the method is a batch listener. */
    void call(List<Argument> arguments) throws Exception {
        Object[] values = new Object[parameters.size()];
        for (int i = 0; i < values.length; i++) {
            List<@Nullable Object> column = new ArrayList<>();
            for (Argument argument : arguments) {
                column.add(argument.values().get(i));
            }
            values[i] = isBatch ? column : column.get(0);
        }
        Object result = target.call(values);
        if (storesResult) {
            converter.jobOf(arguments.get(0).event()).setResult(result);
        }
    }
}
