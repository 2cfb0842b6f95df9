// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import org.jspecify.annotations.Nullable;

/** Handles the produce, poll and claim requests that {@link MessageFilter} has admitted. */
public interface MessageRequests {
    String TOPIC = "/streams/{stream_id}/topics/{topic_id}";
    String PATH = TOPIC + "/messages";
    String GROUP = TOPIC + "/consumer-groups/{group_id}";
    /** The end of the only path by which Iggy's clients poll since 0.10. */
    String DEFERRED = "/deferred";

    /** The paths of a topic that take the short way: with GET and POST, those of claims only with POST. */
    enum Route {
        MESSAGES("/messages"),
        DEFERRED_POLL("/messages" + DEFERRED),
        EVENTS("/events"),
        CLAIM("/consumer-groups/{group_id}/claims"),
        ACK("/consumer-groups/{group_id}/claims/{claim_id}/ack"),
        EXTEND("/consumer-groups/{group_id}/claims/{claim_id}/extend"),
        RELEASE("/consumer-groups/{group_id}/claims/{claim_id}/release");

        private static final Route[] WITHOUT_VARIABLES = {MESSAGES, DEFERRED_POLL, EVENTS};

        private final String end;
        private final String pattern;

        Route(String end) {
            this.end = end;
            this.pattern = TOPIC + end;
        }

        /** The route of a path; null if it has none of them, or that of a claim. */
        static @Nullable Route of(String path) {
            int topicEnd = MessageFilter.topicEnd(path);
            for (Route route : WITHOUT_VARIABLES) {
                if (topicEnd > 0 && path.length() == topicEnd + route.end.length() && path.endsWith(route.end)) {
                    return route;
                }
            }
            return null;
        }

        /** @param segments of a path, after its topic */
        static @Nullable Route ofClaim(String[] segments) {
            if (segments.length < 3
                    || !segments[0].equals("consumer-groups")
                    || segments[1].isEmpty()
                    || !segments[2].equals("claims")) {
                return null;
            }
            if (segments.length != 5 || segments[3].isEmpty()) {
                return segments.length == 3 ? CLAIM : null;
            }
            return switch (segments[4]) {
                case "ack" -> ACK;
                case "extend" -> EXTEND;
                case "release" -> RELEASE;
                default -> null;
            };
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
