// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Names the queue of a {@link Task}. On an interface or a superclass, it holds for each task below it that has none
 * of its own. A task without it goes to the default queue.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface OnQueue {
    /** Up to 80 letters, digits, {@code -} and {@code _}. The name may end in {@code .fifo}. */
    String value();
}
