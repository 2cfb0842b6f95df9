// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import org.jspecify.annotations.Nullable;

/** Handles the produce and poll requests that {@link MessageFilter} has admitted. */
public interface MessageRequests {
    String TOPIC = "/streams/{stream_id}/topics/{topic_id}";
    String PATH = TOPIC + "/messages";
    /** The end of the only path by which Iggy's clients poll since 0.10. */
    String DEFERRED = "/deferred";

    /** The paths of a topic that take the short way, with GET and POST. */
    enum Route {
        MESSAGES("/messages"),
        DEFERRED_POLL("/messages" + DEFERRED),
        EVENTS("/events");

        private static final Route[] ALL = values();

        private final String end;
        private final String pattern;

        Route(String end) {
            this.end = end;
            this.pattern = TOPIC + end;
        }

        /** The route of a path; null if it has none of them. */
        static @Nullable Route of(String path) {
            int topicEnd = MessageFilter.topicEnd(path);
            for (Route route : ALL) {
                if (topicEnd > 0 && path.length() == topicEnd + route.end.length() && path.endsWith(route.end)) {
                    return route;
                }
            }
            return null;
        }

        String pattern() {
            return pattern;
        }
    }

    /**
     * @param get whether the method is GET; otherwise it is POST
     * @throws Exception becomes an error response
     */
    void handle(boolean get, Route route, HttpServletRequest request, HttpServletResponse response) throws Exception;

    /** Measures them. */
    interface Times {
        /** @param failure what the request ended with, if it has no response */
        void record(boolean get, String pattern, int status, @Nullable Throwable failure, long nanos);
    }
}
