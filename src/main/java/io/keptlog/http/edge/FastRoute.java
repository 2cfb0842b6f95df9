// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a controller's method that {@link FastRouter} calls directly, without Spring's dispatcher. The method takes the request and the
 * response, and returns nothing. Each segment of its path is either plain text or one whole variable.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface FastRoute {
    Body body() default Body.SMALL;

    /** Whether it can be a call of {@code POST /calls}. Its reply must be short, or use {@link BufferedReply}. */
    boolean shareable() default false;

    /** Decides which limits {@link AdmissionFilter} applies to a request's body. */
    enum Body {
        SMALL,
        /** A worker's report about its jobs, which can be large because it has their results or their progress. */
        JOB_VALUES,
        MESSAGES,
        /** The handler admits the body, because the query decides how it is read. */
        EVENTS,
        /** The handler reads the body with {@link MessageBody#readSigned}. It must not be compressed, and the reply may be long. */
        SIGNED,
        /** The same, for a reply whose parts are built elsewhere, so that it needs no permit for a long reply. */
        CALLS
    }
}
