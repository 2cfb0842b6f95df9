// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Names members of a body that Iggy's clients send and that have no effect. They are never refused; the controller may warn of them. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface SentByIggy {
    String[] value();
}
