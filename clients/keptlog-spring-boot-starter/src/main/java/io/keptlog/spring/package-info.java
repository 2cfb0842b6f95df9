// SPDX-License-Identifier: Apache-2.0
/**
 * Keptlog for Spring Boot: send with {@link io.keptlog.spring.KeptlogTemplate}, handle events with {@link io.keptlog.spring.KeptlogListener}, and
 * declare topics as {@link io.keptlog.spring.KeptlogTopic} beans.
 */
@NullMarked
package io.keptlog.spring;

import org.jspecify.annotations.NullMarked;
