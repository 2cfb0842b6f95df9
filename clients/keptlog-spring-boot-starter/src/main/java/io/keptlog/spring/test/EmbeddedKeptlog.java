// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Starts a real, empty server for a {@code @SpringBootTest}, and points {@code keptlog.client.*} at it. The server is a child process that lives as
 * long as the application context, so tests that share a context share the server.
 *
 * <p>It runs the jar that the property {@code keptlog.jar} or the variable {@code KEPTLOG_JAR} names; otherwise the one in the local Maven
 * repository. It runs on the test's own Java.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface EmbeddedKeptlog {
    /** Settings of the server, each as {@code name=value}. */
    String[] serverProperties() default {};
}
