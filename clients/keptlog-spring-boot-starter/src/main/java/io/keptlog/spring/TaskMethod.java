// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.RunningJob;
import io.keptlog.client.tasks.Batch;
import io.keptlog.client.tasks.Task;
import io.keptlog.client.tasks.TaskType;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedMethod;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The method of a task or a schedule, or its {@code onDead}. It fills each parameter by its type. */
final class TaskMethod {
    private final BeanMethod method;
    private final List<Argument> arguments;
    private final @Nullable ParameterValidator validator;

    /** Takes the task, which a schedule's job lacks, and the job. */
    private interface Argument extends BiFunction<@Nullable Object, RunningJob, @Nullable Object> {}

    /** @param task null for a schedule */
    private TaskMethod(AnnotatedBeans.Found<?> owner, Method target, @Nullable Class<?> task, BeanFactory beans) {
        method = new BeanMethod(owner.bean(), owner.type(), target);
        MethodParameter[] declared = new AnnotatedMethod(target).getMethodParameters();
        arguments = Arrays.stream(declared)
                .map(parameter -> argument(parameter, owner.type(), task))
                .toList();
        validator = ListenerMethod.validatorOf(
                owner.bean(),
                target,
                declared,
                index -> task != null && declared[index].getParameterType().isAssignableFrom(task),
                false,
                beans);
    }

    /** @param task null for a schedule */
    static TaskMethod handler(AnnotatedBeans.Found<?> found, @Nullable Class<?> task, BeanFactory beans) {
        var handler = new TaskMethod(found, found.method(), task, beans);
        if (task != null) {
            requireResult(found, task);
        }
        return handler;
    }

    /** Finds the one method of this name that fits the task, so that several tasks can overload a name. */
    static TaskMethod onDead(AnnotatedBeans.Found<?> found, String name, @Nullable Class<?> task, BeanFactory beans) {
        List<Method> fitting = named(found.type(), name).stream()
                .filter(hook -> Arrays.stream(hook.getParameterTypes())
                        .allMatch(type -> type == RunningJob.class
                                || (task != null && (type == Batch.class || type.isAssignableFrom(task)))))
                .toList();
        Assert.state(
                fitting.size() == 1,
                "onDead must name one method of " + found.type().getSimpleName() + " that takes only "
                        + (task == null ? "" : "a " + task.getSimpleName() + " or ") + "a RunningJob, but "
                        + fitting.size() + " such methods have the name " + name + ".");
        return new TaskMethod(found, fitting.getFirst(), task, beans);
    }

    static List<Method> named(Class<?> type, String name) {
        return List.of(ReflectionUtils.getUniqueDeclaredMethods(
                type,
                ReflectionUtils.USER_DECLARED_METHODS.and(one -> one.getName().equals(name))));
    }

    /** Returns the class of the task that a method takes. */
    static Class<?> taskOf(AnnotatedBeans.Found<?> found) {
        List<Class<?>> tasks = Arrays.stream(found.method().getGenericParameterTypes())
                .<Class<?>>map(type -> resolve(type, found.type()).toClass())
                .filter(Task.class::isAssignableFrom)
                .toList();
        Assert.state(
                tasks.size() == 1, "The method must take one record that implements " + Task.class.getName() + ".");
        return tasks.getFirst();
    }

    private static ResolvableType resolve(Type type, Class<?> beanType) {
        return ResolvableType.forType(GenericTypeResolver.resolveType(type, beanType));
    }

    private static Argument argument(MethodParameter parameter, Class<?> beanType, @Nullable Class<?> task) {
        ResolvableType type = resolve(parameter.getGenericParameterType(), beanType);
        if (type.toClass() == RunningJob.class) {
            return (payload, job) -> job;
        }
        Assert.state(task != null, "The method can take only a RunningJob, not a " + type + ".");
        if (type.toClass() == Batch.class) {
            Type result = ListenerParameter.typeOf(type.getGeneric());
            return (payload, job) -> job.batch(result);
        }
        Assert.state(
                type.toClass().isAssignableFrom(task),
                "The method can take only its task, a RunningJob and a Batch, not a " + type + ".");
        return (payload, job) -> payload;
    }

    /** The compiler cannot see that a sender would get another type than the method returns. */
    private static void requireResult(AnnotatedBeans.Found<?> found, Class<?> task) {
        ResolvableType returned = resolve(found.method().getGenericReturnType(), found.type());
        if (BeanMethod.isFuture(returned.toClass())) {
            boolean isStage = CompletionStage.class.isAssignableFrom(returned.toClass());
            returned =
                    returned.as(isStage ? CompletionStage.class : Future.class).getGeneric();
        }
        Class<?> actual = ClassUtils.resolvePrimitiveIfNecessary(returned.toClass());
        Class<?> wanted = TaskType.of(task).resultType().getRawClass();
        Assert.state(
                wanted.isAssignableFrom(actual == void.class ? Void.class : actual) || returned.resolve() == null,
                task.getSimpleName() + " is a Task<" + wanted.getSimpleName() + ">, but the method returns "
                        + returned.toClass().getSimpleName() + ".");
    }

    @Nullable
    Object call(@Nullable Object task, RunningJob job) throws Exception {
        @Nullable Object[] values = new Object[arguments.size()];
        for (int i = 0; i < values.length; i++) {
            values[i] = arguments.get(i).apply(task, job);
        }
        if (validator != null) {
            validator.validate(Arrays.asList(values));
        }
        return method.call(values);
    }
}
