// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.aot.hint.annotation.Reflective;

/**
 * Calls a method of a bean for each event of a topic. All instances of the application share the work; events with the same key are handled in order.
 *
 * <p>The method takes the payload (the application's own type from JSON, a {@code String} or a {@code byte[]}), an {@link io.keptlog.client.Event},
 * or both, and any parameters with Spring's {@code @Header} or {@code @Headers}. A payload with {@code @Valid} is validated first. With a
 * {@link io.keptlog.client.RunningJob} as a parameter, the method can report progress, store a result, and see whether its job is cancelled.
 *
 * <p>Returning acknowledges the event; if the method returns a future, its completion does. Throwing retries the event after the group's
 * back-off, except for a {@link io.keptlog.client.RejectException} and an event that cannot be converted or is not valid, which make it a dead letter at once. An
 * event may come again after a crash, so the method should be safe to repeat.
 *
 * <p>If the methods of one group take different types, each event goes to the method for its {@link #type}. They then share their threads, and a
 * setting on one of them counts for all. An event of a type that no method takes waits for up to an hour, because newer code may take it.
 *
 * <p>All attributes may contain {@code ${…}} and {@code #{…}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
@Reflective(ListenerHints.class)
public @interface KeptlogListener {
    /** The name of the stream. */
    String stream();

    /** The name of the topic. */
    String topic();

    /** The name of the group, which is created if it does not exist. Only a {@link #broadcast} listener has none. */
    String group() default "";

    /**
     * With "true", every instance of the application gets every event from its start on, one at a time. The server keeps nothing for such a
     * listener, so an event that fails is logged and skipped.
     */
    String broadcast() default "false";

    /**
     * The names of the types that this method takes, as in the header {@code ce-type} or {@code keptlog-task}. The default is the name that
     * {@link KeptlogTemplate} gives to the payload's class. Without this attribute, the only method of a group also takes
     * the events that name no type.
     */
    String[] type() default {};

    /**
     * With "true", the method takes a {@code List} of payloads, a {@code List} of events, or both. It can name the one that failed with a
     * {@link io.keptlog.client.BatchFailedException}.
     */
    String batch() default "false";

    /**
     * With "true", the value that the method or its future returns is stored as the job's result, in JSON. If it cannot be JSON or has more
     * than 64 KiB, the job is done without a result. A batch listener takes a list of {@link io.keptlog.client.RunningJob} instead.
     */
    String storeResult() default "false";

    /**
     * With "true", this method also gets a {@linkplain io.keptlog.client.Producer#sendWithLast last job} whose batch has failed. Otherwise such
     * a job becomes a dead letter without running. It does not count for the other methods of the group.
     */
    String afterFailures() default "false";

    /** The name for {@link KeptlogListenerRegistry}, health and logs. The default is the class and the method, such as {@code Orders.ship}. */
    String id() default "";

    /** The number of threads, which may exceed that of the partitions. The default is {@code keptlog.client.listener.concurrency}. */
    String concurrency() default "";

    /** How many events a thread claims at once. The default is {@code keptlog.client.listener.max-messages}, and at least 100 for a batch. */
    String maxMessages() default "";

    /** How soon others get this instance's events if it dies, such as "10s". The default is the group's {@code lease}. */
    String lease() default "";

    /**
     * Where a new group or a broadcast listener begins: "first", "now", an RFC 3339 time, or a duration ago such as "15m". The default is "first"
     * for a group and "now" for a broadcast. A group that exists is not moved.
     */
    String start() default "";
}
