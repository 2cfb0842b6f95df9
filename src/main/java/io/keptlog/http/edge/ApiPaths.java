// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

/** The parts of paths that several controllers share. */
public final class ApiPaths {
    public static final String CALLS = "/calls";
    public static final String DEFINITIONS = "/definitions";
    public static final String SIGN_IN = "/sign-in";
    public static final String TOPIC = "/streams/{stream_id}/topics/{topic_id}";
    public static final String GROUP = TOPIC + "/consumer-groups/{group_id}";
    /** Below {@link #GROUP}. */
    public static final String DECLARE = "/declare";
    /** The end of the only path by which Iggy's clients poll since 0.10. */
    public static final String DEFERRED_POLL = "/messages/deferred";

    private ApiPaths() {}
}
