// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.aot.hint.annotation.Reflective;

/**
 * Runs the jobs of a task with a method of a bean. All instances of the application share them.
 *
 * <p>The method takes a record that implements {@link io.keptlog.client.tasks.Task}, which also says its name and its queue. It may take a
 * {@link io.keptlog.client.RunningJob} too, and in the last job of a batch a {@link io.keptlog.client.tasks.Batch}. The value that it or its
 * future returns is the job's result.
 *
 * <p>If the method throws, the job comes again after its back-off, and is a dead letter after its last try. A job may also come again after a
 * crash, so the method should be safe to repeat. It is called through its bean's proxy, so transactions and aspects apply.
 *
 * <p>Durations have a unit, as in "30s", and may contain {@code ${…}} and {@code #{…}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
@Reflective(TaskHints.class)
public @interface KeptlogTask {
    /** How many tries a job has, including the first. With 0, it has those of its queue, which are ten by default. */
    int maxDeliveries() default 0;

    /** The pause before the first retry, which doubles with each further one. The default is the queue's. */
    String backoff() default "";

    /** How long a try may take before it is interrupted and has failed. The default is an hour. */
    String timeLimit() default "";

    /** The exceptions that are retried, also as the cause of another. Any other makes a dead letter at once. By default, all are retried. */
    Class<? extends Throwable>[] retryOn() default {};

    /**
     * The name of a method of the same bean, which runs when a job has failed for good. It may take the task, and a
     * {@link io.keptlog.client.RunningJob} with the reason.
     */
    String onDead() default "";

    /** Whether the method also runs as the last job of a batch that has failed. Otherwise that job becomes a dead letter without running. */
    boolean afterFailures() default false;

    /** Members that waiting jobs may still have although the record has lost them, such as "dpi" or "order.lines.*.gift". */
    String[] ignores() default {};
}
