// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import java.lang.annotation.Annotation;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotatedMethod;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.validation.annotation.Validated;

/** Calls one listener method through its bean's proxy, so that a transaction commits before the event is acknowledged. */
final class ListenerMethod {
    static final String NO_VALIDATOR =
            "It asks for validation, so the application needs spring-boot-starter-validation.";
    private static final boolean HAS_VALIDATION =
            ClassUtils.isPresent("jakarta.validation.Validator", ListenerMethod.class.getClassLoader());

    private final Object bean;
    private final Method invocable;
    private final List<ListenerParameter> parameters;
    private final @Nullable ParameterValidator validator;
    private final boolean isBatch;
    private final Type payloadType;
    private final boolean storesResult;
    private final PayloadConverter converter;

    /** Refuses a method whose work could still be under way when its event is acknowledged. */
    ListenerMethod(
            Object bean, Class<?> type, Method method, boolean isBatch, boolean storesResult, ListenerSupport support) {
        Class<?> result = method.getReturnType();
        boolean isFuture = Future.class.isAssignableFrom(result) || CompletionStage.class.isAssignableFrom(result);
        if (storesResult) {
            requireResult(result, isBatch);
        } else {
            Assert.state(
                    isFuture || result == void.class,
                    "The method must return void or a CompletableFuture, not " + result.getName()
                            + ". To store a value as the job's result, set storeResult = \"true\".");
        }
        Assert.state(
                isFuture
                        || !(AnnotatedElementUtils.hasAnnotation(method, Async.class)
                                || AnnotatedElementUtils.hasAnnotation(type, Async.class)),
                "An @Async method must return a future, or its event would be acknowledged before the work is done. Use concurrency instead.");
        for (Annotation annotation : method.getAnnotations()) {
            // A method may well be called in other ways too.
            if (annotation instanceof SendTo
                    || annotation.annotationType().getSimpleName().equals("RetryableTopic")) {
                ListenerParameter.requireHonoured(annotation.annotationType());
            }
        }

        this.bean = bean;
        this.isBatch = isBatch;
        this.storesResult = storesResult;
        converter = support.converter();
        invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
        ReflectionUtils.makeAccessible(invocable);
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
        Assert.state(
                HAS_VALIDATION || Arrays.stream(declared).noneMatch(one -> one.hasParameterAnnotation(Validated.class)),
                NO_VALIDATOR);
        validator = HAS_VALIDATION
                ? ParameterValidator.of(bean, method, declared, parameters, isBatch, support.beans())
                : null;
    }

    private static void requireResult(Class<?> result, boolean isBatch) {
        Assert.state(!isBatch, "A batch has no single result. Take a List of RunningJob instead of storeResult.");
        Assert.state(result != void.class, "With storeResult, the method must return a value.");
        Assert.state(
                Future.class.isAssignableFrom(result)
                        || ClassUtils.getAllInterfacesForClassAsSet(result).stream()
                                .noneMatch(ListenerMethod::isLazy),
                "A " + result.getName()
                        + " would do its work after the event is acknowledged. Return a value or a CompletableFuture.");
    }

    /** Whether values of this interface stand for work that begins only when somebody runs them or subscribes to them. */
    private static boolean isLazy(Class<?> type) {
        return type == Runnable.class
                || type == Callable.class
                || type.getSimpleName().endsWith("Publisher");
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

    /** Takes one argument unless the method is a batch listener. The worker interrupts the wait for a future after the handler's timeout. */
    void call(List<Argument> arguments) throws Exception {
        Object[] values = new Object[parameters.size()];
        for (int i = 0; i < values.length; i++) {
            List<@Nullable Object> column = new ArrayList<>();
            for (Argument argument : arguments) {
                column.add(argument.values().get(i));
            }
            values[i] = isBatch ? column : column.get(0);
        }
        try {
            Object result = invocable.invoke(bean, values);
            if (result instanceof CompletionStage<?> stage) {
                result = stage.toCompletableFuture().get();
            } else if (result instanceof Future<?> future) {
                result = future.get();
            }
            if (storesResult) {
                converter.jobOf(arguments.get(0).event()).setResult(result);
            }
        } catch (InvocationTargetException | ExecutionException e) {
            Throwable failure = e;
            while ((failure instanceof InvocationTargetException
                            || failure instanceof ExecutionException
                            || failure instanceof CompletionException)
                    && failure.getCause() != null) {
                failure = failure.getCause();
            }
            ReflectionUtils.rethrowException(failure);
        }
    }
}
