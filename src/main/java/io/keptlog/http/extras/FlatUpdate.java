// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Marks the body of an update, in which every other member is an option. As in Iggy, an unknown option is refused. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface FlatUpdate {}
