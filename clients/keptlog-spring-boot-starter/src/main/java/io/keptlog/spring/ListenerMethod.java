// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/** Calls one listener method through its bean's proxy, so that a transaction commits before the event is acknowledged. */
final class ListenerMethod {
    private final Object bean;
    private final Method invocable;
    private final PayloadConverter converter;
    /** For each parameter, whether it takes events and not payloads. */
    private final List<Boolean> takesEvents = new ArrayList<>();

    private final boolean isBatch;
    private Type payloadType = Event.class;
    private boolean mayBeNull;

    /** Refuses a method whose work could still be under way when its event is acknowledged. */
    ListenerMethod(Object bean, Class<?> type, Method method, boolean isBatch, PayloadConverter converter) {
        Class<?> result = method.getReturnType();
        boolean isFuture = Future.class.isAssignableFrom(result) || CompletionStage.class.isAssignableFrom(result);
        Assert.state(
                isFuture || result == void.class,
                "The method must return void or a CompletableFuture, not " + result.getName() + ".");
        Assert.state(
                isFuture
                        || !(AnnotatedElementUtils.hasAnnotation(method, Async.class)
                                || AnnotatedElementUtils.hasAnnotation(type, Async.class)),
                "An @Async method must return a future, or its event would be acknowledged before the work is done. Use concurrency instead.");

        this.bean = bean;
        this.converter = converter;
        this.isBatch = isBatch;
        invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
        ReflectionUtils.makeAccessible(invocable);
        for (int i = 0; i < method.getParameterCount(); i++) {
            var parameter = new MethodParameter(method, i);
            Type wanted = wantedBy(GenericTypeResolver.resolveType(parameter.getGenericParameterType(), type), isBatch);
            takesEvents.add(wanted.equals(Event.class));
            if (!wanted.equals(Event.class)) {
                payloadType = wanted;
                mayBeNull = !isBatch && parameter.isOptional();
            }
        }
        Assert.state(
                !takesEvents.isEmpty() && Collections.frequency(takesEvents, false) <= 1,
                "The method must take one payload, an " + Event.class.getName() + ", or both.");
        if (!payloadType.equals(Event.class)) {
            converter.requireReadable(payloadType);
        }
    }

    /** The type of one payload, or {@code Event}. */
    private static Type wantedBy(Type parameter, boolean isBatch) {
        ResolvableType declared = ResolvableType.forType(parameter);
        ResolvableType element = declared.asCollection().getGeneric();
        if (!isBatch) {
            Assert.state(element.toClass() != Event.class, "A list of events needs batch = \"true\".");
            return parameter;
        }
        Assert.state(
                Collection.class.isAssignableFrom(declared.toClass())
                        && declared.toClass().isAssignableFrom(List.class)
                        && element.resolve() != null,
                "Each parameter of a batch listener must be a List with its element's type, not "
                        + parameter.getTypeName() + ".");
        return element.getType() instanceof ParameterizedType generic ? generic : element.toClass();
    }

    /** {@code Event} if the method takes no payload. */
    Type payloadType() {
        return payloadType;
    }

    /** Converts the event's payload, without calling the method. */
    Argument read(Event event) {
        Object payload = payloadType.equals(Event.class) ? event : converter.fromEvent(event, payloadType);
        if (payload == null && !mayBeNull) {
            throw new RejectException(
                    "The payload is empty or null, but the listener needs a " + payloadType.getTypeName() + ".");
        }
        return new Argument(event, payload);
    }

    record Argument(Event event, @Nullable Object payload) {}

    /** Takes one argument unless the method is a batch listener. The worker interrupts the wait for a future after the handler's timeout. */
    void call(List<Argument> arguments) throws Exception {
        Object[] values = new Object[takesEvents.size()];
        for (int i = 0; i < values.length; i++) {
            List<@Nullable Object> column = new ArrayList<>();
            for (Argument argument : arguments) {
                column.add(takesEvents.get(i) ? argument.event() : argument.payload());
            }
            values[i] = isBatch ? column : column.get(0);
        }
        try {
            Object result = invocable.invoke(bean, values);
            if (result instanceof CompletionStage<?> stage) {
                stage.toCompletableFuture().get();
            } else if (result instanceof Future<?> future) {
                future.get();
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
