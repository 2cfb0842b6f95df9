// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.aot.hint.annotation.Reflective;

/**
 * Runs a method of a bean on a schedule. The server makes one job for each time, so only one instance of the application runs it, and the method
 * never overlaps itself. It needs either {@link #cron} with a {@link #zone}, or {@link #every}.
 *
 * <p>The method takes no parameter, or a {@link io.keptlog.client.RunningJob}. It is called through its bean's proxy, so transactions and aspects
 * apply. All texts but {@link #onDead} may contain {@code ${…}} and {@code #{…}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
@Reflective(TaskHints.class)
public @interface KeptlogSchedule {
    /**
     * Six fields as for Spring's {@code @Scheduled}, of which the seconds must be 0, or the five fields of Unix, or a name such as "@daily". "-"
     * turns the method off.
     */
    String cron() default "";

    /** The time zone of {@link #cron}, such as "Europe/Berlin" or "UTC". */
    String zone() default "";

    /** A duration such as "15m". The times are its multiples since 1970 in UTC, so "1h" runs on the hour. */
    String every() default "";

    /** The name of the schedule and of its task. The default is the class and the method, such as {@code Billing.cleanUp}. */
    String name() default "";

    /** The queue of the jobs. The default is that of tasks without {@link io.keptlog.client.tasks.OnQueue}. */
    String queue() default "";

    /** A run is skipped if it has not begun this long after its time. By default, a late run is never skipped. */
    String expires() default "";

    /** How many tries a run has, including the first. */
    int maxDeliveries() default 1;

    /** See {@link KeptlogTask#backoff}. */
    String backoff() default "";

    /** See {@link KeptlogTask#timeLimit}. */
    String timeLimit() default "";

    /** See {@link KeptlogTask#retryOn}. */
    Class<? extends Throwable>[] retryOn() default {};

    /** The name of a method of the same bean, which runs when a run has failed for good. It may take a {@link io.keptlog.client.RunningJob}. */
    String onDead() default "";
}
