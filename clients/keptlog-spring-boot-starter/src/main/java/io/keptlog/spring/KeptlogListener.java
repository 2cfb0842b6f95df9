// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Calls a method of a bean for each event of a topic. All instances of the application share the work; events with the same key are handled in order.
 *
 * <p>The method takes the payload (the application's own type from JSON, a {@code String} or a {@code byte[]}), an {@link io.keptlog.client.Event},
 * or both. Returning acknowledges the event; if the method returns a future, its completion does. Throwing retries the event after the group's
 * back-off, except for a {@link io.keptlog.client.RejectException} and a payload that cannot be converted, which make it a dead letter at once. An
 * event may come again after a crash, so the method should be safe to repeat.
 *
 * <p>All attributes may contain {@code ${…}} and {@code #{…}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface KeptlogListener {
    /** The name of the stream. */
    String stream();

    /** The name of the topic. */
    String topic();

    /** The name of the group. One that does not exist is created with the default options. */
    String group();

    /** The number of threads, which may exceed that of the partitions. The default is {@code keptlog.client.listener.concurrency}. */
    String concurrency() default "";
}
