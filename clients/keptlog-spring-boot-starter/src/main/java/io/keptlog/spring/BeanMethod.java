// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Calls a handler through its bean's proxy, so that aspects apply, and a transaction commits before the job is acknowledged. */
final class BeanMethod {
    private final Object bean;
    private final Method invocable;

    /** Refuses a method whose work could still be under way when its job is acknowledged. */
    BeanMethod(Object bean, Class<?> type, Method method) {
        Class<?> result = method.getReturnType();
        Assert.state(
                isFuture(result)
                        || ClassUtils.getAllInterfacesForClassAsSet(result).stream()
                                .noneMatch(BeanMethod::isLazy),
                "A " + result.getName()
                        + " would do its work after the job is acknowledged. Return a value or a CompletableFuture.");
        Assert.state(
                isFuture(result)
                        || !(AnnotatedElementUtils.hasAnnotation(method, Async.class)
                                || AnnotatedElementUtils.hasAnnotation(type, Async.class)),
                "An @Async method must return a future, or its job would be acknowledged before the work is done. Use concurrency instead.");
        this.bean = bean;
        invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
        // The proxy cannot override a final method, which would then run on the proxy's own empty fields.
        Assert.state(
                !AopUtils.isCglibProxy(bean)
                        || !Modifier.isFinal(method.getModifiers())
                        || Modifier.isStatic(method.getModifiers()),
                "The method must not be final, because its bean has a proxy.");
        ReflectionUtils.makeAccessible(invocable);
    }

    static boolean isFuture(Class<?> type) {
        return Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type);
    }

    /** Whether values of this interface stand for work that begins only when somebody runs them or subscribes to them. */
    private static boolean isLazy(Class<?> type) {
        return type == Runnable.class
                || type == Callable.class
                || type.getSimpleName().endsWith("Publisher");
    }

    /** Returns the value of the method or of its future. The worker interrupts the wait for a future after the handler's time limit. */
    @Nullable
    Object call(@Nullable Object[] arguments) throws Exception {
        try {
            Object result = invocable.invoke(bean, arguments);
            if (result instanceof CompletionStage<?> stage) {
                return stage.toCompletableFuture().get();
            }
            return result instanceof Future<?> future ? future.get() : result;
        } catch (InvocationTargetException | ExecutionException e) {
            Throwable failure = e;
            while ((failure instanceof InvocationTargetException
                            || failure instanceof ExecutionException
                            || failure instanceof CompletionException)
                    && failure.getCause() != null) {
                failure = failure.getCause();
            }
            ReflectionUtils.rethrowException(failure);
            throw e;
        }
    }
}
