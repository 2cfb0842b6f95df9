// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.RejectException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodParameter;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/** Calls one listener method through its bean's proxy, so that a transaction commits before the event is acknowledged. */
final class ListenerMethod implements EventHandler {
    private final Object bean;
    private final Method invocable;
    private final List<Function<Event, @Nullable Object>> arguments = new ArrayList<>();

    /** Refuses a method whose work could still be under way when its event is acknowledged. */
    ListenerMethod(Object bean, Class<?> type, Method method, PayloadConverter converter) {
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
        long payloads = Arrays.stream(method.getParameterTypes())
                .filter(parameter -> parameter != Event.class)
                .count();
        Assert.state(
                method.getParameterCount() > 0 && payloads <= 1,
                "The method must take one payload, an " + Event.class.getName() + ", or both.");

        this.bean = bean;
        invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
        ReflectionUtils.makeAccessible(invocable);
        for (int i = 0; i < method.getParameterCount(); i++) {
            var parameter = new MethodParameter(method, i);
            Type wanted = GenericTypeResolver.resolveType(parameter.getGenericParameterType(), type);
            boolean isOptional = parameter.isOptional();
            arguments.add(event -> {
                Object argument = wanted.equals(Event.class) ? event : converter.fromEvent(event, wanted);
                if (argument == null && !isOptional) {
                    throw new RejectException(
                            "The payload is empty or null, but the listener needs a " + wanted.getTypeName() + ".");
                }
                return argument;
            });
        }
    }

    /** The worker interrupts the wait for a future after the handler's timeout. */
    @Override
    public void handle(Event event) throws Exception {
        try {
            Object result = invocable.invoke(
                    bean,
                    arguments.stream().map(argument -> argument.apply(event)).toArray());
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
