// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a controller, or one of its methods, that calls {@link Extras} itself. All other routes are checked before they run, against their
 * {@code @RequestParam}s and the record of their body.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
public @interface ChecksExtras {}
